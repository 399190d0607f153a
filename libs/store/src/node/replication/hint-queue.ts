/** Stores hints on disk in one size-limited queue per target. Only totals are kept in memory; records are read in pages. */
import { assert, type NodeId, type RowKey } from '@app/contracts';
import { decodeHint, encodeHint, hintKey, hintRange, hlcOf, targetOf, type Hint } from '../../core/hints/hint-record.js';
import { knob } from '../../core/knob.js';
import type { Delta } from '../../core/row/delta.js';
import { MAX_VALUE_BYTES, type Mutation, type StorageEngine } from '../../ports/storage-engine.js';
import { rowId } from '../rows/row-records.js';
import { rethrowViolation } from '../store-error.js';

export interface HintBudget {
  readonly maxBytes: number;
  readonly maxBytesPerTarget: number;
}

export interface QueuedHint {
  readonly recordKey: Uint8Array;
  readonly hint: Hint | null;
  readonly byteCount: number;
}

/** A delta, and its encoding as it was sent. */
export interface SentDelta {
  readonly delta: Delta;
  readonly bytes: Uint8Array;
}

type Settle = (outcome: 'stored' | 'duplicate' | 'dropped') => void;

interface AdmittedHint {
  readonly record: Mutation;
  readonly written: (error?: Error) => void;
}

interface TargetSize {
  count: number;
  bytes: number;
  pendingBytes: number;
}

const COUNTED_AT_ONCE = 512;

const rangeAfter = (countedTo: Uint8Array) => hintRange(null, countedTo.length === 0 ? null : countedTo);

export class HintQueue {
  readonly #sizes = new Map<NodeId, TargetSize>();
  /** Records that are being written. Each entry lists any other callers that are waiting for the same record. */
  readonly #pending = new Map<string, { readonly hint: Hint; readonly others: ((outcome: 'duplicate' | 'dropped') => void)[] }>();
  /** The key up to which hints from earlier runs have been counted. Null once all have been counted. */
  #countedTo: Uint8Array | null = new Uint8Array(0);

  constructor(
    private readonly engine: StorageEngine,
    private readonly budget: HintBudget,
    private readonly hasRoom: () => boolean = () => true,
  ) {}

