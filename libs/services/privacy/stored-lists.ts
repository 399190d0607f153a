/** Finds the lists that have rows. Rows are partitioned by a hash, so this reads the names of all rows in the lists' tables. */
import { concatMap, from, lastValueFrom } from 'rxjs';
import { DECLARED_LIST_TABLES } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { pacedScan } from '@app/paced-scan';
import { registryOf } from './list-registry.js';
import type { NextContext } from './read-row.js';

/** Registers every list that has a row, because releases before 0.4.0 do not register shared lists. @throws any error from the store */
export async function registerStoredLists(store: ListStore, engine: TableScan, context: NextContext): Promise<void> {
  const registry = registryOf(store);
  const registered$ = from(Object.values(DECLARED_LIST_TABLES)).pipe(
    concatMap((table) =>
      pacedScan({ engine, context }, { table, part: 0, parts: 1 }, ({ row }) =>
        registry.lacks({ table, row }) ? registry.register({ table, row }, context) : null,
      ),
    ),
  );
  await lastValueFrom(registered$, { defaultValue: null });
}
