import { knownReasonCode, type ReasonCode } from './reason-codes.js';

/**
 * What an error applies to:
 * - request: the request itself. Every node would reject it.
 * - quorum: the contacted node can reach too few replicas. Another node may reach more.
 * - copy: the contacted node's copy of the row is unusable.
 * - node: any other problem with the contacted node or the connection to it.
 */
export type ErrorScope = 'request' | 'quorum' | 'copy' | 'node';

/**
 * Every error that crosses a process boundary, with one stable code per cause. A test keeps this table in sync with
 * docs/reference/errors.md.
 *
 * - `applied`: whether a write may have taken effect.
 * - `breaker`: whether a circuit breaker counts the error against the dependency. It ignores caller mistakes, rejections before
 *   anything was sent, and failures of nodes other than the one called.
 * - `about`: the scope of the error, which determines whether trying another node can help.
 */
export const ERRORS = {
  REQUEST_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  LEVEL_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'request' },
  LEVEL_NEEDS_REGIONS: { applied: 'no', breaker: 'ignores', about: 'request' },
  LEVEL_NOT_ALLOWED: { applied: 'no', breaker: 'ignores', about: 'request' },
  SESSION_TOKEN_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  RETRY_TOKEN_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  CURSOR_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  AUTHENTICATION_REQUIRED: { applied: 'no', breaker: 'ignores', about: 'request' },
  ACCESS_DENIED: { applied: 'no', breaker: 'ignores', about: 'request' },
  BODY_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  MEDIA_TYPE_UNSUPPORTED: { applied: 'no', breaker: 'ignores', about: 'request' },
  METHOD_NOT_ALLOWED: { applied: 'no', breaker: 'ignores', about: 'request' },
  ROUTE_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'request' },
  ITEM_NOT_FOUND: { applied: 'no', breaker: 'ignores', about: 'request' },
  REQUEST_CONFLICT: { applied: 'no', breaker: 'ignores', about: 'request' },
  PRECONDITION_FAILED: { applied: 'no', breaker: 'ignores', about: 'request' },
  WRITE_EXPIRED: { applied: 'no', breaker: 'ignores', about: 'request' },
  NEIGHBOUR_NOT_FOUND: { applied: 'no', breaker: 'ignores', about: 'request' },
  LIST_FULL: { applied: 'no', breaker: 'ignores', about: 'request' },
  POSITION_EXHAUSTED: { applied: 'no', breaker: 'ignores', about: 'request' },
  STORE_VALUE_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  STORE_FULL: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  STORE_EPOCH_OLD: { applied: 'no', breaker: 'ignores', about: 'node' },
  STORE_TABLE_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'node' },
  STORE_NOT_REPLICA: { applied: 'no', breaker: 'ignores', about: 'node' },
  STORE_QUORUM_UNAVAILABLE: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  STORE_SESSION_AHEAD: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  STORE_LINEARIZE_TIMEOUT: { applied: 'no', breaker: 'ignores', about: 'node' },
  STORE_READ_TIMEOUT: { applied: 'no', breaker: 'counts', about: 'node' },
  STORE_WRITE_TIMEOUT: { applied: 'unknown', breaker: 'counts', about: 'quorum' },
  STORE_WRITE_UNCERTAIN: { applied: 'unknown', breaker: 'ignores', about: 'quorum' },
  STORE_ROW_DAMAGED: { applied: 'no', breaker: 'ignores', about: 'copy' },
  STORE_REQUEST_FAILED: { applied: 'no', breaker: 'ignores', about: 'copy' },
  STORE_RECORD_CORRUPT: { applied: 'no', breaker: 'counts', about: 'copy' },
  STORE_NOT_SYNCED: { applied: 'no', breaker: 'counts', about: 'node' },
  STORE_READ_ONLY: { applied: 'no', breaker: 'counts', about: 'node' },
  STORE_FAILED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  STORE_DRAINING: { applied: 'no', breaker: 'ignores', about: 'node' },
  WATCH_LIMIT: { applied: 'no', breaker: 'ignores', about: 'node' },
  MEMBERSHIP_REFUSED: { applied: 'no', breaker: 'ignores', about: 'request' },
  WIRE_UNREACHABLE: { applied: 'no', breaker: 'counts', about: 'node' },
  WIRE_CONNECTION_LOST: { applied: 'unknown', breaker: 'counts', about: 'node' },
  WIRE_DEADLINE: { applied: 'unknown', breaker: 'counts', about: 'node' },
  WIRE_FRAME_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  WIRE_ANSWER_TOO_LARGE: { applied: 'unknown', breaker: 'ignores', about: 'node' },
  WIRE_PROTOCOL: { applied: 'unknown', breaker: 'counts', about: 'node' },
  WIRE_HANDSHAKE_REFUSED: { applied: 'no', breaker: 'counts', about: 'node' },
  WIRE_OVERLOADED: { applied: 'no', breaker: 'ignores', about: 'node' },
  SERVICE_UNREACHABLE: { applied: 'no', breaker: 'counts', about: 'node' },
  SERVICE_REJECTED: { applied: 'no', breaker: 'counts', about: 'node' },
  SERVICE_FAILED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  SERVICE_REPLY_INVALID: { applied: 'unknown', breaker: 'counts', about: 'node' },
  GATEWAY_STARTING: { applied: 'no', breaker: 'ignores', about: 'node' },
  TOO_MANY_REQUESTS: { applied: 'no', breaker: 'ignores', about: 'node' },
  GATEWAY_OVERLOADED: { applied: 'no', breaker: 'ignores', about: 'node' },
  CIRCUIT_OPEN: { applied: 'no', breaker: 'ignores', about: 'node' },
  CIRCUIT_SATURATED: { applied: 'no', breaker: 'ignores', about: 'node' },
  CIRCUIT_TIMEOUT: { applied: 'unknown', breaker: 'counts', about: 'node' },
  DEADLINE_EXCEEDED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  INTERNAL: { applied: 'unknown', breaker: 'counts', about: 'node' },
} as const satisfies Record<string, { applied: 'no' | 'unknown'; breaker: 'counts' | 'ignores'; about: ErrorScope }>;

