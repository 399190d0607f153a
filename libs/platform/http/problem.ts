/**
 * Converts errors to problem+json responses. Clients rely on the error codes; the statuses are for proxies and people. An
 * internal error is logged with its cause, and the client receives only the trace id.
 *
 * Source: RFC 9457. `type` contains the code and `instance` the trace id. `code` and the error's details are extension members.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ErrorCode, type ErrorDetails, TriptychError } from '@app/contracts';

interface ProblemKind {
  readonly status: number;
  readonly title: string;
}

export const PROBLEMS: Readonly<Record<ErrorCode, ProblemKind>> = {
  REQUEST_INVALID: { status: 400, title: 'The request is not valid' },
  LEVEL_UNKNOWN: { status: 400, title: 'Unknown consistency level' },
  LEVEL_NOT_ALLOWED: { status: 400, title: 'This level is not available here' },
  SESSION_TOKEN_INVALID: { status: 400, title: 'The session token is not valid' },
  RETRY_TOKEN_INVALID: { status: 400, title: 'The retry token cannot be used for this request' },
  CURSOR_INVALID: { status: 400, title: 'The cursor does not belong to this list' },
  AUTHENTICATION_REQUIRED: { status: 401, title: 'Authentication required' },
  ACCESS_DENIED: { status: 403, title: 'Access denied' },
  BODY_TOO_LARGE: { status: 413, title: 'The body is too large' },
  MEDIA_TYPE_UNSUPPORTED: { status: 415, title: 'The media type of the body is not supported' },
  METHOD_NOT_ALLOWED: { status: 405, title: 'Method not allowed' },
  ROUTE_UNKNOWN: { status: 404, title: 'No such resource' },
  ITEM_NOT_FOUND: { status: 404, title: 'Not found' },
  REQUEST_CONFLICT: { status: 409, title: 'The request conflicts with the current state' },
  PRECONDITION_FAILED: { status: 412, title: 'The condition of the request is false' },
  WRITE_EXPIRED: { status: 412, title: 'The write has expired' },
  NEIGHBOUR_NOT_FOUND: { status: 409, title: 'The neighboring item is not in the list' },
  LIST_FULL: { status: 409, title: 'The list is full' },
  POSITION_EXHAUSTED: { status: 409, title: 'No position is left between these two items' },
  STORE_VALUE_TOO_LARGE: { status: 413, title: 'The value is too large' },
  STORE_FULL: { status: 503, title: 'The store has no room for more data' },
  STORE_EPOCH_OLD: { status: 503, title: 'The ring is changing' },
  STORE_TABLE_UNKNOWN: { status: 503, title: 'The store is being upgraded' },
  STORE_NOT_REPLICA: { status: 503, title: 'The ring is changing' },
  STORE_QUORUM_UNAVAILABLE: { status: 503, title: 'Too few replicas are alive' },
  STORE_SESSION_AHEAD: { status: 503, title: 'The replicas that responded are behind the session' },
  STORE_LINEARIZE_TIMEOUT: { status: 504, title: 'The replicas did not agree in time' },
  STORE_READ_TIMEOUT: { status: 504, title: 'Too few replicas responded in time' },
  STORE_WRITE_TIMEOUT: { status: 504, title: 'Too few replicas acknowledged in time' },
  STORE_WRITE_UNCERTAIN: { status: 503, title: 'The outcome of the write is unknown' },
  STORE_ROW_DAMAGED: { status: 503, title: 'The row is being repaired' },
  STORE_REQUEST_FAILED: { status: 503, title: 'The store cannot process this request' },
  STORE_RECORD_CORRUPT: { status: 503, title: 'A record is damaged' },
  STORE_NOT_SYNCED: { status: 503, title: 'The replica is being synced' },
  STORE_READ_ONLY: { status: 503, title: 'The node is read-only' },
  STORE_FAILED: { status: 503, title: 'The store failed' },
  STORE_DRAINING: { status: 503, title: 'Draining' },
  WATCH_LIMIT: { status: 503, title: 'Too many subscribers' },
  INDEX_NOT_READY: { status: 503, title: 'The index of the list is not ready' },
  MEMBERSHIP_REFUSED: { status: 409, title: 'Membership change rejected' },
  WIRE_UNREACHABLE: { status: 503, title: 'The store is not reachable' },
  WIRE_CONNECTION_LOST: { status: 503, title: 'The connection to the store was lost' },
  WIRE_DEADLINE: { status: 504, title: 'The store did not respond in time' },
  WIRE_FRAME_TOO_LARGE: { status: 413, title: 'The message is too large' },
  WIRE_ANSWER_TOO_LARGE: { status: 500, title: 'The response is too large' },
  WIRE_PROTOCOL: { status: 503, title: 'The store violated the protocol' },
  WIRE_HANDSHAKE_REFUSED: { status: 503, title: 'The store rejected the connection' },
  WIRE_OVERLOADED: { status: 503, title: 'The store is overloaded' },
  SERVICE_UNREACHABLE: { status: 503, title: 'A service is not reachable' },
  SERVICE_REJECTED: { status: 503, title: 'A service rejected the call from the gateway' },
  SERVICE_FAILED: { status: 503, title: 'A service failed' },
  SERVICE_REPLY_INVALID: { status: 503, title: 'A service sent an invalid response' },
  GATEWAY_STARTING: { status: 503, title: 'Starting' },
  TOO_MANY_REQUESTS: { status: 429, title: 'Too many requests' },
  GATEWAY_OVERLOADED: { status: 503, title: 'The gateway is overloaded' },
  CIRCUIT_OPEN: { status: 503, title: 'A dependency is failing' },
  CIRCUIT_SATURATED: { status: 503, title: 'A dependency is saturated' },
  CIRCUIT_TIMEOUT: { status: 504, title: 'A dependency did not respond in time' },
  DEADLINE_EXCEEDED: { status: 504, title: 'The deadline has passed' },
  INTERNAL: { status: 500, title: 'Internal error' },
};

/** Error codes for requests that the framework rejects, by status. Any other 4xx becomes REQUEST_INVALID. */
const FRAMEWORK_CODES: Readonly<Record<number, ErrorCode>> = {
  401: 'AUTHENTICATION_REQUIRED',
  404: 'ROUTE_UNKNOWN',
  405: 'METHOD_NOT_ALLOWED',
  413: 'BODY_TOO_LARGE',
  415: 'MEDIA_TYPE_UNSUPPORTED',
  503: 'STORE_DRAINING',
};

