/**
 * Finds the end of a node's log at a time between two marks. Every group has the time of its writer's clock. That clock may be an hour wrong,
 * but both marks have the sender's time, so they show by how much. If it was equally wrong at both marks and never went back in between, it
 * was so all the time, and the cut is right to about a second.
 *
 * Refused: a mark each second. It would cost an idle cluster a sync a second on each node, and whoever sent them would have to be always up.
 */
import { TriptychError } from '@app/contracts';
import type { Mark } from './mark.js';

const TOLERANCE_MS = 1_000;

export class TimeCut {
  #isPast = false;
  /** By how much the node's clock was ahead of the sender's; null before the first mark. */
  #aheadMs: number | null = null;
  #latestMs = 0;

  /** @param atMs by the sender's clock, after the one mark and before the other */
  constructor(
    private readonly after: Mark,
    private readonly before: Mark,
    private readonly atMs: number,
  ) {}

  /**
   * Whether a group was written by then. Must be asked for every group, in order, up to the one that has the second mark.
   * @param wallMs when the group was opened, by the node's clock   @param marks that the group has
   * @throws TriptychError STORE_FAILED if the clock was changed between the marks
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
        `the clock of this node was changed by some ${seconds} s between ${textOf(this.after)} and ${textOf(this.before)}: choose one of these two`,
      );
    }
    this.#latestMs = Math.max(this.#latestMs, wallMs);
    this.#isPast ||= wallMs - this.#aheadMs > this.atMs;
    return !this.#isPast;
  }
}

const textOf = ({ sentAtMs }: Mark): string => new Date(sentAtMs).toISOString();
