/**
 * The outcome of a call through a circuit. Each call has exactly one, and only three outcomes reflect the dependency's health:
 *
 *     success     the dependency responded                   good, unless slow
 *     failure     the dependency failed                      bad
 *     timeout     the dependency did not respond in time     bad
 *     mistake     an invalid request, or a caller's bug      neutral
 *     cancelled   the caller unsubscribed before a response  neutral
 *     rejected    the circuit did not admit the call         neutral
 *
 * A mistake does not count as a success, because the request may have been rejected before it was sent. A "deadline exceeded"
 * error is a timeout if the call had the full `timeoutMs`, and otherwise counts as cancelled. The terms follow Hystrix's event
 * types.
 */
import { TriptychError, type ErrorCode } from '@app/contracts';
import { isTransient } from './operators/error-reading.js';

export type CallOutcome = 'success' | 'failure' | 'timeout' | 'mistake' | 'cancelled' | 'rejected';

/** The classification of a call's error. 'late' means that the caller's deadline passed. */
export type ErrorVerdict = 'success' | 'failure' | 'late' | 'mistake';

export type Evidence = 'good' | 'bad' | 'none';

/**
 * The default classifier, which follows the error table in libs/contracts. An unknown error is a failure. A 4xx `HttpException`
 * is a mistake. A programming error is also a mistake, because an open circuit would hide the bug behind CIRCUIT_OPEN and a
 * fallback.
 */
export function judgeByErrorTable(error: unknown): ErrorVerdict {
  return isTransient(error) ? 'failure' : 'mistake';
}

/** Errors that mean that the coordinator responded, but other replicas timed out. */
const OTHERS_LATE: ReadonlySet<ErrorCode> = new Set(['STORE_READ_TIMEOUT', 'STORE_WRITE_TIMEOUT']);
const TIME_OVER: ReadonlySet<ErrorCode> = new Set(['DEADLINE_EXCEEDED', 'WIRE_DEADLINE']);

/**
 * Classifies the errors of a dependency that calls other processes in turn. The error table alone is not enough, because callers
 * with short deadlines would then open the circuit of a healthy node.
 */
export function judgeCoordinator(error: unknown): ErrorVerdict {
  if (!(error instanceof TriptychError)) return judgeByErrorTable(error);
  if (OTHERS_LATE.has(error.code)) return 'mistake';
  return TIME_OVER.has(error.code) ? 'late' : judgeByErrorTable(error);
}

/**
 * A write's first step uses the read circuit, and a read-only node rejects it. That must not block the reads that the node can serve,
 * so each write pays one round trip to find out.
 */
export function judgeReader(error: unknown): ErrorVerdict {
  return error instanceof TriptychError && error.code === 'STORE_READ_ONLY' ? 'mistake' : judgeCoordinator(error);
}

/** @param slow whether the call took at least the policy's `slow.callMs` */
export function evidenceOf(outcome: CallOutcome, slow: boolean): Evidence {
  if (outcome === 'success') return slow ? 'bad' : 'good';
  return outcome === 'failure' || outcome === 'timeout' ? 'bad' : 'none';
}