export interface Problem extends ErrorDetailsObject {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly instance: string;
  readonly code: ErrorCode;
}
type ErrorDetailsObject = { readonly [name: string]: ErrorDetails[string] };

export const PROBLEM_JSON = 'application/problem+json';

/** @param status the status that the framework chose for an invalid request or during shutdown, if any */
export function refusalOf(thrown: unknown, status = fastifyStatusOf(thrown)): { error: TriptychError; status: number } {
  if (thrown instanceof TriptychError) return { error: thrown, status: status ?? PROBLEMS[thrown.code].status };
  if (status === undefined) {
    return { error: new TriptychError('INTERNAL', 'internal error', {}, { cause: thrown }), status: 500 };
  }
  const code = FRAMEWORK_CODES[status] ?? 'REQUEST_INVALID';
  return { error: new TriptychError(code, (thrown as Error).message, {}, { cause: thrown }), status };
}

export function problemOf({ code, message, details }: TriptychError, status: number, traceId: string): Problem {
  const { title } = PROBLEMS[code];
  const members = { type: `urn:triptych:error:${code}`, title, status, instance: traceId, code };
  // The standard members come last, so that details cannot override them.
  return code === 'INTERNAL' ? { detail: `see the log for ${traceId}`, ...members } : { ...details, detail: message, ...members };
}

function fastifyStatusOf(thrown: unknown): number | undefined {
  if (!(thrown instanceof Error)) return undefined;
  const { statusCode, code } = thrown as { statusCode?: unknown; code?: unknown };
  const fromFastify = typeof code === 'string' && code.startsWith('FST_ERR_');
  return fromFastify && typeof statusCode === 'number' && statusCode < 500 ? statusCode : undefined;
}

export interface ErrorLog {
  error(fields: { readonly traceId: string; readonly err: unknown }, message: string): void;
  /** Called for every problem that is sent, except INTERNAL. */
  rejected?(error: TriptychError, status: number, request: FastifyRequest): void;
}

interface RefuseOptions {
  /** See `refusalOf`. */
  readonly status?: number | undefined;
  /** Whether the problem includes the error's reason code. */
  readonly hasReasonCode?: boolean;
  /** An application's own fields. Of the standard members, they replace only a 4xx `code`. An internal error hides them. */
  readonly members?: Readonly<Record<string, unknown>> | undefined;
}

/** Sends the error as a problem, unless a reply was already sent or the client has disconnected. */
export function refuse(
  thrown: unknown,
  request: FastifyRequest,
  reply: FastifyReply,
  log: ErrorLog,
  { status, hasReasonCode = false, members }: RefuseOptions = {},
): void {
  if (reply.sent || request.raw.socket.destroyed) return;
  const refusal = refusalOf(thrown, status);
  if (refusal.error.code === 'INTERNAL') log.error({ traceId: request.id, err: thrown }, 'a request failed unexpectedly');
  else log.rejected?.(refusal.error, refusal.status, request);
  const standard = problemOf(refusal.error, refusal.status, request.id);
  const problem = members === undefined || standard.code === 'INTERNAL' ? standard : withMembers(standard, members);
  // Send bytes, because Fastify would add a charset parameter to a string, and JSON does not define one.
  const body = Buffer.from(JSON.stringify(hasReasonCode ? { ...problem, reasonCode: refusal.error.reasonCode } : problem));
  void reply.code(refusal.status).header('content-type', PROBLEM_JSON).send(body);
}

/** The standard members stay first, because the device client takes the first `code` in the text, even a nested one. */
function withMembers(standard: Problem, members: Readonly<Record<string, unknown>>): object {
  const { code } = members;
  // The code of a server error tells a device whether its write may have been applied, so it is never replaced.
  const own = typeof code !== 'string' ? {} : standard.status < 500 ? { code } : { errorCode: code };
  return Object.assign({ ...standard }, members, standard, own);
}

export interface SchemaIssue {
  readonly message: string;
  readonly path?: ReadonlyArray<PropertyKey | { readonly key: PropertyKey }> | undefined;
}

const ISSUES_SHOWN = 5;

/** Returns the error for input that does not match its schema, with the path of each issue. */
export function requestInvalid(issues: readonly SchemaIssue[]): TriptychError {
  const shown = issues.slice(0, ISSUES_SHOWN).map(({ path = [], message }) => {
    const where = path.map((step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return (where === '' ? message : `${where}: ${message}`).slice(0, 256);
  });
  return new TriptychError('REQUEST_INVALID', shown.join('; '), { issues: shown });
}
