import type { Clock } from '@app/time';

/** Exceeds the number of concurrent writes, yet is only 10 ms. */
const OFFSET_MAX = 10_000;

/**
 * Generates write timestamps, in microseconds since 1970. They follow the wall clock, but always exceed this process's previous
 * stamp and the stamp that the caller has read. A stamp from a fast clock affects only the row in which it was read.
 */
export class Stamps {
  #last = 0;
  /** Added to stamps that are derived from a read, so that concurrent writes that read the same stamp get different ones. */
  #offset = 0;

  constructor(private readonly clock: Pick<Clock, 'wallMs'>) {}

  /** Reserves `count` consecutive stamps greater than `after`, and returns the first. */
  next(after: number, count = 1): number {
    const own = Math.max(this.clock.wallMs() * 1_000, this.#last + 1);
    this.#last = own + count - 1;
    if (own > after) return own;
    const first = after + 1 + this.#offset;
    this.#offset = (this.#offset + count) % OFFSET_MAX;
    return first;
  }
}
