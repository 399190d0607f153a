import type { RowKey, SystemRows } from '@app/contracts';

/** Returns the entry that applies to a row, or undefined if it is not a system row. */
export type SystemRowOf = (key: RowKey) => SystemRows | undefined;

/** Groups the entries by table, because every request looks up its row, and most tables have no system rows. */
export function systemRowsIn(entries: readonly SystemRows[]): SystemRowOf {
  const byTable = new Map(entries.map(({ table }) => [table, entries.filter((entry) => entry.table === table)]));
  return ({ table, row }) => {
    const candidates = byTable.get(table);
    if (candidates === undefined) return undefined;
    for (const entry of candidates) if (typeof entry.row === 'string' ? entry.row === row : entry.row.test(row)) return entry;
    return undefined;
  };
}
