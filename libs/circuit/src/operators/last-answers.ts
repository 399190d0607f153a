/**
 * An LRU cache of the last good result per key, for use as a fallback. It is bounded in size and age. It does not reduce the
 * number of calls, unless a caller checks `recent` first.
 */
import { assert } from '@app/contracts';
import type { Clock } from '@app/time';
import { defer, EMPTY, of, tap, type MonoTypeOperatorFunction, type Observable } from 'rxjs';
import { assertCounts } from '../circuit-policy.js';

/** Limits the number and the age of the results that `LastAnswers` keeps for fallbacks. */
export interface LastAnswersPolicy {
  /** Maximum number of entries, >= 1. */
  readonly entriesMax: number;
  /** Maximum age of a result that is served, in ms, > 0. */
  readonly ageMaxMs: number;
}

export class LastAnswers<K, T> {
  /** In LRU order. Each use reinserts the entry. */
  readonly #entries = new Map<K, { readonly value: T; readonly atMs: number }>();

  /** @throws InvariantViolation on an invalid policy */
  constructor(
    private readonly policy: LastAnswersPolicy,
    private readonly clock: Clock,
  ) {
    assertCounts({ entriesMax: policy.entriesMax });
    assert(policy.ageMaxMs > 0, `ageMaxMs must be > 0, got ${policy.ageMaxMs}`);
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
    this.#entries.delete(key);
    if (this.clock.monotonicMs() - entry.atMs > this.policy.ageMaxMs) return null;
    this.#entries.set(key, entry);
    return entry;
  }

  /** Returns the last result if it is younger than `ageMs`, so that the caller can skip the call. */
  recent(key: K, ageMs: number): { readonly value: T } | null {
    const entry = this.#entries.get(key);
    return entry !== undefined && this.clock.monotonicMs() - entry.atMs < ageMs ? entry : null;
  }

  remember(key: K, value: T): void {
    this.#entries.delete(key);
    this.#entries.set(key, { value, atMs: this.clock.monotonicMs() });
    if (this.#entries.size > this.policy.entriesMax) this.#entries.delete(this.#entries.keys().next().value!);
  }
}
