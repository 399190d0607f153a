/**
 * Stores, for each linked region, when this node's last complete pull round began. The time asserts that this node has, in all
 * its slots, everything that the region had acknowledged by then. It is dropped whenever that may have become false: when the node
 * loses data, finds damage, or gains slots or tables (G7).
 */
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import { readRecord } from '../membership/witnessed-directories.js';

const RECORD_KEY = nodeKey('n\0round-times');
const FORMAT = 1;

export class RoundTimes {
  /** Unix milliseconds, by cluster id. */
  readonly #times: Map<string, number>;
  #isRecordStale = false;
  /** A round counts only if this number has not changed since the round began. */
  dropCount = 0;

  /** @param tables the names of all tables that this node knows */
  constructor(
    private readonly engine: StorageEngine,
    private readonly tables: readonly string[],
  ) {
    const stored = readRecord(engine, RECORD_KEY, decodeTimes);
    this.#times = new Map(stored?.times);
    // Earlier rounds skipped the rows of tables that this node did not know.
    if (stored !== null && tables.some((table) => !stored.tables.includes(table))) this.drop();
  }

  of(clusterId: string): number | null {
    return this.#times.get(clusterId) ?? null;
  }

  /** All rows of the round must be durable already. */
  set(clusterId: string, beganAtMs: number): void {
    this.#times.set(clusterId, Math.floor(beganAtMs));
    this.rewriteRecord();
  }

  drop(): void {
    this.dropCount++;
    this.keepOnly([]);
  }

  /** Forgets all other regions, and repeats the last write if it failed. */
  keepOnly(clusterIds: readonly string[]): void {
    const others = [...this.#times.keys()].filter((clusterId) => !clusterIds.includes(clusterId));
    for (const clusterId of others) this.#times.delete(clusterId);
    if (others.length > 0 || this.#isRecordStale) this.rewriteRecord();
  }

  rewriteRecord(): void {
    const value = this.#times.size === 0 ? null : encodeTimes({ tables: this.tables, times: [...this.#times] });
    this.#isRecordStale = false;
    this.engine.write([{ key: RECORD_KEY, value }], (error) => void (this.#isRecordStale ||= error !== undefined));
  }
}

interface StoredTimes {
  readonly tables: readonly string[];
  readonly times: readonly (readonly [clusterId: string, beganAtMs: number])[];
}

function encodeTimes({ tables, times }: StoredTimes): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.list(tables, (table) => writer.string(table));
  writer.list(times, ([clusterId, beganAtMs]) => {
    writer.string(clusterId);
    writer.varint(beganAtMs);
  });
  return writer.finish();
}

const decodeTimes = (bytes: Uint8Array): StoredTimes =>
  ByteReader.decode(bytes, (reader) => {
    reader.format('round times', FORMAT);
    return { tables: reader.list(() => reader.string()), times: reader.list(() => [reader.string(), reader.varint()] as const) };
  });
