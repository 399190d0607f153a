/**
 * The writes that this node has yet to ship to one linked region. They are sent in batches to replicas of their rows, and are sent
 * to another replica after a failure or a timeout.
 *
 * The outbox is kept in memory, and drops the writes that do not fit or keep failing. Pull rounds find those writes, so an empty
 * outbox proves nothing (G7). While the region is down, the outbox keeps only one batch. Shipping a longer backlog would compete
 * with client requests when the region recovers, and would duplicate the work of the pull round that starts at the same time.
 */
import { Subscription } from 'rxjs';
import { assert, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { knob } from '../../core/knob.js';
import { encodeShipment } from '../../core/regions/shipment.js';
import type { LinkedRegion } from './linked-region.js';

export interface OutboxStats {
  /** The writes that the region has not acknowledged yet, and the memory that they take. A write is one COMMIT. */
  readonly outboxWrites: number;
  readonly outboxBytes: number;
  /**
   * The time from the latest shipped write's COMMIT to its acknowledgement, or the age of the next write in the queue if that is
   * greater. Null if the queue is empty and no write has been acknowledged in the last 30 seconds.
   */
  readonly delayMs: number | null;
  /** Totals since the node started. Dropped writes are left to pull rounds. */
  readonly shippedWrites: number;
  readonly shippedBytes: number;
  readonly droppedWrites: number;
}

export type OutboxRegion = Pick<LinkedRegion, 'isDown' | 'isNodeDown' | 'crosses' | 'replicasOf' | 'ask'>;

interface Entry {
  readonly key: RowKey;
  readonly bytes: Uint8Array;
  readonly lane: number;
  readonly queuedAtMs: number;
  failures: number;
}

export const OUTBOX_BYTES = 16 * 1024 * 1024;
/** The memory that an entry takes in addition to its bytes. */
const ENTRY_BYTES = 256;
/** How long a write waits for others to share its message. A message and its reply cost almost as many bytes as an add. */
const LINGER_MS = 80;
/** The limits of a batch. A full batch does not linger. */
const BATCH_WRITES = 128;
const BATCH_BYTES = 256 * 1024;
/** Limits the load on a slow region. */
const BATCHES_IN_FLIGHT = 8;
/** These two double with each failure, so that a slow or restarting region is not flooded with copies. */
const TIMEOUT_MS = 1_000;
const RETRY_AFTER_MS = 50;
const ATTEMPTS = 8;
/** How long a measured delay is reported. Otherwise, an idle node would report an outage's delay long after the outage. */
const DELAY_VALID_MS = 30_000;

export class Outbox {
  readonly #queue: Entry[] = [];
  readonly #work = new Subscription();
  readonly #counts = { outboxWrites: 0, outboxBytes: 0, shippedWrites: 0, shippedBytes: 0, droppedWrites: 0 };
  #cancelLinger: Cancel | null = null;
  #batchesInFlight = 0;
  #delayMs = 0;
  #acknowledgedAtMs = -Infinity;

  constructor(
    private readonly region: OutboxRegion,
    private readonly clock: Clock,
  ) {}

  /** Whether waiting can still deliver a write. */
  get isBusy(): boolean {
    return this.#counts.outboxWrites > 0 && !this.region.isDown;
  }

  /**
   * @param bytes a result of `encodeWrite`
   * @param lane selects among the row's replicas. Writes with the same lane tend to share a replica, and therefore a message.
   */
  add(key: RowKey, bytes: Uint8Array, lane: number): void {
    const counts = this.#counts;
    if (counts.outboxBytes + sizeOf(bytes) > knob(OUTBOX_BYTES, 1_024)) {
      counts.droppedWrites++;
      return;
    }
    counts.outboxWrites++;
    counts.outboxBytes += sizeOf(bytes);
    const queuedCount = this.#queue.push({ key, bytes, lane, queuedAtMs: this.clock.monotonicMs(), failures: 0 });
    if (queuedCount === BATCH_WRITES) this.#pump();
    else this.#linger();
  }

  stats(): OutboxStats {
    const [next] = this.#queue;
    const nowMs = this.clock.monotonicMs();
    const latestMs = nowMs - this.#acknowledgedAtMs < DELAY_VALID_MS ? this.#delayMs : null;
    const delayMs = next === undefined ? latestMs : Math.max(latestMs ?? 0, nowMs - next.queuedAtMs);
    return { ...this.#counts, delayMs: delayMs && Math.round(delayMs) };
  }

  /** Discards all writes. */
  stop(): void {
    this.#cancelLinger?.();
    this.#work.unsubscribe();
  }

  #linger(): void {
    this.#cancelLinger ??= this.clock.after(LINGER_MS, () => this.#pump());
  }

  #pump(): void {
    this.#cancelLinger?.();
    this.#cancelLinger = null;
    if (this.region.isDown) this.#drop(this.#queue.splice(BATCH_WRITES));
    else while (this.#queue.length > 0 && this.#batchesInFlight < BATCHES_IN_FLIGHT) this.#sendBatch();
    if (this.#queue.length > 0) this.#linger();
  }

  /** Sends one message to each replica that the next writes are addressed to. */
  #sendBatch(): void {
    let [count, bytes] = [0, 0];
    while (count < Math.min(this.#queue.length, BATCH_WRITES) && bytes < knob(BATCH_BYTES))
      bytes += this.#queue[count++]!.bytes.length;
    const messages = Map.groupBy(this.#queue.splice(0, count), (entry) => this.#receiverOf(entry));
    let unsettled = messages.size;
    this.#batchesInFlight++;
    assert(unsettled > 0 && this.#batchesInFlight <= BATCHES_IN_FLIGHT, 'a batch has a message, and waits for room');
    const settled = (): void => {
      if (--unsettled === 0) this.#batchesInFlight--;
    };
    for (const [node, entries] of messages) {
      if (node !== undefined) this.#send(node, entries, settled);
      else {
        this.#retry(entries);
        settled();
      }
    }
  }

  /** Returns undefined while the region does not use the table. It may be about to activate it. */
  #receiverOf({ key, lane, failures }: Entry): NodeId | undefined {
    if (!this.region.crosses(key.table)) return undefined;
    const replicas = this.region.replicasOf(key).toSorted();
    const rotated = replicas.map((_, index) => replicas[(lane + failures + index) % replicas.length]!);
    return rotated.find((node) => !this.region.isNodeDown(node)) ?? rotated[0];
  }

  #send(node: NodeId, entries: readonly Entry[], settled: () => void): void {
    const shipment = encodeShipment(entries.map(({ bytes }) => bytes));
    const sending = this.region.ask(node, { kind: 'ship', shipment }, TIMEOUT_MS * backoffOf(entries, 8), (reply) => {
      const failed = new Set(reply?.kind === 'shipped' ? reply.failed : entries.keys());
      for (const entry of entries.filter((_, index) => !failed.has(index))) this.#acknowledged(entry);
      this.#retry(entries.filter((_, index) => failed.has(index)));
      settled();
      if (this.#queue.length >= BATCH_WRITES) this.#pump();
    });
    this.#work.add(sending);
  }

  #acknowledged(entry: Entry): void {
    this.#counts.shippedWrites++;
    this.#counts.shippedBytes += entry.bytes.length;
    this.#acknowledgedAtMs = this.clock.monotonicMs();
    this.#delayMs = this.#acknowledgedAtMs - entry.queuedAtMs;
    this.#remove(entry);
  }

  #retry(failed: readonly Entry[]): void {
    assert(
      failed.every(({ failures }) => failures < ATTEMPTS),
      'a dropped write is not shipped again',
    );
    const entries = failed.filter((entry) => ++entry.failures < ATTEMPTS);
    this.#drop(failed.filter(({ failures }) => failures === ATTEMPTS));
    if (entries.length === 0) return;
    const cancel = this.clock.after(RETRY_AFTER_MS * backoffOf(entries), () => {
      this.#work.remove(cancel);
      this.#queue.unshift(...entries);
      this.#pump();
    });
    this.#work.add(cancel);
  }

  #drop(entries: readonly Entry[]): void {
    for (const entry of entries) this.#remove(entry);
    this.#counts.droppedWrites += entries.length;
  }

  #remove({ bytes }: Entry): void {
    this.#counts.outboxWrites--;
    this.#counts.outboxBytes -= sizeOf(bytes);
    assert(this.#counts.outboxWrites >= 0, 'a write leaves the outbox once');
    assert(
      (this.#counts.outboxWrites === 0) === (this.#counts.outboxBytes === 0),
      'the outbox releases the memory that it counted',
    );
  }
}

const sizeOf = (bytes: Uint8Array): number => bytes.length + ENTRY_BYTES;

/** Uses the write with the fewest failures, so that one failing write does not slow the others. */
const backoffOf = (entries: readonly Entry[], max = Infinity): number =>
  Math.min(max, 2 ** Math.min(...entries.map(({ failures }) => failures)));