export type ErrorCode = keyof typeof ERRORS;
export type ErrorDetails = Readonly<Record<string, string | number | boolean | readonly string[] | null>>;

/** An error that callers are expected to handle. Any numbers in the message are also available in `details`. */
export class TriptychError extends Error {
  override readonly name = 'TriptychError';
  /**
   * Distinguishes the causes that share `code` (docs/reference/errors.md). It is sent over the wire protocol and the admin API, but not
   * to devices. It defaults to `details.reason` if that is a reason code, and otherwise to the reason code of a `cause` that has
   * the same `code`.
   */
  declare readonly reasonCode?: ReasonCode;

  /** Matches by name, because a gateway with custom endpoints can load two copies of this class. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (this !== TriptychError) return Function.prototype[Symbol.hasInstance].call(this, value);
    return value instanceof Error && value.name === 'TriptychError';
  }

  constructor(
    readonly code: ErrorCode,
    message: string,
    readonly details: ErrorDetails = {},
    options?: { cause?: unknown; reasonCode?: ReasonCode | undefined },
  ) {
    super(message, options);
    const cause = options?.cause as Partial<TriptychError> | null | undefined;
    const reasonCode =
      options?.reasonCode ?? knownReasonCode(details?.['reason']) ?? (cause?.code === code ? cause.reasonCode : undefined);
    if (reasonCode !== undefined) this.reasonCode = reasonCode;
  }

  get applied(): 'no' | 'unknown' {
    return ERRORS[this.code].applied;
  }

  get breaker(): 'counts' | 'ignores' {
    return ERRORS[this.code].breaker;
  }

  get about(): ErrorScope {
    return ERRORS[this.code].about;
  }
}

/** Indicates a bug in Triptych. In production it stops the node; a simulation prints its seed. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new InvariantViolation(message);
}
