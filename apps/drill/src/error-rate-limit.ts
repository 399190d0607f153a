/** Stops a drill when requests fail for clients that its fault should not affect, because real users may be affected too. */
import type { DrillOptions } from './drill-options.js';
import type { FaultSpan } from './faults/fault-injector.js';
import type { LiveFigures } from './load/live-figures.js';
import { isProduction, type TestedCluster } from './target/tested-cluster.js';

export const DEFAULT_MAX_ERROR_RATE = 0.05;
/** The generator reports once per second. */
const WINDOW_REPORTS = 5;
/** At a low request rate, one or two failures would exceed any limit. */
const FAILURES_LEAST = 3;
/** The time between two reports, plus the time for which a fault still affects its zone after recovery. */
const LAG_MS = 2_000;

export class ErrorRateLimit {
  readonly #exceeded = new AbortController();
  /** Aborted when the limit is exceeded. Its reason is a clause for the report. */
  readonly signal = this.#exceeded.signal;
  readonly #limit: number;
  readonly #zones: readonly string[];
  #window: (readonly LiveFigures[])[] = [];

  /** @param giveUpMs the timeout of an operation, which is how long a failure can take to be reported */
  constructor(
    tested: Pick<TestedCluster, 'kind' | 'zones'>,
    { maxErrorRate = isProduction(tested) ? DEFAULT_MAX_ERROR_RATE : 'off' }: Pick<DrillOptions, 'maxErrorRate'>,
    private readonly giveUpMs: number,
  ) {
    this.#limit = maxErrorRate === 'off' ? Infinity : maxErrorRate;
    this.#zones = tested.zones;
  }

  /**
   * Adds the generator's report of one second. The single-zone clients of a faulty zone are expected to fail, and do not count.
   * @param spans the faults so far, or null if the run has no timeline of faults
   */
  add(figures: readonly LiveFigures[], spans: readonly FaultSpan[] | null, nowMs: number): void {
    const recent = (spans ?? []).filter(({ endMs }) => Number.isNaN(endMs) || nowMs < endMs + this.giveUpMs + LAG_MS);
    const harmed = new Set(recent.flatMap(({ harmedZones }) => harmedZones));
    const counted = figures.filter(({ population }) => !harmed.has(this.#zones[Number(population)]!));
    this.#window = [...this.#window, counted].slice(-WINDOW_REPORTS);
    const total = (key: 'done' | 'failed'): number => this.#window.flat().reduce((sum, figure) => sum + figure[key], 0);
    const [done, failed] = [total('done'), total('failed')];
    if (failed < FAILURES_LEAST || failed / done <= this.#limit) return;
    const fault = recent.at(-1) ?? spans?.at(-1);
    const when = fault ? ` ${recent.length > 0 ? 'during' : 'after'} "${fault.what}"` : spans ? ' before any fault' : '';
    this.#exceeded.abort(
      `the error rate reached ${percent(failed / done)} (${failed} of ${done} operations)${when}, which exceeds --max-error-rate ${percent(this.#limit)}`,
    );
  }
}

const percent = (share: number): string => `${Number((100 * share).toPrecision(3))}%`;
