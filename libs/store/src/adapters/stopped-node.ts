import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { assert, type Item, type RowKey } from '@app/contracts';
import { systemClock } from '@app/time';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { RowStore } from '../node/rows/row-store.js';
import { type DirectoryOwner, IDENTITY_FILE, storeIdOf } from '../node/storage/data-directory.js';
import { rowsIn } from '../node/walk/rows-in.js';
import type { OrderedTable, TableFiles } from '../ports/ordered-table.js';
import { LOCK_FILE } from './directory-lock.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LIVE_FILE } from './lmdb-table.js';

/**
 * Reads rows of a node that is not running. It recovers a copy of the checkpoints and the log in TMPDIR, because opening a data
 * directory changes it. The node's own table is never opened: LMDB does not validate its pages, so a damaged table could crash
 * the process or hide a row.
 * @param schema the only table that `read` may use. Skipping the others saves most of the recovery time.
 * @throws the errors of `openLmdbEngine`; STORE_ROW_DAMAGED; ENOENT if it is not a data directory
 */
export async function readStoppedNode<T>(
  directory: string,
  owner: DirectoryOwner,
  schema: TableSchema,
  read: (rows: { rowsOf(table: string, prefix: string): Iterable<RowKey>; items(key: RowKey): readonly Item[] }) => T,
): Promise<T> {
  const storeId = storeIdOf(JSON.parse(readFileSync(path.join(directory, IDENTITY_FILE), 'utf8')) as DirectoryOwner);
  const copy = mkdtempSync(path.join(tmpdir(), 'triptych-node-'));
  try {
    cpSync(directory, copy, { recursive: true, filter: (file) => ![LOCK_FILE, LIVE_FILE].includes(path.basename(file)) });
    const wrapTables = (tables: TableFiles): TableFiles => ({
      ...tables,
      create: () => restricted(tables.create(), schema.name),
    });
    const { engine } = openLmdbEngine({ ...owner, storeId, directory: copy, clock: systemClock, wrapTables });
    try {
      const store = new RowStore(
        engine,
        new RowHasher(digestKeyOf(storeId)),
        () => schema.siblings,
        () => {},
      );
      const items = (key: RowKey): readonly Item[] => {
        assert(key.table === schema.name, 'only one table was recovered');
        return store.page(key, Infinity).items;
      };
      return read({ rowsOf: (table, prefix) => rowsIn(engine, table, prefix), items });
    } finally {
      await new Promise<void>((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

/** Ignores all records except those of the rows of one table. */
function restricted(table: OrderedTable, name: string): OrderedTable {
  const prefix = Buffer.from(`${name}\0`, 'latin1');
  const isKept = ({ key }: { key: Uint8Array }): boolean => prefix.every((byte, index) => key[index] === byte);
  return {
    get: (key) => table.get(key),
    scan: (range, visit) => table.scan(range, visit),
    apply(mutations, lsn) {
      const kept = mutations.filter(isKept);
      if (kept.length > 0 || lsn !== undefined) table.apply(kept, lsn);
    },
    close: (lsn, settled) => table.close(lsn, settled),
  };
}
