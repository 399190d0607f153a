/**
 * Measures event loop lag as the delay of a periodic timer. A request on a socket waits about as long as the timer does.
 *
 * As in CoDel, only sustained lag counts. After a single pause, such as a garbage collection, it is best to serve the queued
 * requests. `perf_hooks.monitorEventLoopDelay` is not used, because its histogram does not show when the lag occurred, and it
 * cannot run in virtual time.
 */
import { type Cancel, type Clock, outsideCallers, pollTimers, TICK_MS } from '@app/time';

/**
 * The timer's interval while there is lag, or enough requests to cause it. Otherwise the timer runs with the process's other polls,
 * and causes no wake-up of its own.
 */
const PERIOD_MS = 20;
/**
 * So few requests per run of the timer do not cause lag. It then comes from elsewhere, such as a starting process that takes the
 * cores, and rejecting them would not relieve it.
 */
const ALWAYS_ADMITTED = 8;

export class EventLoopLag {
  #dueMs = 0;
  #lastMs = 0;
  #arrivalCount = 0;
  #isQuiet = false;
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
    this.#isQuiet = false;
  }

  /** The current lag. This is how late the timer last fired, or how overdue it is now, whichever is greater. */
  get lagMs(): number {
    if (this.#cancel === null) return 0;
    return Math.max(0, this.#lastMs, this.clock.monotonicMs() - this.#dueMs);
  }

  /** Counts the arrival of a request that tolerates `boundMs` of lag, and returns whether to reject it. */
  sheds(boundMs: number): boolean {
    const isLagging = this.hasExceeded(boundMs);
    if (++this.#arrivalCount <= ALWAYS_ADMITTED) return false;
    if (this.#isQuiet) this.#hurry();
    return isLagging;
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
    this.#isQuiet = this.#lastMs < PERIOD_MS && this.#arrivalCount <= ALWAYS_ADMITTED;
    this.#arrivalCount = 0;
    this.#runIn(this.#isQuiet ? TICK_MS : PERIOD_MS, nowMs);
  }

  /** Ends a long interval early, because a burst of requests may have begun. */
  #hurry(): void {
    const nowMs = this.clock.monotonicMs();
    this.#isQuiet = false;
    if (this.#dueMs <= nowMs + PERIOD_MS) return;
    this.#cancel!();
    this.#arrivalCount = 0;
    // The timer repeats forever, and does not belong to this request.
    outsideCallers.runInAsyncScope(() => this.#runIn(PERIOD_MS, nowMs));
  }

  #runIn(delayMs: number, nowMs: number): void {
    const { activity } = this.clock;
    // The timer gets the rounded delay, because a second rounding could select another tick.
    const toTickMs = activity?.toTick(delayMs) ?? delayMs;
    this.#dueMs = activity?.isIdle ? Infinity : nowMs + toTickMs;
    this.#cancel = this.#timers.after(toTickMs, () => this.#run());
  }
}
