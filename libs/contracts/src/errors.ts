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
 * Every error that crosses a process boundary, with one stable code per cause. `npm run docs` writes this table and its
 * comments into docs/reference/errors.md.
 *
 * - `applied`: whether a write may have taken effect.
 * - `breaker`: whether a circuit breaker counts the error against the dependency. It ignores caller mistakes, rejections before
 *   anything was sent, and failures of nodes other than the one called.
 * - `about`: the scope of the error, which determines whether trying another node can help.
 */
export const ERRORS = {
  /** An id, parameter or body violates the schema at `/docs`. Action: Correct the request. */
  REQUEST_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** `Consistency` names an unknown level or several fallbacks. Action: Use a level from `known`. */
  LEVEL_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * `any` works only for writes to sloppy tables. `linearizable` works only for a first page that [takes one
   * read](docs/reference/http.md#cost-of-a-page), and not on Cassandra. Action: Use another level.
   */
  LEVEL_NOT_ALLOWED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The session token was modified, or belongs to another cluster or client. Action: Send it unmodified, or omit it to start a
   * new session.
   */
  SESSION_TOKEN_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The retry token was modified, belongs to another request, would bring back a removed item, has expired (Cassandra only),
   * was issued by the other engine during a migration, or is that of a conditional write that did not take effect. Action: Send it
   * unmodified with the original request, or read the list to check the outcome.
   */
  RETRY_TOKEN_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The cursor was modified, or belongs to another list, user, `sort`, `order` or engine. Action: Start again from the first
   * page.
   */
  CURSOR_INVALID: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The access token is missing or invalid. The message says why. Action: Send a valid access token. */
  AUTHENTICATION_REQUIRED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The access token belongs to another user, an access policy denies the request, or a web page from another origin tried to
   * [delete data](docs/reference/http.md#destructive-routes). On admin ports, the host or origin is not allowed, or fault
   * injection is off. Action: Obtain permission. Do not retry.
   */
  ACCESS_DENIED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The body exceeds 8 KiB, or 224 KiB for a [batch](docs/use/lists.md#batches). Action: Send a smaller body. */
  BODY_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The body is compressed, or is not UTF-8 JSON. Action: Send uncompressed `application/json`. */
  MEDIA_TYPE_UNSUPPORTED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The route does not support the method. Action: See the `Allow` header. */
  METHOD_NOT_ALLOWED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The path does not exist. Action: Correct the URL. */
  ROUTE_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The item does not exist. Action: Add the item, or reload. */
  ITEM_NOT_FOUND: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * A custom service or controller reported a conflict (status 409, or 412 from a service), or a change was made before its list
   * was erased (`erasedAt`). Action: Reload, and send a new request.
   */
  REQUEST_CONFLICT: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The [condition](docs/use/lists.md#conditional-writes) in `If-Match`, `If-None-Match` or `expected` is false. Action: Reload, and send a
   * new request.
   */
  PRECONDITION_FAILED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The time in [`Write-Expires`](docs/use/api.md#abandoned-writes) has passed. Action: Compute a new expiry from `gatewayTime`,
   * and retry immediately.
   */
  WRITE_EXPIRED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The `before` or `after` item is not in the list. Action: Reload, and choose another position. */
  NEIGHBOUR_NOT_FOUND: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The list has 10,000 items, or the application has reached its [storage
   * limit](docs/operate/applications.md#see-and-limit-usage). Action: Remove an item.
   */
  LIST_FULL: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** Repeated moves have left no room between two items. Action: Move one of them, then retry. */
  POSITION_EXHAUSTED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** An item's value exceeds 8 KiB. Action: Send a smaller value. */
  STORE_VALUE_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * Too many replicas are at their [disk reserve](docs/operate/recovery.md#a-disk-is-full). Reads and removals work. Action:
   * Retry once an operator has made room.
   */
  STORE_FULL: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  /**
   * Two nodes have different membership epochs. This error is internal. Action: None. The outdated node catches up and retries.
   */
  STORE_EPOCH_OLD: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** The node runs an older release that lacks the table. Action: Try another replica until the upgrade is complete. */
  STORE_TABLE_UNKNOWN: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** The caller's view of the ring is outdated. Action: Refresh the ring, and try another replica. */
  STORE_NOT_REPLICA: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** Too few replicas are up (`needed`, `alive`). Nothing was sent. Action: Retry later, or use a lower level. */
  STORE_QUORUM_UNAVAILABLE: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  /**
   * The reachable replicas are behind the session (`needed`, `alive`). Action: Retry later, or omit `Session-Token` to accept
   * older data.
   */
  STORE_SESSION_AHEAD: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  /**
   * Continuous writes kept the replicas from agreeing in time, or kept a conditional write waiting. Action: Allow more time, or use
   * `quorum` for a read.
   */
  STORE_LINEARIZE_TIMEOUT: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** Too few replicas responded in time. Action: Retry. */
  STORE_READ_TIMEOUT: { applied: 'no', breaker: 'counts', about: 'node' },
  /** Too few replicas acknowledged the write in time. Action: Retry with `Retry-Token`. */
  STORE_WRITE_TIMEOUT: { applied: 'unknown', breaker: 'counts', about: 'quorum' },
  /** The write was sent, but too many replicas failed. Action: Retry with `Retry-Token`. */
  STORE_WRITE_UNCERTAIN: { applied: 'unknown', breaker: 'ignores', about: 'quorum' },
  /** This replica's copy is damaged and is being rebuilt. Action: Try another replica. */
  STORE_ROW_DAMAGED: { applied: 'no', breaker: 'ignores', about: 'copy' },
  /**
   * A store node cannot process this request or [its row](docs/operate/recovery.md#a-row-is-quarantined). Other requests are
   * served. Action: Retry later, and tell the operator.
   */
  STORE_REQUEST_FAILED: { applied: 'no', breaker: 'ignores', about: 'copy' },
  /** A record failed its checksum. It will be repaired, not served. Action: Try another replica. */
  STORE_RECORD_CORRUPT: { applied: 'no', breaker: 'counts', about: 'copy' },
  /**
   * The replica may lack acknowledged writes, because its disk is new, lost, outdated or not yet verified, or the cluster is
   * being restored. Action: Try another replica.
   */
  STORE_NOT_SYNCED: { applied: 'no', breaker: 'counts', about: 'node' },
  /**
   * The disk is full, failing or far behind. The node rejects writes, reads that need repair, and `session` reads of lists that
   * have changed on other replicas. A node's read circuit ignores it. Action: Try another replica.
   */
  STORE_READ_ONLY: { applied: 'no', breaker: 'counts', about: 'node' },
  /** The node's disk is full or has failed. Action: Retry with `Retry-Token`. */
  STORE_FAILED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The process is shutting down or, on `/health/region`, the region is drained. Action: Try another process immediately. */
  STORE_DRAINING: { applied: 'no', breaker: 'ignores', about: 'node' },
  /**
   * The list, node or gateway has too many subscribers, or a node of 0.4.0 cannot send a list of over 8 MiB. Action: Try another gateway, or poll.
   */
  WATCH_LIMIT: { applied: 'no', breaker: 'ignores', about: 'node' },
  /**
   * The index of the list is still being built, or an operator has not created it (Cassandra only). Action: Retry later, or do
   * what the message says.
   */
  INDEX_NOT_READY: { applied: 'no', breaker: 'ignores', about: 'quorum' },
  /**
   * The membership change is not possible; see its [reason code](docs/reference/errors.md#reason-codes). Action: Wait for the
   * running change, or request a different one.
   */
  MEMBERSHIP_REFUSED: { applied: 'no', breaker: 'ignores', about: 'request' },
  /** The node is unreachable. Action: Try another replica. */
  WIRE_UNREACHABLE: { applied: 'no', breaker: 'counts', about: 'node' },
  /** The connection broke after the request was sent. Action: Retry with `Retry-Token`. */
  WIRE_CONNECTION_LOST: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The node did not respond before the deadline. Action: Retry with `Retry-Token`. */
  WIRE_DEADLINE: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The request exceeds the maximum frame size. Action: Send a smaller request. */
  WIRE_FRAME_TOO_LARGE: { applied: 'no', breaker: 'ignores', about: 'request' },
  /**
   * The request ran, but its response exceeds the maximum frame size. Action: Request a smaller page. After a write, read the
   * result.
   */
  WIRE_ANSWER_TOO_LARGE: { applied: 'unknown', breaker: 'ignores', about: 'node' },
  /** The peer violated the protocol, so the connection was closed. Action: Retry with `Retry-Token`, and check both versions. */
  WIRE_PROTOCOL: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The peer's cluster id, version, schema, restore point or certificate does not match. Action: Correct the configuration. */
  WIRE_HANDSHAKE_REFUSED: { applied: 'no', breaker: 'counts', about: 'node' },
  /** The connection has too many calls in flight. Action: Back off. */
  WIRE_OVERLOADED: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** The gateway could not connect to the service. Action: Retry later. */
  SERVICE_UNREACHABLE: { applied: 'no', breaker: 'counts', about: 'node' },
  /**
   * The service rejected the gateway's credentials or is too busy (`serviceStatus` 401, 403, 408 or 429). Action: Retry later.
   */
  SERVICE_REJECTED: { applied: 'no', breaker: 'counts', about: 'node' },
  /**
   * The service reported a failure, or the connection broke after the request was sent. Action: Retry a read. After a write,
   * read the result.
   */
  SERVICE_FAILED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The response is not JSON, is too large, or violates the declared schema. Action: Correct the service or its declaration. */
  SERVICE_REPLY_INVALID: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /**
   * The gateway is warming up (`/health/ready` only), has not loaded the key that verifies the access token, or is waiting for
   * the cluster to be restored. Action: Use another gateway for a few seconds.
   */
  GATEWAY_STARTING: { applied: 'no', breaker: 'ignores', about: 'node' },
  /**
   * The user or address exceeded a rate limit or stream limit, or too many calls of the list or application are waiting in the
   * store. Action: Wait for `Retry-After` seconds.
   */
  TOO_MANY_REQUESTS: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** The gateway is shedding load (`priority`, `why`). Action: Wait for `Retry-After` seconds. */
  GATEWAY_OVERLOADED: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** A dependency has been failing, so it was not called. Action: Continue without it, or wait for `retryAfterMs`. */
  CIRCUIT_OPEN: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** A dependency is at its concurrency limit. Action: Continue without it, or retry later. */
  CIRCUIT_SATURATED: { applied: 'no', breaker: 'ignores', about: 'node' },
  /** A call exceeded its circuit's timeout. Action: Retry with `Retry-Token`. */
  CIRCUIT_TIMEOUT: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** The request's deadline passed. Action: Retry with `Retry-Token`, or allow more time. */
  DEADLINE_EXCEEDED: { applied: 'unknown', breaker: 'counts', about: 'node' },
  /** A bug. The cause is logged with the trace id. Action: Retry with `Retry-Token`, and report the trace id. */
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
