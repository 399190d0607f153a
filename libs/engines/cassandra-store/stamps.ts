import type { Clock } from '@app/time';

/** The limit of the offset, in microseconds. It exceeds the number of concurrent writes, but shifts a stamp by at most 10 ms. */
const OFFSET_MAX = 10_000;

/**
 * Generates stamps, which are write timestamps in microseconds since 1970. They follow the wall clock, but always exceed both
 * this process's previous stamp and the stamp that the caller has read. If the caller has read a stamp from a clock that is
 * ahead, only the stamps for that row are affected.
 */
export class Stamps {
  #last = 0;
  /**
   * Added to each stamp that is derived from a read. Without it, concurrent writes that read the same stamp would derive the same
   * new stamp.
   */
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
