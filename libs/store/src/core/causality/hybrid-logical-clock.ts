/**
 * Generates timestamps for operations. The clock stays close to wall time, never goes backwards, and stays ahead of every reading
 * that it has adopted. An operation that causally follows another therefore gets the later timestamp, even under clock skew.
 *
 * A reading is a single number: milliseconds * 256 + a logical counter, which overflows into the milliseconds. Readings stay
 * below 2^53 until the year 3084.
 *
 * To stop one fast clock from dragging the whole cluster forward, a reading more than `maxAheadMs` ahead of the local wall clock
 * is not adopted, although its operation is accepted. If most peers are that far ahead, the local clock is assumed to be slow,
 * and their readings are adopted.
 * Source: Kulkarni et al., Logical physical clocks (2014); the limit on adopted readings follows CockroachDB.
 */
import { assert, CLOCK_SKEW_MAX_MS } from '@app/contracts';

const READINGS_PER_MS = 256;

/** The latest time that a reading can represent, in ms since 1970 UTC. */
export const MAX_PHYSICAL_MS = 2 ** 45 - 1;

/** Returns the physical part of a reading, in ms since 1970 UTC. */
export const physicalMs = (hlc: number): number => Math.floor(hlc / READINGS_PER_MS);

/** Returns the first reading of a millisecond. `dateMs` is in ms since 1970 UTC, an integer from 0 to MAX_PHYSICAL_MS. */
export const readingAt = (dateMs: number): number => dateMs * READINGS_PER_MS;

export class HybridLogicalClock {
  #last: number;
  readonly #ahead = new Set<string>();

  /** @param last the highest reading known from before a restart; new readings are higher */
  constructor(
    readonly maxAheadMs = CLOCK_SKEW_MAX_MS,
    last = 0,
  ) {
    this.#last = last;
  }

  /** The highest reading issued or adopted so far. */
  get last(): number {
    return this.#last;
  }

  /** Issues a reading higher than `last`. `wallMs` is in ms since 1970 UTC, an integer from 0 to MAX_PHYSICAL_MS. */
  next(wallMs: number): number {
    assert(Number.isInteger(wallMs) && wallMs >= 0 && wallMs <= MAX_PHYSICAL_MS, 'wall time out of range');
    this.#last = Math.max(this.#last + 1, readingAt(wallMs));
    assert(Number.isSafeInteger(this.#last), 'hybrid logical clock out of range');
    return this.#last;
  }

  /** Adopts another node's reading. Returns false if the reading is invalid or too far ahead. */
  observe(remote: number, wallMs: number): boolean {
    if (!Number.isSafeInteger(remote) || remote < 0) return false;
    if (remote <= this.#last) return true;
    if (physicalMs(remote) > wallMs + this.maxAheadMs) return false;
    this.#last = remote;
    return true;
  }

  /**
   * Like `observe`, for a peer's reply. If most of `peers` are too far ahead, the local clock is assumed to be slow, and the
   * reading is adopted anyway.
   */
  observePeer(peer: string, peers: readonly string[], remote: number, wallMs: number): boolean {
    const isAhead = Number.isSafeInteger(remote) && physicalMs(remote) > wallMs + this.maxAheadMs;
    if (!isAhead) this.#ahead.delete(peer);
    else this.#ahead.add(peer);
    const isOursBehind = isAhead && 2 * peers.filter((one) => this.#ahead.has(one)).length > peers.length;
    return this.observe(remote, isOursBehind ? physicalMs(remote) : wallMs);
  }
}
