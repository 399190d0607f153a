/**
 * Corrects the monotonic clock for pauses of the machine.
 *
 * On Linux, that clock stops while the machine is suspended, so a deadline from before a suspension would still be in the future
 * after it. The machine's uptime includes suspensions, but is slow to read. It is therefore read only after the wall clock has
 * jumped. The wall clock alone is no evidence, because someone may have set it.
 */
import type { Cancel, Clock } from './clock.js';

/** All in ms. `uptimeMs` is null if the monotonic clock includes suspensions. */
export interface TimeSources {
  readonly monotonicMs: () => number;
  readonly wallMs: () => number;
  readonly uptimeMs: (() => number) | null;
}

/** Far more than the resolution of the uptime, which is 10 ms. */
const SUSPENSION_MIN_MS = 100;
/** While pauses are hidden, the clock is read at least this often. A much longer gap between two readings is a pause. */
const TICK_MS = 50;
const HIDDEN_MIN_MS = 500;

export class Pauses {
  readonly #uptimeLeadMs: number;
  #wallLeadMs: number;
  #suspendedMs = 0;
  #hiddenMs = 0;
  #hidingCount = 0;
  #lastReadingMs = 0;

  constructor(private readonly sources: TimeSources) {
    // The order of the readings ensures that a stall between two of them never counts as a suspension.
    const nowMs = sources.monotonicMs();
    this.#uptimeLeadMs = (sources.uptimeMs?.() ?? 0) - nowMs;
    this.#wallLeadMs = sources.wallMs() - nowMs;
  }

  /** Corrects a reading of the monotonic clock that was taken just before. */
  corrected(nowMs: number): number {
    const { monotonicMs, wallMs, uptimeMs } = this.sources;
    const wallLeadMs = wallMs() - nowMs;
    if (Math.abs(wallLeadMs - this.#wallLeadMs) >= SUSPENSION_MIN_MS && uptimeMs !== null) {
      this.#wallLeadMs = wallLeadMs;
      const totalMs = uptimeMs() - monotonicMs() - this.#uptimeLeadMs;
      if (totalMs - this.#suspendedMs >= SUSPENSION_MIN_MS) this.#suspendedMs = totalMs;
    }
    if (this.#hidingCount > 0 && nowMs - this.#lastReadingMs >= HIDDEN_MIN_MS) this.#hiddenMs += nowMs - this.#lastReadingMs;
    this.#lastReadingMs = nowMs;
    return nowMs + this.#suspendedMs - this.#hiddenMs;
  }

  /**
   * For drills: stops the clock whenever this process is frozen, as the pause of a virtual machine does.
   * @param clock the corrected clock
   * @returns a function that ends the fault. The lost time remains lost.
   */
  hide(clock: Pick<Clock, 'after'>): Cancel {
    let cancelTick = clock.after(TICK_MS, function tick() {
      cancelTick = clock.after(TICK_MS, tick);
    });
    this.#hidingCount++;
    return () => {
      cancelTick();
      this.#hidingCount--;
    };
  }
}
