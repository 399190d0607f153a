/**
 * Stores the time of the last complete backup, which every backup reports to the nodes when it finishes. The backup process may
 * exit or never start, so only the nodes can tell monitoring that backups have stopped.
 */
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { StorageEngine } from '../../ports/storage-engine.js';

const RECORD_KEY = nodeKey('n\0last-backup');
const FORMAT = 1;

/**
 * @param atMs the time of the restore point, ms since 1970
 * @param settled called once the record is durable
 */
export function recordLastBackup(engine: Pick<StorageEngine, 'write'>, atMs: number, settled: (error?: Error) => void): void {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.varint(atMs);
  engine.write([{ key: RECORD_KEY, value: writer.finish() }], settled);
}

/** For the scrubber. A damaged record would make every checkpoint fail, and nothing in memory can replace it. */
export function dropLastBackupIfDamaged(engine: Pick<StorageEngine, 'get' | 'write'>): void {
  if (lastBackupMs(engine) === null) engine.write([{ key: RECORD_KEY, value: null }], () => {});
}

/** @returns ms since 1970; null if this node knows of no backup, or cannot read its record. The next backup writes it again. */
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
