import { cpSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Item, type RowKey } from '@app/contracts';
import { systemClock } from '@app/time';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { readerOf } from '../node/backup/row-snapshot.js';
import { RowStore } from '../node/rows/row-store.js';
import { cleanStopLsnOf, type DirectoryOwner, IDENTITY_FILE } from '../node/storage/data-directory.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import { LOCK_FILE } from './directory-lock.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LmdbTables } from './lmdb-table.js';
import { discard } from './merge-chains.js';
import { NodeDisk } from './node-disk.js';

type Read<T> = (engine: Pick<StorageEngine, 'get' | 'scan' | 'write'>) => T;

/**
 * Reads rows of a node that is not running, without changing its data. After a clean stop, this reads the node's table in place.
 * Otherwise it recovers a copy in TMPDIR, because recovery changes a directory.
 * @param read may be called twice
 * @throws the errors of `openLmdbEngine`; STORE_ROW_DAMAGED; ENOENT if it is not a data directory
 */
export async function readStoppedNode<T>(
  directory: string,
  owner: DirectoryOwner,
  tables: readonly TableSchema[],
  read: (rows: { items(key: RowKey): readonly Item[] }) => T,
): Promise<T> {
  // Without its identity, the directory would be opened as a new and empty one.
  statSync(path.join(directory, IDENTITY_FILE));
  const siblingRuleOf = (table: string) => tables.find(({ name }) => name === table)?.siblings ?? 'latest';
  const readRows: Read<T> = (engine) => {
    const store = new RowStore(engine, new RowHasher(digestKeyOf(owner.clusterId)), siblingRuleOf, () => {});
    return read({ items: (key) => store.page(key, Infinity).items });
  };
  return readInPlace(directory, owner, readRows).catch(() => readCopy(directory, owner, readRows));
}

async function readInPlace<T>(directory: string, owner: DirectoryOwner, read: Read<T>): Promise<T> {
  // A new lock file would change the directory's fingerprint.
  statSync(path.join(directory, LOCK_FILE));
  const disk = new NodeDisk(directory);
  try {
    const lsn = cleanStopLsnOf(disk, owner);
    if (lsn === null) throw new Error('the node did not stop cleanly');
    const table = new LmdbTables(directory).openLive(lsn);
    try {
      return read({ ...readerOf(table), write: rejectWrite });
    } finally {
      await discard(table);
    }
  } finally {
    disk.close();
  }
}

/** A read writes only to mark a row as damaged. */
function rejectWrite(): never {
  throw new Error('the table is damaged');
}

async function readCopy<T>(directory: string, owner: DirectoryOwner, read: Read<T>): Promise<T> {
  const copy = mkdtempSync(path.join(tmpdir(), 'triptych-node-'));
  try {
    cpSync(directory, copy, { recursive: true, filter: (file) => path.basename(file) !== LOCK_FILE });
    const { engine } = openLmdbEngine({ ...owner, directory: copy, clock: systemClock });
    try {
      return read(engine);
    } finally {
      await new Promise<void>((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));
    }
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}
