/** Uses late timers to detect stalls of the generator. Measurements taken during a stall say nothing about the cluster. */
import type { Cancel, Clock } from '@app/time';

const TICK_MS = 5;
/** Timer delay above which the generator counts as stalled. */
export const STALL_MS = 20;

export interface Stall {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Returns the length of a period, excluding stalls.
 * @param stalls in order, and without overlaps
 */
export function activeMs(fromMs: number, toMs: number, stalls: readonly Stall[]): number {
  let [first, end] = [0, stalls.length];
  while (first < end) {
    const middle = (first + end) >> 1;
    if (stalls[middle]!.toMs <= fromMs) first = middle + 1;
    else end = middle;
  }
  let leftMs = toMs - fromMs;
  for (let index = first; index < stalls.length && stalls[index]!.fromMs < toMs; index++)
    leftMs -= Math.min(toMs, stalls[index]!.toMs) - Math.max(fromMs, stalls[index]!.fromMs);
  return leftMs;
}

export class StallDetector {
  readonly stalls: Stall[] = [];
  #cancel: Cancel = () => {};

  constructor(private readonly clock: Clock) {}

  start(): void {
    const expectedMs = this.clock.monotonicMs() + TICK_MS;
    this.#cancel = this.clock.after(TICK_MS, () => {
      const nowMs = this.clock.monotonicMs();
      if (nowMs - expectedMs > STALL_MS) this.stalls.push({ fromMs: expectedMs, toMs: nowMs });
      this.start();
    });
  }

  stop(): void {
    this.#cancel();
  }
}
