/** Call statistics for the admin port. They let an operator verify that cancelling a request stops all of its work. */
import { type CallContext, type ErrorCode, PATTERNS, type TriptychError } from '@app/contracts';
import { LatencyHistogram } from '@app/time';

/** Counters since startup. A call that has begun but has no outcome yet is in flight. */
export interface CallCounts {
  begun: number;
  answered: number;
  failed: number;
  /** Calls that reached their deadline. */
  expired: number;
  /** Calls that the caller cancelled or whose connection was lost. */
  cancelled: number;
  /** CANCEL frames that a server received, including those for calls that had just ended. */
  cancelsHeard: number;
}

/**
 * Whether a call only waits for a change. Such a call does not count as in flight: its link may go idle, a connection that is closing
 * does not wait for it, and its duration is not a latency.
 */
export const onlyWaits = (pattern: string): boolean => pattern === PATTERNS.wait;

export type CallEnd = 'answered' | 'failed' | 'expired' | 'cancelled';

/** A server's statistics for the finished calls of one pattern. */
export class PatternCalls implements Readonly<Record<CallEnd, number>> {
  answered = 0;
  failed = 0;
  expired = 0;
  cancelled = 0;
  /** Latency of successful calls, from reading the request to writing the response. */
  readonly latencies = new LatencyHistogram();
  /** Failed and expired calls by error code, with the most recent message. */
  readonly errors = new Map<ErrorCode, { readonly count: number; readonly message: string }>();

  constructor(private readonly isTimed = true) {}

  failedWith({ code, message }: TriptychError): void {
    this.errors.set(code, { count: (this.errors.get(code)?.count ?? 0) + 1, message });
  }

  ended(end: CallEnd, tookMs: number): void {
    this[end]++;
    if (end === 'answered' && this.isTimed) this.latencies.record(tookMs);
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
  /** Null if the call has no deadline. */
  readonly timeLeftMs: number | null;
}

export function inFlight(pattern: string, peer: string, { traceId, deadlineMs }: CallContext, nowMs: number): CallInFlight {
  return { pattern, peer, traceId, timeLeftMs: deadlineMs === Infinity ? null : Math.round(10 * (deadlineMs - nowMs)) / 10 };
}

/** All counters and the oldest calls in flight (at most CALLS_SHOWN), for operators. */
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
      if (!onlyWaits(call.pattern)) shown.push(call);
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
