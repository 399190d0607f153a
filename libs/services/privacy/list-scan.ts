/** Finds the rows of a list. Rows are partitioned by a hash, so this reads the names of all rows in the list's table. */
import { lastValueFrom } from 'rxjs';
import { DECLARED_LIST_TABLES, type RowKey } from '@app/contracts';
import type { ListStore, TableScan, TableScanReply } from '@app/list-store';
import { registryOf } from './list-registry.js';
import type { NextContext } from './read-row.js';

/** Yields every row once, including rows that are now empty. @throws any error from the store */
export async function* scanRows(engine: TableScan, table: string, context: NextContext): AsyncGenerator<RowKey> {
  let after: string | null = null;
  do {
    const page: TableScanReply = await lastValueFrom(
      engine.scan({ table, part: 0, parts: 1, ...(after !== null && { after }) }, context()),
    );
    for (const { row } of page.rows) yield { table, row };
    after = page.next;
  } while (after !== null);
}

/** Registers every list that has a row, because releases before 0.4.0 do not register shared lists. */
export async function registerStoredLists(store: ListStore, engine: TableScan, context: NextContext): Promise<void> {
  const registry = registryOf(store);
  for (const table of Object.values(DECLARED_LIST_TABLES))
    for await (const key of scanRows(engine, table, context))
      if (registry.lacks(key)) await lastValueFrom(registry.register(key, context));
}
