import { lastValueFrom } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { MemoryListStore } from '@app/list-store/testing';
import { eraseUser } from '@app/privacy';
import { systemClock, systemRandom } from '@app/time';
import { callContext, readList } from './list-changes.js';
import { unlessErasedSince } from './live-erasures.js';

const KEY = { table: 'favorites', row: 'ann' };

it('a restore takes back the items of a user who is erased while it runs, and then skips that user', async () => {
  const store = new MemoryListStore(systemClock);
  const putBack = { ...KEY, item: 'alien', operation: { kind: 'add', value: Buffer.of() }, writtenAtMs: 1_000 } as const;
  await unlessErasedSince(store, KEY, new Map(), async () => {
    await lastValueFrom(eraseUser({ store, clock: systemClock, random: systemRandom }, 'ann', callContext));
    await lastValueFrom(store.write(putBack, callContext()));
  });
  expect((await readList(store, KEY)).items.size).toBe(0);
  const change = vi.fn<() => Promise<void>>(async () => {});
  await unlessErasedSince(store, KEY, new Map(), change);
  expect(change).not.toHaveBeenCalled();
});
