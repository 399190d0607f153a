/**
 * Stores the time of the last complete backup. When a backup finishes, it reports this time to the nodes. The backup process may
 * crash or never start, so only the nodes can tell monitoring that backups have stopped.
 */
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { StorageEngine } from '../../ports/storage-engine.js';

const RECORD_KEY = nodeKey('n\0last-backup');
const FORMAT = 1;

/**
 * @param atMs time of the restore point, in Unix milliseconds
 * @param settled called once the record is durable
 */
export function recordLastBackup(engine: Pick<StorageEngine, 'write'>, atMs: number, settled: (error?: Error) => void): void {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.varint(atMs);
  engine.write([{ key: RECORD_KEY, value: writer.finish() }], settled);
}

/**
 * Deletes the record if it is damaged, because it would make every checkpoint fail and there is no in-memory copy to rewrite it
 * from. Called by the scrubber.
 */
export function dropLastBackupIfDamaged(engine: Pick<StorageEngine, 'get' | 'write'>): void {
  if (lastBackupMs(engine) === null) engine.write([{ key: RECORD_KEY, value: null }], () => {});
}

/** Returns the time in Unix milliseconds, or null if the record is missing or unreadable. The next backup rewrites the record. */
export function lastBackupMs(engine: Pick<StorageEngine, 'get'>): number | null {
  try {
    const bytes = engine.get(RECORD_KEY);
    return bytes === undefined
      ? null
      : ByteReader.decode(bytes, (reader) => {
          reader.format('last backup', FORMAT);
          return reader.varint();
        });
  } catch {
    return null;
  }
}
