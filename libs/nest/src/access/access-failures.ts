/**
 * Logs why callers get 401 or 403. The response gives only the reason. The log adds the expected and actual values, but never the
 * token. Any caller can trigger these lines, so repeats are summarized and values are truncated.
 */
import type { FastifyRequest } from 'fastify';
import { type LineLog, SummarizedLog } from '@app/logging';
import { type ErrorDetails, type ReasonCode, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';

export interface Evidence {
  /** The claim or header parameter of the token. */
  readonly claim: string;
  readonly expected: unknown;
  /** Undefined if the token lacks the claim. */
  readonly actual: unknown;
}

/** The evidence is stored here rather than in the error's details, because the caller sees the details. */
const evidenceOf = new WeakMap<Error, Evidence>();

const VALUE_MAX_LENGTH = 300;
/**
 * Rejections for a wrong audience or issuer are logged separately for each value. There are few distinct values,
 * because these claims are checked only after the signature.
 */
const LOGGED_PER_VALUE: readonly (ReasonCode | undefined)[] = ['wrong-audience', 'wrong-issuer'];

/** @param reason must not quote the token, so that the number of distinct reasons is bounded */
export function tokenRejected(
  reasonCode: ReasonCode,
  reason: string,
  evidence: Evidence | null,
  details: ErrorDetails = {},
): TriptychError {
  const error = new TriptychError('AUTHENTICATION_REQUIRED', reason, details, { reasonCode });
  if (evidence !== null) evidenceOf.set(error, evidence);
  return error;
}

export class AccessFailureLog {
  readonly #log: SummarizedLog;

  constructor(log: LineLog, clock: Clock) {
    this.#log = new SummarizedLog(log, clock);
  }

  /** Logs an authentication or access error. Ignores other errors, and requests without credentials. */
  record(error: unknown, request: FastifyRequest): void {
    if (!(error instanceof TriptychError) || !request.headers.authorization) return;
    if (error.code === 'AUTHENTICATION_REQUIRED') this.#recordToken(error, request);
    if (error.code === 'ACCESS_DENIED') this.#recordDenial(error, request);
  }

  /** Logs the pending counts. */
  flush(): void {
    this.#log.flush();
  }

  #recordToken(error: TriptychError, { id }: FastifyRequest): void {
    const reason = error.message;
    const evidence = evidenceOf.get(error);
    const values = evidence && { claim: evidence.claim, expected: evidence.expected, actual: truncated(evidence.actual) };
    const kind = LOGGED_PER_VALUE.includes(error.reasonCode) ? `${reason} ${JSON.stringify(values?.actual)}` : reason;
    this.#log.record(kind, { level: 'warn', message: 'token rejected', fields: { traceId: id, reason, ...values } });
  }

  #recordDenial({ message }: Error, { id, params, caller: { principal, roles } }: FastifyRequest): void {
    const { userId } = params as { readonly userId?: string };
    const users = userId !== undefined && { expected: truncated(userId), actual: principal.name };
    const profiles = principal.profiles && { profiles: truncated(principal.profiles) };
    const fields = {
      traceId: id,
      reason: message,
      ...users,
      ...profiles,
      ...(roles && { rolesClaim: roles.claim, roles: roles.values }),
    };
    this.#log.record(`denied ${principal.kind}`, { level: 'warn', message: 'access denied', fields });
  }
}

/** Returns a short value unchanged, a long value as truncated JSON, and a missing value as null. */
export function truncated(value: unknown = null): unknown {
  const text = JSON.stringify(value);
  return text.length <= VALUE_MAX_LENGTH ? value : `${text.slice(0, VALUE_MAX_LENGTH)}...`;
}
