/**
 * Polls a gateway or store node twice per second, and logs what has changed since the last poll. The monitored components
 * therefore need no logger, and requests incur no overhead. However, a state that lasts less than half a second may be missed.
 *
 * To report something new, add it to a source: a **problem** if an operator has to act, otherwise an **observation**.
 */
import { type Cancel, type Clock, pollTimers } from '@app/time';
import { type ConnectionLog, type HandshakeFailure, type LineLog, type LogLine, SummarizedLog } from '@app/logging';

/**
 * Logged when detected and when resolved. While active, a problem appears in /admin/state, `status` and the metric
 * `triptych_problems`.
 */
export interface ProcessProblem {
  /** A single word, such as `certificate`, which becomes the metric's label. */
  readonly kind: string;
  /** A description for the operator. It is not logged again if only its numbers change. */
  readonly detail: string;
}

/** `subject` names what is observed, such as `peer b1`, and must be unique in the process. */
export type Observation = LogLine & { readonly subject: string } &
  /** Logged whenever `state` changes, and when first observed unless `isNormal` is set. */
  (
    | { readonly state: string; readonly isNormal?: boolean }
    /** A count of events since the process started. Increases are logged through SummarizedLog. */
    | { readonly total: number }
  );

export interface MonitorSources {
  /** Returns null if the process is ready. The reason is not logged again if only its numbers change. */
  readonly notReadyReason: () => string | null;
  readonly problems: () => readonly ProcessProblem[];
  readonly observations: () => readonly Observation[];
  readonly connections: Pick<ConnectionLog, 'handshakeFailures' | 'flush'>;
  /**
   * Returns a multiplier for the polling interval, which keeps the cost constant for a source that grows with the cluster. Default: 1.
   */
  readonly slowdown?: () => number;
  /** Called by `stop`. */
  readonly onStop?: () => void;
}

/** The monitor's part of /admin/state. */
export interface ProcessStatus {
  readonly notReadyReason: string | null;
  /** Includes a problem of kind `handshake` for each entry of `handshakeFailures`. */
  readonly problems: readonly ProcessProblem[];
  readonly handshakeFailures: readonly HandshakeFailure[];
}

/** Shorter than the time that a circuit stays open, so that no open circuit is missed unless `slowdown` extends the interval. */
const LOOK_EVERY_MS = 500;
const IDLE_LOOK_EVERY_MS = 15_000;

export class ProcessMonitor {
  readonly #summaries: SummarizedLog;
  #seen = new Map<string, string | number>();
  #problems = new Map<string, ProcessProblem>();
  #hasBeenReady = false;
  #cancel: Cancel;

  /** Starts polling. */
  constructor(
    private readonly sources: MonitorSources,
    private readonly log: LineLog,
    private readonly clock: Pick<Clock, 'after' | 'activity'>,
  ) {
    this.#summaries = new SummarizedLog(log, clock);
    this.#cancel = this.#lookIn(0);
  }

  notReadyReason(): string | null {
    return this.sources.notReadyReason();
  }

  status(): ProcessStatus {
    const handshakeFailures = this.sources.connections.handshakeFailures();
    const ofHandshakes = handshakeFailures.map(({ direction, peer, reason }) => ({
      kind: 'handshake',
      detail: `connections ${direction === 'incoming' ? 'from' : 'to'} ${peer} fail during the handshake: ${reason}`,
    }));
    return { notReadyReason: this.notReadyReason(), problems: [...this.sources.problems(), ...ofHandshakes], handshakeFailures };
  }

  /** Polls one last time, and logs the pending counts. */
  stop(): void {
    this.#cancel();
    this.#look();
    this.#summaries.flush();
    this.sources.connections.flush();
    this.sources.onStop?.();
  }

  #lookIn(delayMs: number): Cancel {
    return pollTimers(this.clock, IDLE_LOOK_EVERY_MS).after(delayMs, () => {
      this.#cancel = this.#lookIn(LOOK_EVERY_MS * (this.sources.slowdown?.() ?? 1));
      this.#look();
    });
  }

  /** Logs causes before their effect on readiness. A bug in a source must not crash a running process. */
  #look(): void {
    try {
      this.#logProblems();
      this.#logChanges([...this.sources.observations(), this.#readiness()]);
    } catch (err) {
      this.#summaries.record('monitor', { level: 'error', message: 'the process state could not be read', fields: { err } });
    }
  }

  /** Every process starts out not ready, so that case is not logged as a warning. */
  #readiness(): Observation {
    const reason = this.notReadyReason();
    this.#hasBeenReady ||= reason === null;
    if (reason === null) return { subject: 'readiness', state: 'ready', level: 'info', message: 'ready' };
    const level = this.#hasBeenReady ? 'warn' : 'info';
    return { subject: 'readiness', state: withoutNumbers(reason), level, message: 'not ready', fields: { reason } };
  }

  #logProblems(): void {
    const before = this.#problems;
    const keyOf = ({ kind, detail }: ProcessProblem): string => `${kind} ${withoutNumbers(detail)}`;
    this.#problems = new Map(this.sources.problems().map((problem) => [keyOf(problem), problem]));
    for (const [key, problem] of before) if (!this.#problems.has(key)) this.log.info(problem, 'problem resolved');
    for (const [key, problem] of this.#problems) if (!before.has(key)) this.log.error(problem, 'problem detected');
  }

  #logChanges(observations: readonly Observation[]): void {
    const before = this.#seen;
    this.#seen = new Map();
    for (const observation of observations) {
      const { subject, level, message, fields = {} } = observation;
      const last = before.get(subject);
      if ('total' in observation) {
        const growth = observation.total - Number(last ?? 0);
        if (growth > 0) this.#summaries.record(subject, observation, growth);
        this.#seen.set(subject, observation.total);
      } else {
        if (last === undefined ? observation.isNormal !== true : last !== observation.state) this.log[level](fields, message);
        this.#seen.set(subject, observation.state);
      }
    }
  }
}

/** Masks counts and percentages, but not the digits in a name such as `b1` or `store-a-0`. */
const withoutNumbers = (text: string): string => text.replace(/(?<![\w.~-])\d+(?:\.\d+)?(?!\w)/g, '#');
