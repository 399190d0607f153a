/**
 * Extracts the context that applies to every call of a request: principal, deadline, consistency levels, session and trace id.
 * The context is passed as an argument, because ambient context gets lost across Observables and timers.
 */
import type { FastifyRequest } from 'fastify';
import type { CallContext, Priority, RowKey } from '@app/contracts';
import type { SessionToken } from '@app/list-store';
import type { ConsistencyOptions } from '@app/services';
import type { Settings } from '@app/settings';
import type { GatewayPorts } from '../gateway-ports.js';
import { RequestContext } from '../request/request-context.js';
import { RequestScope } from '../request/request-scope.js';
import { isPrefetch } from './admission.js';
import { levelsOf, type RequestedLevels } from './consistency-header.js';
import { sessionOf } from './session-token-header.js';

declare module 'fastify' {
  interface FastifyRequest {
    /** Undefined if the request is not traced. */
    trace: Required<Pick<CallContext, 'traceId' | 'span'>> | undefined;
  }
}

export interface Call {
  readonly context: CallContext;
  /** The levels that the client requested, if any. */
  readonly levels: RequestedLevels;
  /** The session as of this request. */
  readonly session: SessionToken;
  /** A snapshot of the settings, which applies for the whole request. */
  readonly settings: Settings;
}

export const contextOf = (call: Call, nowMs: number): RequestContext =>
  new RequestContext(call.context, new RequestScope(call), nowMs);

/**
 * Returns the levels for a call on this row. The request takes precedence over the settings, and the settings over the table's
 * default.
 */
export function levelsFor(
  { table }: RowKey,
  { levels, settings, context }: Pick<Call, 'levels' | 'settings' | 'context'>,
): RequestedLevels {
  if (levels.level !== undefined) return levels;
  const ofTables: Readonly<Record<string, RequestedLevels>> =
    context.priority === 'write' ? settings.writeLevels : settings.readLevels;
  return ofTables[table] ?? levels;
}

/** Returns the consistency options for a call on this row. */
export function consistencyFor(row: RowKey, call: Call, session = call.session): ConsistencyOptions {
  const { level, fallback } = levelsFor(row, call);
  return { level, fallback, seen: session.seenOf(row) };
}

/**
 * @param timeoutMs the route's timeout, counted from the request's arrival
 * @throws LEVEL_UNKNOWN, LEVEL_NEEDS_REGIONS, SESSION_TOKEN_INVALID
 */
export function callOf(
  request: FastifyRequest,
  priority: Priority,
  { settings: { current: settings }, secrets, sessionMemory }: GatewayPorts,
  timeoutMs = settings.requestTimeoutMs,
): Call {
  const { principal } = request.caller;
  const context: CallContext = {
    deadlineMs: request.arrivedMs + timeoutMs,
    traceId: request.id,
    priority: priority === 'read' && isPrefetch(request) ? 'prefetch' : priority,
    principal,
  };
  return {
    settings,
    levels: levelsOf(request.headers['consistency']),
    session: sessionOf(request, secrets, sessionMemory),
    context: request.trace === undefined ? context : { ...context, ...request.trace },
  };
}
