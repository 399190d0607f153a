/** Errors for the caller when no attempt succeeded. The code says whether a write may have taken effect, `attempts` what nodes answered. */
import { TriptychError, type ErrorCode } from '@app/contracts';
import { type PendingWrite, UncertainWrite } from '@app/list-store';
import type { AttemptsFailed } from './attempt-run.js';

const SPECIFIC: ReadonlySet<ErrorCode> = new Set(['STORE_SESSION_AHEAD', 'STORE_LINEARIZE_TIMEOUT', 'STORE_TABLE_UNKNOWN']);

/**
 * For a request that has had no effect and will have none. In this order: a node's refusal of the request; STORE_SESSION_AHEAD,
 * STORE_LINEARIZE_TIMEOUT or STORE_TABLE_UNKNOWN from a coordinator; STORE_READ_TIMEOUT at the deadline; STORE_QUORUM_UNAVAILABLE. The last has the highest
 * count of live replicas that a coordinator has reported, or 0.
 * @param needed replicas that the level needs
 */
export function plainFailure(failed: AttemptsFailed, needed: number): TriptychError {
  const errors = failed.attempts.flatMap(({ failure }) => failure?.error ?? []);
  const refusal = errors.find((error) => error.about === 'request');
  if (failed.why === 'refused' && refusal !== undefined) return refusal;
  // From a coordinator that reached the others, so it says more than that some could not be reached.
  const specific = errors.findLast(({ code }) => SPECIFIC.has(code));
  if (specific !== undefined) return specific;
  const attempts = attemptsText(failed);
  const cause = errors.at(-1);
  if (failed.why === 'deadline') {
    return new TriptychError('STORE_READ_TIMEOUT', 'the deadline passed without an answer', { attempts }, { cause });
  }
  const counted = errors.filter((error) => error.code === 'STORE_QUORUM_UNAVAILABLE').sort((a, b) => aliveIn(b) - aliveIn(a));
  const [best] = counted;
  const message = best?.message ?? 'no replica of the row could coordinate the request';
  return new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed, alive: 0, ...best?.details, attempts }, { cause });
}

/** For a write that was sent and whose outcome is unknown. @param pending what the caller needs to continue it; absent if it cannot */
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

/** "b1 WIRE_UNREACHABLE", in the order of the attempts. */
const attemptsText = ({ attempts }: AttemptsFailed): string[] =>
  attempts.map(({ node, failure }) => `${node} ${failure?.error.code ?? 'pending'}`);

const aliveIn = ({ details }: TriptychError): number => (typeof details['alive'] === 'number' ? details['alive'] : 0);
