/**
 * An LRU cache of the last good result per key, for use as a fallback. It is bounded in size and age. It does not reduce the
 * number of calls, unless a caller checks `recent` first.
 */
import { assert } from '@app/contracts';
import { BoundedCache, type Clock, heapBytesOf } from '@app/time';
import { defer, EMPTY, of, tap, type MonoTypeOperatorFunction, type Observable } from 'rxjs';
import { assertCounts } from '../circuit-policy.js';

/** Limits the number, the size and the age of the results that `LastAnswers` keeps for fallbacks. */
export interface LastAnswersPolicy {
  /** Maximum number of entries, >= 1. */
  readonly entriesMax: number;
  /** Maximum memory of all entries, in bytes, >= 1. The size of each new result is estimated by walking it. Default: no limit. */
  readonly bytesMax?: number;
  /** Maximum age of a result that is served, in ms, > 0. */
  readonly ageMaxMs: number;
}

export class LastAnswers<K, T> {
  readonly #entries: BoundedCache<K, { readonly value: T; readonly atMs: number; readonly bytes: number }>;

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    private readonly policy: LastAnswersPolicy,
    private readonly clock: Clock,
  ) {
    assertCounts({ entriesMax: policy.entriesMax, bytesMax: policy.bytesMax ?? 1 });
    assert(policy.ageMaxMs > 0, `ageMaxMs must be > 0, got ${policy.ageMaxMs}`);
    this.#entries = new BoundedCache({ maxBytes: policy.bytesMax ?? Infinity, maxEntries: policy.entriesMax });
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Returns an operator that stores each value under `key` and passes it through. Apply it inside the fallback. */
  remembering(key: K): MonoTypeOperatorFunction<T> {
    return tap((value) => this.remember(key, value));
  }

  /** Emits the last result, if there is one, and completes synchronously. */
  recall(key: K): Observable<T> {
    return defer(() => {
      const last = this.last(key);
      return last === null ? EMPTY : of(last.value);
    });
  }

  /** Like `recall`, but without an Observable, for bulk use. */
  last(key: K): { readonly value: T } | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    if (this.clock.monotonicMs() - entry.atMs <= this.policy.ageMaxMs) return entry;
    this.#entries.delete(key);
    return null;
  }

  /** Returns the last result if it is younger than `ageMs`, so that the caller can skip the call. */
  recent(key: K, ageMs: number): { readonly value: T } | null {
    const entry = this.#entries.peek(key);
    return entry !== undefined && this.clock.monotonicMs() - entry.atMs < ageMs ? entry : null;
  }

  remember(key: K, value: T): void {
    const bytes = this.policy.bytesMax === undefined ? 0 : this.#bytesOf(key, value);
    this.#entries.set(key, { value, atMs: this.clock.monotonicMs(), bytes }, bytes);
  }

  #bytesOf(key: K, value: T): number {
    const earlier = this.#entries.peek(key);
    return earlier !== undefined && isSame(earlier.value, value) ? earlier.bytes : ANSWER_BYTES + heapBytesOf(value);
  }
}

const ANSWER_BYTES = 64;

/** A result that comes from memory is often the same object again, or a new array of the same objects. */
function isSame(earlier: unknown, value: unknown): boolean {
  if (!Array.isArray(earlier) || !Array.isArray(value) || earlier.length !== value.length) return earlier === value;
  for (let at = 0; at < value.length; at++) if (earlier[at] !== value[at]) return false;
  return true;
}
