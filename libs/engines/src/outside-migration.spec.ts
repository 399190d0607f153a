import { lastValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { serviceContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import type { LiveSettings } from '@app/settings';
import { SimClock } from '@app/time';
import { outsideMigration } from './outside-migration.js';

it('a process that has missed a cutover does not report the owners that the old store knows', async () => {
  const migration = { serving: 'cassandra' };
  const settings = { current: { migration } } as Pick<LiveSettings, 'current'>;
  const { ownerIndex } = outsideMigration(new MemoryListStore(new SimClock()), settings, 'cassandra');
  const page$ = ownerIndex!.candidates(
    { table: 'user-sets', list: 'wishes', item: 'emma', limit: 1 },
    serviceContext('test', 1_000),
  );
  expect(await lastValueFrom(page$)).toEqual({ rows: [] });
  migration.serving = 'triptych';
  await expect(lastValueFrom(page$)).rejects.toMatchObject({ code: 'STORE_NOT_SYNCED' });
});