  get targets(): NodeId[] {
    return [...this.#sizes.keys()];
  }

  waiting(target?: NodeId): { count: number; bytes: number } {
    let [count, bytes] = [0, 0];
    for (const [each, held] of this.#sizes) {
      if (target !== undefined && each !== target) continue;
      count += held.count;
      bytes += held.bytes;
    }
    return { count, bytes };
  }

  oldestHlc(target: NodeId): number | null {
    let hlc: number | null = null;
    try {
      this.engine.scan(hintRange(target, null), (recordKey) => {
        hlc = hlcOf(recordKey);
        return false;
      });
    } catch (error) {
      rethrowViolation(error);
      // This only feeds a gauge, so ignore closed or unreadable storage.
    }
    return hlc;
  }

  /** Returns the targets of the hints that `countSome` has not reached yet. Reads one record per target. */
  uncountedTargets(): NodeId[] {
    if (this.#countedTo === null) return [];
    const targets: NodeId[] = [];
    const visitFirst = (recordKey: Uint8Array, value: Uint8Array | null): boolean => {
      // The key of a damaged record may be corrupt, so the scan must not resume from it.
      if (value === null) return true;
      targets.push(targetOf(recordKey));
      return false;
    };
    let range = rangeAfter(this.#countedTo);
    try {
      for (let at = 0; ; at++) {
        this.engine.scan(range, visitFirst);
        if (at === targets.length) break;
        range = { ...range, start: hintRange(targets[at]!, null).end };
      }
    } catch (error) {
      rethrowViolation(error);
      // The engine reports closed or unreadable storage itself.
    }
    return targets;
  }

  /**
   * Counts the next page of hints left by earlier runs. Returns true once all are counted. No hint may be removed before then.
   */
  countSome(): boolean {
    if (this.#countedTo === null) return true;
    const range = rangeAfter(this.#countedTo);
    let visited = 0;
    this.engine.scan(range, (recordKey, value) => {
      this.#count(targetOf(recordKey), 1, recordKey.length + (value?.length ?? 0));
      this.#countedTo = new Uint8Array(recordKey);
      return ++visited < knob(COUNTED_AT_ONCE, 2);
    });
    if (visited < knob(COUNTED_AT_ONCE, 2)) this.#countedTo = null;
    return this.#countedTo === null;
  }

  /**
   * Stores hints in one write, except those that are already stored. If the budget is exceeded, a new hint is dropped rather than
   * an old one, because a stored hint must remain until its owner has received it.
   * @param isReaddressed whether the hints replace some that were addressed to a node that has left. Such a hint may exceed the
   *   total budget by its own size. Otherwise, hints for departed nodes could fill the budget and never be replaced.
   * @param settle called for each hint once it is durable, or immediately if it is not written
   */
  put(target: NodeId, key: RowKey, deltas: readonly SentDelta[], isReaddressed: boolean, settle: Settle): void {
    const admitted = deltas.flatMap(
      ({ delta, bytes }) => this.#admit(target, { key, delta: bytes }, delta, isReaddressed, settle) ?? [],
    );
    if (admitted.length === 0) return;
    this.engine.write(
      admitted.map(({ record }) => record),
      (error) => {
        for (const { written } of admitted) written(error);
      },
    );
  }

  /** Reserves room for a hint. Returns its record and a callback to run after the write, unless there is nothing to write. */
  #admit(target: NodeId, hint: Hint, delta: Delta, isReaddressed: boolean, settle: Settle): AdmittedHint | void {
    const recordKey = hintKey(target, delta);
    const name = Buffer.from(recordKey).toString('latin1');
    const waiting = this.#pending.get(name);
    if (waiting !== undefined) return isForSameRow(hint, waiting.hint) ? void waiting.others.push(settle) : settle('dropped');
    const kept = this.#stored(recordKey);
    if (kept !== undefined) return settle(isForSameRow(hint, kept) ? 'duplicate' : 'dropped');
    const value = encodeHint(hint);
    const byteCount = recordKey.length + value.length;
    const held = this.#sizeOf(target);
    let allBytes = 0;
    for (const each of this.#sizes.values()) allBytes += each.bytes + each.pendingBytes;
    const maxBytes = this.budget.maxBytes + (isReaddressed ? byteCount : 0);
    const isOver = allBytes + byteCount > maxBytes || held.bytes + held.pendingBytes + byteCount > this.budget.maxBytesPerTarget;
    if (isOver || value.length > MAX_VALUE_BYTES || this.engine.state !== 'open') return settle('dropped');
    if (!this.hasRoom()) return settle('dropped');
    const others: ((outcome: 'duplicate' | 'dropped') => void)[] = [];
    this.#pending.set(name, { hint, others });
    held.pendingBytes += byteCount;
    const written = (error?: Error): void => {
      assert(this.#pending.has(name), 'a hint is pending until its write ends');
      this.#pending.delete(name);
      held.pendingBytes -= byteCount;
      assert(held.pendingBytes >= 0, 'a hint releases only the room that it reserved');
      if (error !== undefined) {
        settle('dropped');
        for (const other of others) other('dropped');
        return;
      }
      // Count the hint now, unless the startup scan has not reached its key yet and will count it later.
      if (this.#countedTo === null || Buffer.compare(recordKey, this.#countedTo) <= 0) this.#count(target, 1, byteCount);
      settle('stored');
      for (const other of others) other('duplicate');
    };
    return { record: { key: recordKey, value }, written };
  }

  /** Returns a target's next hints after the given record, in timestamp order. Returns at least one hint if any remain. */
  page(target: NodeId, after: Uint8Array | null, maxCount: number, maxBytes: number): QueuedHint[] {
    const page: QueuedHint[] = [];
    let bytes = 0;
    this.engine.scan(hintRange(target, after), (recordKey, value) => {
      const byteCount = recordKey.length + (value?.length ?? 0);
      bytes += byteCount;
      if (page.length > 0 && bytes > maxBytes) return false;
      page.push({ recordKey: new Uint8Array(recordKey), hint: read(value), byteCount });
      return page.length < maxCount;
    });
    return page;
  }

  remove(target: NodeId, hints: readonly QueuedHint[], settle: (error?: Error) => void): void {
    assert(this.#countedTo === null, 'no hint is removed before all are counted');
    this.engine.write(
      hints.map(({ recordKey }) => ({ key: recordKey, value: null })),
      (error) => {
        if (error === undefined) for (const { byteCount } of hints) this.#count(target, -1, -byteCount);
        settle(error);
      },
    );
  }

  /** Returns undefined if the record is missing, and null if it is damaged. */
  #stored(recordKey: Uint8Array): Hint | null | undefined {
    try {
      const value = this.engine.get(recordKey);
      return value === undefined ? undefined : read(value);
    } catch (error) {
      rethrowViolation(error);
      return null;
    }
  }

  #count(target: NodeId, count: number, bytes: number): void {
    const held = this.#sizeOf(target);
    held.count += count;
    // The size of a damaged record is unknown, so the total can drift. Clamp it at zero, and reset it when the queue is empty.
    held.bytes = held.count === 0 ? 0 : Math.max(0, held.bytes + bytes);
  }

  #sizeOf(target: NodeId): TargetSize {
    let held = this.#sizes.get(target);
    if (held === undefined) this.#sizes.set(target, (held = { count: 0, bytes: 0, pendingBytes: 0 }));
    return held;
  }
}

/**
 * After hearing from a node whose clock is ahead, an actor can give operations on two rows the same timestamp. Their hint keys
 * then collide, and the second hint is dropped.
 */
const isForSameRow = ({ key }: Hint, kept: Hint | null): boolean => kept === null || rowId(kept.key) === rowId(key);

function read(value: Uint8Array | null): Hint | null {
  if (value === null) return null;
  try {
    return decodeHint(new Uint8Array(value));
  } catch (error) {
    rethrowViolation(error);
    return null;
  }
}
