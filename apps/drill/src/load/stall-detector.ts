/** Uses late timers to detect stalls of the generator. Measurements taken during a stall say nothing about the cluster. */
import type { Cancel, Clock } from '@app/time';

const TICK_MS = 5;
/** Timer delay above which the generator counts as stalled. */
export const STALL_MS = 20;

export interface Stall {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns the length of a period, excluding stalls. */
export function activeMs(fromMs: number, toMs: number, stalls: readonly Stall[]): number {
  return stalls.reduce(
    (leftMs, stall) => leftMs - Math.max(0, Math.min(toMs, stall.toMs) - Math.max(fromMs, stall.fromMs)),
    toMs - fromMs,
  );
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
