/**
 * Reads the headers that apply to every call of a request: principal, deadline, consistency levels, session and trace id. They are passed
 * on as an argument, because ambient context gets lost in Observables and timers.
 */
import type { FastifyRequest } from 'fastify';
import type { CallContext, Priority, RowKey } from '@app/contracts';
import type { SessionToken } from '@app/list-store';
import type { ConsistencyOptions } from '@app/services';
import type { Settings } from '@app/settings';
import type { GatewayPorts } from '../gateway-ports.js';
import { isPrefetch } from './admission.js';
import { levelsOf, type RequestedLevels } from './consistency-header.js';
import { sessionOf } from './session-token-header.js';

declare module 'fastify' {
  interface FastifyRequest {
    /** The trace and the span of the request; absent if it is not recorded. */
    trace: Required<Pick<CallContext, 'traceId' | 'span'>> | undefined;
  }
}

export interface Call {
  readonly context: CallContext;
  /** As the device asked; empty if it did not. */
  readonly levels: RequestedLevels;
  /** The session as of this request. */
  readonly session: SessionToken;
  /** As of this request, which keeps them to its end. */
  readonly settings: Settings;
}

/** The levels for a call about this row: those of the request, or else of the settings. Without any, the table's own apply. */
export function levelsFor(
  { table }: RowKey,
  { levels, settings, context }: Pick<Call, 'levels' | 'settings' | 'context'>,
): RequestedLevels {
  if (levels.level !== undefined) return levels;
  const ofTables: Readonly<Record<string, RequestedLevels>> =
    context.priority === 'write' ? settings.writeLevels : settings.readLevels;
  return ofTables[table] ?? levels;
}

/** The consistency options for a call about this row. */
export function consistencyFor(row: RowKey, call: Call, session = call.session): ConsistencyOptions {
  const { level, fallback } = levelsFor(row, call);
  return { level, fallback, seen: session.seenOf(row) };
}

/** @param timeoutMs of the route, counted from the request's arrival   @throws LEVEL_UNKNOWN, LEVEL_NEEDS_REGIONS, SESSION_TOKEN_INVALID */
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
