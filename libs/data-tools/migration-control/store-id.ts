import { randomUUID } from 'node:crypto';
import type { ListStore } from '@app/list-store';
import { STORE_ROW } from '@app/migration';
import type { Clock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { callContext } from './job.js';

/**
 * Returns the store's random id, which is created on first use and kept in the store itself. Checkpoints are tied to the ids of
 * the source and the target, so a recreated store gets a full backfill. If two commands create ids concurrently, both use
 * whichever id comes first in the row.
 */
export async function storeId(store: Pick<ListStore, 'list' | 'write'>, clock: Clock): Promise<string> {
  const row = { ...STORE_ROW, level: 'QUORUM' } as const;
  const read = async (): Promise<string | undefined> =>
    (await firstValueFrom(store.list({ ...row, limit: 1 }, callContext(clock)))).items[0]?.item;
  const known = await read();
  if (known !== undefined) return known;
  const operation = { kind: 'add', value: new Uint8Array(0) } as const;
  await firstValueFrom(store.write({ ...row, item: randomUUID(), operation }, callContext(clock)));
  return (await read())!;
}
