/**
 * Judges and counts failed requests. A test that claims availability fails on any of them, unless a stall of the machine explains
 * it (stall-monitor.ts). If stalls explain too much, the test is inconclusive.
 *
 * That verdict comes after the test's end. An exception in its middle would skip the test's other checks, so that a repeat could hide
 * a lost add, and would leave a shared cluster in the wrong state for the next test.
 */
import { PROBLEMS } from '@app/http';
import type { Period, StallMonitor } from './stall-monitor.js';

export interface FailedRequest extends Period {
  /** Null if there was no response, or if the response was only late or degraded. */
  readonly status: number | null;
  readonly what: string;
}

/** The effects of a stall last this much longer, because a circuit that it has opened stays open for a second. */
const AFTERMATH_MS = 1_000;
/** Stalls and their aftermath must cover all of a failed request but this much. */
const UNEXPLAINED_MAX_MS = 500;
/** What one test may have excused. In a usual run of CI, no test needs any excuse. */
const EXCUSED_MAX = { count: 5, ms: 2_000 };
/** If stalls cover more of a test than both of these, a failure would overlap one by chance. */
const STALLED_MAX = { share: 0.5, ms: 5_000 };
const FAILURES_SHOWN = 10;

/** scripts/inconclusive-reporter.mjs recognizes this error by its name. */
export class Inconclusive extends Error {
  override readonly name = 'Inconclusive';
}

/** Returns whether a slow machine can cause this outcome. Any other status is a bug, however slow the machine is. */
export const isExcusable = (status: number | null): boolean => status === null || status === 503 || status === 504;

/** Returns the status that an error stands for. As in a gateway, an unknown error is a 500. */
export function statusOf(error: unknown): number | null {
  const { status, code, name, cause } = Object(error) as { status?: number | null; code?: unknown } & Error;
  if (status !== undefined) return status;
  if (Object.hasOwn(PROBLEMS, String(code))) return PROBLEMS[code as keyof typeof PROBLEMS].status;
  if (name === 'TimeoutError' || /^(ECONN|EHOSTUNREACH|EPIPE|ETIMEDOUT|UND_ERR_(SOCKET|\w+_TIMEOUT))/.test(String(code)))
    return null;
  return cause === undefined ? 500 : statusOf(cause);
}

/** Returns an error for which `statusOf` returns `status`. */
export const errorWithStatus = (status: number | null, message: string): Error => Object.assign(new Error(message), { status });

const seconds = (ms: number): string => (ms / 1_000).toFixed(1);

const describe = ({ fromMs, toMs, what }: FailedRequest): string =>
  `${new Date(fromMs).toISOString()}, after ${Math.round(toMs - fromMs)} ms: ${what}`;

/** Returns how many ms of a period are within a stall or its aftermath. */
export function coveredMsOf(stalls: readonly Period[], { fromMs, toMs }: Period): number {
  let [totalMs, reachedMs] = [0, fromMs];
  for (const stall of stalls.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, stall.toMs + AFTERMATH_MS);
    totalMs += Math.max(0, endMs - Math.max(reachedMs, stall.fromMs));
    reachedMs = Math.max(reachedMs, endMs);
  }
  return totalMs;
}

/** Requests only sample an outage, so failures that are close together count with the time between them. */
function outageMsOf(failures: readonly Period[]): number {
  let [totalMs, reachedMs] = [0, -Infinity];
  for (const { fromMs, toMs } of failures.toSorted((a, b) => a.fromMs - b.fromMs)) {
    totalMs += Math.max(0, toMs - (fromMs - reachedMs <= AFTERMATH_MS ? reachedMs : fromMs));
    reachedMs = Math.max(reachedMs, toMs);
  }
  return totalMs;
}

export type Monitor = Pick<StallMonitor, 'stallsIn' | 'reportedIn'>;

/** The failed requests of one test. */
export class RequestJudge {
  readonly counts = { repeats: 0, failovers: 0, claims: 0 };
  readonly #excused: FailedRequest[] = [];
  readonly #fromMs = Date.now();

  /** @param monitor without one, nothing is excused */
  constructor(readonly monitor: Monitor | null) {}

  /** @throws Error listing the failures that no stall of the machine explains */
  async judge(failures: readonly FailedRequest[]): Promise<void> {
    this.counts.claims++;
    const unexcused: string[] = [];
    for (const failure of failures) {
      const objection = await this.#objectionTo(failure);
      if (objection === null) this.#excused.push(failure);
      else unexcused.push(`${describe(failure)} [${objection}]`);
    }
    if (unexcused.length === 0) return;
    const heading = `no stall of the machine explains ${unexcused.length} of ${failures.length} failed requests:`;
    throw new Error([heading, ...unexcused.slice(0, FAILURES_SHOWN)].join('\n'));
  }

  /**
   * Returns a summary, or null if no request was repeated, and no availability was claimed.
   * @throws Inconclusive if too much was excused
   */
  conclude(): string | null {
    const { repeats, failovers, claims } = this.counts;
    if (repeats + failovers + claims === 0) return null;
    const period = { fromMs: this.#fromMs, toMs: Date.now() };
    const durationMs = period.toMs - period.fromMs;
    const stalledMs = coveredMsOf(this.monitor?.reportedIn(period).stalls ?? [], period);
    const excused = this.#excused;
    const excusedMs = outageMsOf(excused);
    const summary = [
      `failed requests: ${excused.length} excused by a stall (${seconds(excusedMs)} s), ${failovers} failovers of devices, ${repeats} repeats of patient requests; stalls cover ${seconds(stalledMs)} of ${seconds(durationMs)} s`,
      ...excused.slice(0, FAILURES_SHOWN).map(describe),
    ].join('\n');
    const isMostlyStalled = stalledMs > Math.max(STALLED_MAX.ms, STALLED_MAX.share * durationMs);
    if (excused.length > EXCUSED_MAX.count || excusedMs > EXCUSED_MAX.ms || (excused.length > 0 && isMostlyStalled))
      throw new Inconclusive(`inconclusive: the machine stalled too much to show availability. Run the file again.\n${summary}`);
    return summary;
  }

  /** Returns why a failure is not excused, or null. */
  async #objectionTo({ fromMs, toMs, status }: FailedRequest): Promise<string | null> {
    if (!isExcusable(status)) return `a ${status} is never excused`;
    if (this.monitor === null) return 'this kind of test excuses nothing';
    const period = { fromMs: fromMs - AFTERMATH_MS, toMs };
    const stalls = await this.monitor.stallsIn(period);
    const unexplainedMs = toMs - fromMs - coveredMsOf(stalls, { fromMs, toMs });
    if (stalls.length > 0 && unexplainedMs <= UNEXPLAINED_MAX_MS) return null;
    const own = this.monitor.reportedIn(period).ownSlowdowns.at(-1);
    if (own !== undefined) return `${own.cause} slowdown, but ${own.reason}`;
    return stalls.length === 0 ? 'no stall' : `${Math.round(unexplainedMs)} ms without a stall`;
  }
}

/** The judge of the running test. watch-requests.ts replaces it after each test. */
export const current = { judge: new RequestJudge(null) };

/** @throws Error listing the failures that no stall of the machine explains */
export const expectNoFailures = (failures: readonly FailedRequest[]): Promise<void> => current.judge.judge(failures);
