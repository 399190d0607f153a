/**
 * Measures event loop lag as the delay of a periodic timer. A request on a socket waits about as long as the timer does.
 *
 * As in CoDel, only sustained lag counts. After a single pause, such as a garbage collection, it is best to serve the queued
 * requests. `perf_hooks.monitorEventLoopDelay` is not used, because its histogram does not show when the lag occurred, and it
 * cannot run in virtual time.
 */
import { type Cancel, type Clock, pollTimers } from '@app/time';

/**
 * The timer's interval while there is lag, or enough requests to cause it. Fifty runs per second cost half a percent of a core, so
 * the timer stops while the process is idle.
 */
const PERIOD_MS = 20;
/** The interval otherwise, because at a low rate the timer would wake the process more often than the requests do. */
const QUIET_PERIOD_MS = 100;
/**
 * So few requests per run of the timer do not cause lag. It then comes from elsewhere, such as a starting process that takes the
 * cores, and rejecting them would not relieve it.
 */
const ALWAYS_ADMITTED = 8;

export class EventLoopLag {
  #dueMs = 0;
  #lastMs = 0;
  #arrivalCount = 0;
  /** For each threshold in use, the time since which the lag has continuously exceeded it. */
  readonly #sinceMs = new Map<number, number>();
  #cancel: Cancel | null = null;
  readonly #timers: Pick<Clock, 'after'>;

  /** @param lastingMs how long the lag must persist to count */
  constructor(
    private readonly clock: Clock,
    private readonly lastingMs: number,
  ) {
    this.#timers = pollTimers(clock);
  }

  start(): void {
    this.#run();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  /** The current lag. This is how late the timer last fired, or how overdue it is now, whichever is greater. */
  get lagMs(): number {
    if (this.#cancel === null) return 0;
    return Math.max(0, this.#lastMs, this.clock.monotonicMs() - this.#dueMs);
  }

  /** Counts the arrival of a request that tolerates `boundMs` of lag, and returns whether to reject it. */
  sheds(boundMs: number): boolean {
    const isLagging = this.hasExceeded(boundMs);
    return ++this.#arrivalCount > ALWAYS_ADMITTED && isLagging;
  }

  hasExceeded(boundMs: number): boolean {
    const sinceMs = this.#sinceMs.get(boundMs);
    if (sinceMs === undefined) {
      this.#sinceMs.set(boundMs, Infinity);
      return false;
    }
    return sinceMs < Infinity && this.clock.monotonicMs() - sinceMs >= this.lastingMs;
  }

  #run(): void {
    const nowMs = this.clock.monotonicMs();
    if (this.#cancel !== null) this.#lastMs = Math.max(0, nowMs - this.#dueMs);
    for (const [boundMs, sinceMs] of this.#sinceMs) {
      if (this.#lastMs <= boundMs) this.#sinceMs.set(boundMs, Infinity);
      else if (sinceMs === Infinity) this.#sinceMs.set(boundMs, nowMs);
    }
    const periodMs = this.#lastMs >= PERIOD_MS || this.#arrivalCount > ALWAYS_ADMITTED ? PERIOD_MS : QUIET_PERIOD_MS;
    this.#arrivalCount = 0;
    this.#dueMs = this.clock.activity?.isIdle ? Infinity : nowMs + periodMs;
    this.#cancel = this.#timers.after(periodMs, () => this.#run());
  }
}
