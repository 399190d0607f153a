import { cpSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Item, RowKey } from '@app/contracts';
import { systemClock } from '@app/time';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { RowStore } from '../node/rows/row-store.js';
import { type DirectoryOwner, IDENTITY_FILE } from '../node/storage/data-directory.js';
import { LOCK_FILE } from './directory-lock.js';
import { openLmdbEngine } from './lmdb-engine.js';

/**
 * Reads rows of a node that is not running. It works on a copy in TMPDIR, because opening a data directory changes it.
 * @throws the errors of `openLmdbEngine`; STORE_ROW_DAMAGED; ENOENT if it is not a data directory
 */
export async function readStoppedNode<T>(
  directory: string,
  owner: DirectoryOwner,
  tables: readonly TableSchema[],
  read: (rows: { items(key: RowKey): readonly Item[] }) => T,
): Promise<T> {
  const copy = mkdtempSync(path.join(tmpdir(), 'triptych-node-'));
  try {
    cpSync(directory, copy, { recursive: true, filter: (file) => path.basename(file) !== LOCK_FILE });
    // Without its identity, the copy would be opened as a new and empty directory.
    statSync(path.join(directory, IDENTITY_FILE));
    const { engine } = openLmdbEngine({ ...owner, directory: copy, clock: systemClock });
    try {
      const siblingRuleOf = (table: string) => tables.find(({ name }) => name === table)?.siblings ?? 'latest';
      const store = new RowStore(engine, new RowHasher(digestKeyOf(owner.clusterId)), siblingRuleOf, () => {});
      return read({ items: (key) => store.page(key, Infinity).items });
    } finally {
      await new Promise<void>((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
