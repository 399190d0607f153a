/** Builds the error for a request whose attempts all failed. `details.attempts` lists the result from each node. */
import { TriptychError, type ErrorCode } from '@app/contracts';
import { type PendingWrite, UncertainWrite } from '@app/list-store';
import type { AttemptsFailed } from './attempt-run.js';

const SPECIFIC: ReadonlySet<ErrorCode> = new Set([
  'STORE_SESSION_AHEAD',
  'STORE_LINEARIZE_TIMEOUT',
  'STORE_TABLE_UNKNOWN',
  'STORE_REQUEST_FAILED',
  'TOO_MANY_REQUESTS',
]);

/**
 * Returns the error for a request that definitely had no effect. In order of precedence:
 * - a node's rejection of the request itself;
 * - STORE_FULL if too few replicas have room;
 * - one of the SPECIFIC errors from a coordinator;
 * - STORE_READ_TIMEOUT if the deadline passed;
 * - STORE_QUORUM_UNAVAILABLE, with the highest number of live replicas that any coordinator reported, or 0.
 * @param needed the number of replicas that the level requires
 */
export function plainFailure(failed: AttemptsFailed, needed: number): TriptychError {
  const errors = failed.attempts.flatMap(({ failure }) => failure?.error ?? []);
  const refusal = errors.find((error) => error.about === 'request');
  if (failed.why === 'refused' && refusal !== undefined) return refusal;
  const full = errors.find(({ reasonCode }) => reasonCode === 'disk-reserve');
  if (full !== undefined) return new TriptychError('STORE_FULL', full.message);
  // These errors come from a coordinator that reached its peers, so they are more informative than a connection error.
  const specific = errors.findLast(({ code }) => SPECIFIC.has(code));
  if (specific !== undefined) return specific;
  const attempts = attemptsText(failed);
  const cause = errors.at(-1);
  if (failed.why === 'deadline') {
    return new TriptychError('STORE_READ_TIMEOUT', 'no replica responded before the deadline', { attempts }, { cause });
  }
  const counted = errors.filter((error) => error.code === 'STORE_QUORUM_UNAVAILABLE').sort((a, b) => aliveIn(b) - aliveIn(a));
  const [best] = counted;
  const { behind: _, ...counts } = best?.details ?? {};
  const message = best?.message ?? 'no replica of the row could coordinate the request';
  return new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed, alive: 0, ...counts, attempts }, { cause });
}

/** Returns the error for a write that was sent and has an unknown outcome. Pass `pending` if the caller can retry the write. */
export function uncertainFailure(failed: AttemptsFailed, pending?: PendingWrite, seen?: Uint8Array): TriptychError {
  const isLate = failed.why === 'deadline';
  const code = isLate ? 'DEADLINE_EXCEEDED' : 'STORE_WRITE_UNCERTAIN';
  const message = isLate ? 'the deadline passed before the write was acknowledged' : 'no replica acknowledged the write';
  const details = { attempts: attemptsText(failed) };
  const options = { cause: failed.attempts.findLast(({ failure }) => failure !== undefined)?.failure?.error };
  return pending === undefined
    ? new TriptychError(code, message, details, options)
    : new UncertainWrite(code, message, details, pending, seen, options);
}

/** Formats each attempt like "b1 WIRE_UNREACHABLE", in order. */
const attemptsText = ({ attempts }: AttemptsFailed): string[] =>
  attempts.map(({ node, failure }) => `${node} ${failure?.error.code ?? 'pending'}`);

const aliveIn = ({ details }: TriptychError): number => (typeof details['alive'] === 'number' ? details['alive'] : 0);
