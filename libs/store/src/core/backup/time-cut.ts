/**
 * Finds the position in a node's log that corresponds to a time between two marks (mark.ts). Each group of log records is stamped
 * with the node's clock, which may be off by an hour. The marks carry the sender's time, so they reveal the offset between the
 * two clocks. If the offset is the same at both marks and the node's clock never went backwards in between, the offset was
 * constant. The position is then accurate to about a second.
 *
 * Writing a mark every second would make this calculation unnecessary. However, it would cost each idle node a sync per second,
 * and require a sender that is always running.
 */
import { TriptychError } from '@app/contracts';
import type { Mark } from './mark.js';

const TOLERANCE_MS = 1_000;

export class TimeCut {
  #isPast = false;
  /** Offset of the node's clock from the sender's, positive if ahead. Null until the first mark is reached. */
  #aheadMs: number | null = null;
  #latestMs = 0;

  /** @param atMs the target time on the sender's clock, between the two marks */
  constructor(
    private readonly after: Mark,
    private readonly before: Mark,
    private readonly atMs: number,
  ) {}

  /**
   * Returns whether a group was written by the target time. Call it for every group in order, up to the one with the second mark.
   * @param wallMs the time at which the group was opened, on the node's clock
   * @param marks the marks in the group
   * @throws TriptychError STORE_FAILED if the node's clock was adjusted between the marks
   */
  includes(wallMs: number, marks: readonly Mark[]): boolean {
    const has = ({ id }: Mark): boolean => marks.some((mark) => mark.id === id);
    if (has(this.after)) {
      this.#aheadMs = wallMs - this.after.sentAtMs;
      this.#latestMs = wallMs;
      return true;
    }
    if (this.#aheadMs === null) return true;
    const driftMs = has(this.before) ? Math.abs(wallMs - this.before.sentAtMs - this.#aheadMs) : this.#latestMs - wallMs;
    if (driftMs > TOLERANCE_MS) {
      const seconds = Math.round(driftMs / 1_000);
      throw new TriptychError(
        'STORE_FAILED',
        `the clock of this node was changed by about ${seconds} s between ${textOf(this.after)} and ${textOf(this.before)}: choose one of these two times`,
        {},
        { reasonCode: 'time-not-restorable' },
      );
    }
    this.#latestMs = Math.max(this.#latestMs, wallMs);
    this.#isPast ||= wallMs - this.#aheadMs > this.atMs;
    return !this.#isPast;
  }
}

const textOf = ({ sentAtMs }: Mark): string => new Date(sentAtMs).toISOString();
