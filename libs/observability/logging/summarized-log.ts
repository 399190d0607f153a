/**
 * Logs events that may repeat thousands of times per second. The first event of a kind is logged immediately. Later events are
 * counted and logged as one line per interval, with the fields of the latest event. A kind that does not recur for one interval
 * is forgotten.
 *
 *     const rejections = new SummarizedLog(log, clock);
 *     rejections.record(error.code, { level: 'warn', message: 'request rejected', fields: { reason: error.message } });
 */
import type { Cancel, Clock } from '@app/time';

export interface LogLine {
  readonly level: 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields?: object;
}

/** The subset of a pino logger that is needed to write these lines. */
export type LineLog = Readonly<Record<LogLine['level'], (fields: object, message: string) => void>>;

export interface SummaryLimits {
  /** The minimum time between two lines of the same kind. Default: 60,000. */
  readonly intervalMs?: number;
  /** The maximum number of kinds that are counted separately. Further kinds share one count. Default: 100. */
  readonly kindsMax?: number;
}

interface Repeats {
  latest: LogLine;
  count: number;
  cancel: Cancel;
}

const OTHER_KINDS = Symbol('other kinds');
type Kind = string | typeof OTHER_KINDS;

export class SummarizedLog {
  readonly #repeats = new Map<Kind, Repeats>();
  readonly #intervalMs: number;
  readonly #kindsMax: number;

  constructor(
    private readonly log: LineLog,
    private readonly clock: Pick<Clock, 'after'>,
    { intervalMs = 60_000, kindsMax = 100 }: SummaryLimits = {},
  ) {
    this.#intervalMs = intervalMs;
    this.#kindsMax = kindsMax;
  }

  /**
   * Records an event. Each logged line has a `count` of the events that it represents, and summaries also have `repeated: true`.
   * @param kind events of the same kind are counted together
   * @param count how many events this call reports, >= 1
   */
  record(kind: string, line: LogLine, count = 1): void {
    const key = this.#repeats.has(kind) || this.#repeats.size < this.#kindsMax ? kind : OTHER_KINDS;
    const repeats = this.#repeats.get(key);
    if (repeats === undefined) {
      this.#repeats.set(key, { latest: line, count: 0, cancel: this.#summarizeLater(key) });
      this.log[line.level]({ ...line.fields, count }, line.message);
    } else {
      repeats.latest = line;
      repeats.count += count;
    }
  }

  /** Logs the pending counts and cancels all timers. Call it before the process exits. */
  flush(): void {
    for (const [key, repeats] of this.#repeats) {
      repeats.cancel();
      if (repeats.count > 0) this.#summarize(key, repeats);
    }
    this.#repeats.clear();
  }

  #summarizeLater(key: Kind): Cancel {
    return this.clock.after(this.#intervalMs, () => {
      const repeats = this.#repeats.get(key)!;
      if (repeats.count === 0) return void this.#repeats.delete(key);
      repeats.cancel = this.#summarizeLater(key);
      this.#summarize(key, repeats);
    });
  }

  #summarize(key: Kind, repeats: Repeats): void {
    const {
      latest: { level, message, fields },
      count,
    } = repeats;
    repeats.count = 0;
    this.log[level]({ ...fields, count, repeated: true, ...(key === OTHER_KINDS && { includesOtherKinds: true }) }, message);
  }
}
