/**
 * Hashes table schemas, so that processes that disagree about a table can reject each other. Each table has its own hash, which
 * allows a newer process to have additional tables. The combined hash serves a process with too many tables to list.
 */
import { ByteWriter } from '../codec/byte-writer.js';
import { sipHash128 } from '../codec/sip-hash.js';
import type { TableSchema } from './table-schema.js';

/** Not secret. */
const KEY = Buffer.from('triptych/schemas');

/** Returns the combined hash of the tables without `addedLater`, as 32 hex digits. The order of the tables does not matter. */
export function schemaHash(tables: readonly TableSchema[]): string {
  const writer = new ByteWriter();
  for (const table of tables.filter(({ addedLater }) => addedLater !== true).sort((a, b) => (a.name < b.name ? -1 : 1))) {
    writer.string(table.name);
    writer.string(table.siblings);
    writer.varint(table.maxItemsPerRow);
    writer.u8(table.attributes === true ? 1 : 0);
    writer.u8(table.counted === true ? 1 : 0);
    writer.string(table.level ?? 'QUORUM');
    writer.u8(table.sloppy === true ? 1 : 0);
  }
  return hashOf(writer);
}

/**
 * Maps each table name to a hash (8 hex digits) of the settings that its replicas must agree on: how concurrent versions are
 * merged, and whether values have attributes. Limits, levels and counting may differ during a rolling upgrade.
 */
export function tableHashes(tables: readonly TableSchema[]): Record<string, string> {
  const entries = tables.map((table) => {
    const writer = new ByteWriter();
    writer.string(table.siblings);
    writer.u8(table.attributes === true ? 1 : 0);
    return [table.name, hashOf(writer).slice(0, 8)];
  });
  return Object.fromEntries(entries) as Record<string, string>;
}

const hashOf = (writer: ByteWriter): string => Buffer.from(sipHash128(KEY, writer.finish())).toString('hex');
