/**
 * Gives each store a random name, which is kept in the store itself. The progress of a copy belongs to one pair of stores: a store that was
 * created anew has a new name, so everything is copied to it again.
 */
import { randomUUID } from 'node:crypto';
import type { ListStore } from '@app/list-store';
import { STORE_ROW } from '@app/migration';
import { firstValueFrom } from 'rxjs';
import { context } from './connection.js';

/** Two commands that name a store at the same moment agree on the first of both names. */
export async function storeId(store: Pick<ListStore, 'list' | 'write'>): Promise<string> {
  const read = async (): Promise<string | undefined> =>
    (await firstValueFrom(store.list({ ...STORE_ROW, limit: 1, level: 'QUORUM' }, context()))).items[0]?.item;
  const known = await read();
  if (known !== undefined) return known;
  await firstValueFrom(
    store.write(
      { ...STORE_ROW, item: randomUUID(), operation: { kind: 'add', value: new Uint8Array(0) }, level: 'QUORUM' },
      context(),
    ),
  );
  return (await read())!;
}
