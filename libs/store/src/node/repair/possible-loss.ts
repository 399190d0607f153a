/**
 * Records that acknowledged writes may have been lost. If enough of a slot's replicas lose their data to make up a write quorum,
 * a sync can recover only what the remaining replicas hold. The cluster serves that state rather than nothing, but acknowledged
 * adds may be missing and removed items may reappear. The report is durable, and remains until an administrator dismisses it.
 */
import { nodeId, type NodeId } from '@app/contracts';
import type { Clock } from '@app/time';
import { ByteReader } from '../../core/codec/byte-reader.js';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { readRecord } from '../membership/witnessed-directories.js';

export interface LossReport {
  /** When this node first detected the loss, in Unix milliseconds. */
  readonly detectedAtMs: number;
  /** How many of the ring's 4,096 slots are affected on this node. */
  readonly slotCount: number;
  /** The nodes that had lost their data at the same time, sorted. */
  readonly nodes: readonly NodeId[];
}

const RECORD_KEY = nodeKey('n\0possible-loss');
const FORMAT = 1;

export class PossibleLoss {
  #report: LossReport | null;

  constructor(
    private readonly engine: StorageEngine,
    private readonly clock: Clock,
  ) {
    this.#report = readRecord(engine, RECORD_KEY, decodeReport);
  }

  /** Null if there is nothing to report. */
  get report(): LossReport | null {
    return this.#report;
  }

  /** Adds to the report. The caller writes `record()` in the batch that marks these slots as synced. */
  add(slotCount: number, nodes: readonly NodeId[]): void {
    const before = this.#report ?? { detectedAtMs: Math.floor(this.clock.wallMs()), slotCount: 0, nodes: [] };
    const all = [...new Set([...before.nodes, ...nodes])].sort();
    this.#report = { ...before, slotCount: Math.min(SLOT_COUNT, before.slotCount + slotCount), nodes: all };
  }

  /** @param settled called once the report has been deleted from disk */
  dismiss(settled: (error?: Error) => void): void {
    this.#report = null;
    this.engine.write([this.record()], settled);
  }

  record(): Mutation {
    return { key: RECORD_KEY, value: this.#report === null ? null : encodeReport(this.#report) };
  }
}

function encodeReport({ detectedAtMs, slotCount, nodes }: LossReport): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(FORMAT);
  writer.varint(detectedAtMs);
  writer.varint(slotCount);
  writer.list(nodes, (node) => writer.string(node));
  return writer.finish();
}

function decodeReport(bytes: Uint8Array): LossReport {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('loss report', FORMAT);
    return { detectedAtMs: reader.varint(), slotCount: reader.varint(), nodes: reader.list(() => nodeId(reader.string())) };
  });
}
