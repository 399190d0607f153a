import { randomUUID } from 'node:crypto';
import type { ListStore } from '@app/list-store';
import { STORE_ROW } from '@app/migration';
import type { Clock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { callContext } from './job.js';

/**
 * Returns the random id that is kept in the store, and creates it on first use. Checkpoints belong to a pair of ids, so a store
 * that has been recreated gets a full backfill. If two commands each create an id, both use the first one in the list.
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
