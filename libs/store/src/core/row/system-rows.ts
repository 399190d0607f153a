import type { RowKey, SystemRows } from '@app/contracts';

/** Returns the entry that applies to a row, or undefined if it is not a system row. */
export type SystemRowOf = (key: RowKey) => SystemRows | undefined;

export const systemRowsIn =
  (entries: readonly SystemRows[]): SystemRowOf =>
  (key) => {
    for (const entry of entries) {
      const { table, row } = entry;
      if (table === key.table && (typeof row === 'string' ? row === key.row : row.test(key.row))) return entry;
    }
    return undefined;
  };
