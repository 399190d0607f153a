/** Counts of calls by outcome, and the calls in flight, for the admin port: they show that a caller who leaves stops all work. */
import type { CallContext, ErrorCode, TriptychError } from '@app/contracts';
import { LatencyHistogram } from '@app/time';

/** Since the process started. Calls begun that are in none of the other counts are in flight. */
export interface CallCounts {
  begun: number;
  answered: number;
  failed: number;
  /** The deadline passed first. */
  expired: number;
  /** The caller left, or the connection was lost, first. */
  cancelled: number;
  /** CANCEL frames received by a server, also for calls that had just ended. */
  cancelsHeard: number;
}

export type CallEnd = 'answered' | 'failed' | 'expired' | 'cancelled';

/** The calls of one pattern that a server has ended. */
export class PatternCalls implements Readonly<Record<CallEnd, number>> {
  answered = 0;
  failed = 0;
  expired = 0;
  cancelled = 0;
  /** Of answered calls, from reading the request to writing the answer. */
  readonly latencies = new LatencyHistogram();
  /** Failed and expired calls by error code, with the message of the latest. */
  readonly errors = new Map<ErrorCode, { readonly count: number; readonly message: string }>();

  failedWith({ code, message }: TriptychError): void {
    this.errors.set(code, { count: (this.errors.get(code)?.count ?? 0) + 1, message });
  }

  ended(end: CallEnd, tookMs: number): void {
    this[end]++;
    if (end === 'answered') this.latencies.record(tookMs);
  }
}

export const zeroCounts = (): CallCounts => ({ begun: 0, answered: 0, failed: 0, expired: 0, cancelled: 0, cancelsHeard: 0 });

function sumOfCalls(all: readonly CallCounts[]): CallCounts {
  const sum = zeroCounts();
  for (const counts of all) for (const key of Object.keys(sum) as (keyof CallCounts)[]) sum[key] += counts[key];
  return sum;
}

export interface CallInFlight {
  readonly pattern: string;
  readonly peer: string;
  readonly traceId: string;
  /** ms; null without a deadline. */
  readonly timeLeftMs: number | null;
}

export function inFlight(pattern: string, peer: string, { traceId, deadlineMs }: CallContext, nowMs: number): CallInFlight {
  return { pattern, peer, traceId, timeLeftMs: deadlineMs === Infinity ? null : Math.round(10 * (deadlineMs - nowMs)) / 10 };
}

/** For administrators: all counts, and the calls in flight the longest, at most CALLS_SHOWN. */
export interface CallAccount {
  readonly counts: CallCounts;
  readonly oldest: readonly CallInFlight[];
}

export const CALLS_SHOWN = 50;

export function oldestOf(ends: Iterable<{ inFlight(): Iterable<CallInFlight> }>): CallInFlight[] {
  const shown: CallInFlight[] = [];
  for (const end of ends) {
    for (const call of end.inFlight()) {
      if (shown.length === CALLS_SHOWN) return shown;
      shown.push(call);
    }
  }
  return shown;
}

export function sumOfAccounts(accounts: readonly CallAccount[]): CallAccount {
  return {
    counts: sumOfCalls(accounts.map(({ counts }) => counts)),
    oldest: accounts.flatMap(({ oldest }) => oldest).slice(0, CALLS_SHOWN),
  };
}
