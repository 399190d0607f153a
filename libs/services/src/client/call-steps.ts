/** The steps of a protected call. Each wraps the next step, and client-method.ts puts them in order. */
import { catchError, defer, EMPTY, finalize, identity, map, type Observable, of, tap } from 'rxjs';
import type { z } from 'zod';
import { deferMap, isHttpClientError, isUnavailable, LastAnswers, RequestCache, type Served, withDeadline } from '@app/circuit';
import { type CallContext, type RowKey, type Tracing, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import type { ConsistencyOptions, ReplyMetadata } from '../service.js';
import { unscoped } from './call-contexts.js';
import type { CallScope, ScopedContext } from './call-scope.js';
import type { ClientEnvironment } from './client-environment.js';

export type Step = (request: any, context: ScopedContext) => Observable<any>;

/** Enough for a few lookups for each of several hundred films. Larger pages should use batch methods. */
const SHARED_READS = { entriesMax: 4_000, valuesMax: 1 };
const LAST_REPLIES = { entriesMax: 5_000, bytesMax: 32 * 2 ** 20, ageMaxMs: 3_600_000 };

const sharedReadsOf = (scope: CallScope): RequestCache<string> =>
  scope.valueFor(SHARED_READS, () => new RequestCache(SHARED_READS));

/** Returns equal strings for equal requests. JSON alone would make all maps and sets equal, and fails on a bigint. */
export function keyOf(request: unknown): string {
  // A replacer makes JSON.stringify several times slower.
  return JSON.stringify([request], needsReplacer(request) ? replacer : undefined);
}

function needsReplacer(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint';
  if (value instanceof Map || value instanceof Set) return true;
  for (const member of Array.isArray(value) ? value : Object.values(value))
    if (typeof member !== 'string' && needsReplacer(member)) return true;
  return false;
}

function replacer(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}n`;
  return value instanceof Map || value instanceof Set ? [...value] : value;
}

/** Two tokens of one user can name different profiles, and must then not share replies. */
export const callerOf = ({ principal: { kind, name, profiles } }: CallContext): string =>
  profiles === undefined ? `${kind}/${name}` : `${kind}/${name}/${profiles.join()}`;

/** Returns the parsed value. The error names the first invalid field. */
export function parsed(
  schema: z.ZodType,
  value: unknown,
  code: 'REQUEST_INVALID' | 'SERVICE_REPLY_INVALID',
  what: string,
): unknown {
  const { success, data, error } = schema.safeParse(value);
  if (success) return data;
  const { path, message } = error.issues[0]!;
  throw new TriptychError(code, `${what} is invalid: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`);
}

/**
 * Adds the scope's consistency level, session and retry token to a request on `row`, and records the outcome in the scope. The
 * request's own options take precedence.
 */
export function inSession(
  method: MethodDeclaration,
  row: () => RowKey,
  scope: CallScope,
  request: ConsistencyOptions,
  send: (request: object) => Observable<ReplyMetadata>,
): Observable<ReplyMetadata> {
  const { kind, item, itemsOf } = method;
  const action = kind === 'write' ? 'write' : 'read';
  let key: RowKey | undefined;
  return deferMap(
    () => {
      key = row();
      const { level, fallback, seen } = scope.consistencyOf(action, key);
      const sent: Record<string, unknown> = Object.assign({}, request as object as Record<string, unknown>);
      if (request.level === undefined) {
        sent['level'] = level;
        sent['fallback'] ??= fallback;
      }
      sent['seen'] ??= seen;
      if (item !== undefined) sent['pending'] ??= scope.pendingOf(key, item(request));
      if (itemsOf === undefined || scope.resumeBatch === undefined || sent['pending']) return send(sent);
      return scope.resumeBatch({ ...key, ...itemsOf(request) }, (pending) => send({ ...sent, pending }));
    },
    (reply) => {
      scope.recordReply(action, key!, reply, item?.(request));
      return reply;
    },
    (error) => {
      if (action === 'write' && key !== undefined) scope.recordFailure(key, error);
      return error;
    },
  );
}

const readKeyOf = (name: string, request: unknown, context: CallContext): string =>
  `${name} ${callerOf(context)} ${keyOf(request)}`;

/** Returns the call that `sharing` has started for this read, if any. Subscribe at once, because a write discards the call. */
export function sharedRead(name: string, request: unknown, context: ScopedContext): Observable<unknown> | undefined {
  const reads = context.scope && sharedReadsOf(context.scope);
  const key = readKeyOf(name, request, context);
  return reads?.has(key) ? reads.get(key, () => EMPTY) : undefined;
}

/** Makes equal reads in one request share a single call. Each caller keeps its own deadline. */
export function sharing(name: string, clock: Clock, next: Step): Step {
  return (request, context) => {
    const { scope, deadlineMs } = context;
    if (scope === undefined) return next(request, context);
    const reads = sharedReadsOf(scope);
    const key = readKeyOf(name, request, context);
    const reply$ = reads.get(key, () => next(request, context));
    // The inner steps enforce the deadline of the first caller.
    if (!reads.has(key) && clock.monotonicMs() < deadlineMs) return reply$;
    return reply$.pipe(
      catchError((error: unknown) => {
        // This caller may have more time than the first.
        if (!isLate(error) || clock.monotonicMs() >= deadlineMs) throw error;
        return next(request, context);
      }),
      withDeadline(clock, deadlineMs),
    );
  };
}

const isLate = (error: unknown): boolean =>
  error instanceof TriptychError && (error.code === 'DEADLINE_EXCEEDED' || error.code === 'WIRE_DEADLINE');

/** Discards the shared reads of the request when a write ends, so that later reads see the write. */
export function invalidating(next: Step): Step {
  return (request, context) => {
    const forget = (): void => context.scope && sharedReadsOf(context.scope).clear();
    return next(request, context).pipe(tap({ next: forget, error: forget, unsubscribe: forget }));
  };
}

/** The state of a method's fallback. */
export interface FallbackState {
  /** Cumulative number of replies that came from the fallback. */
  count: number;
  last?: LastAnswers<string, unknown>;
}

/** Emits `Served` replies. Unlike `withFallback`, this step reports a bug in the fallback function. */
export function fallingBack(method: MethodDeclaration, clock: Clock, state: FallbackState, next: Step): Step {
  const { fallback, fallbackOn = [] } = method;
  const last = (state.last ??= new LastAnswers(LAST_REPLIES, clock));
  return (request, context): Observable<Served<unknown>> => {
    const key = fallback === 'last' ? `${method.public ? '' : callerOf(context)} ${keyOf(request)}` : null;
    return next(request, context).pipe(
      map((value: unknown) => {
        if (key !== null) last.remember(key, value);
        return { value, degraded: false } as const;
      }),
      catchError((cause: unknown) => {
        if (!isUnavailable(cause) && !(cause instanceof TriptychError && fallbackOn.includes(cause.code))) throw cause;
        const substitute = typeof fallback === 'function' ? { value: fallback(request) as unknown } : last.last(key!);
        if (substitute === null) throw cause;
        state.count++;
        return of({ value: substitute.value, degraded: true, cause } as const);
      }),
    );
  };
}

/** Logs unexpected errors, because a fallback or a partial response would otherwise hide them. */
export function logging(name: string, log: ClientEnvironment['log'], next: Step): Step {
  return (request, context) =>
    deferMap(
      () => next(request, context),
      identity,
      (err) => {
        if (isUnexpected(err)) log.error({ traceId: context.traceId, err }, `a call to ${name} failed unexpectedly`);
        return err;
      },
    );
}

const isUnexpected = (error: unknown): boolean =>
  error instanceof TriptychError
    ? error.code === 'INTERNAL' || error.code === 'SERVICE_REPLY_INVALID'
    : !isHttpClientError(error);

/** Records a span for each call of a traced request. The span covers all attempts. */
export function traced(service: string, method: string, tracing: Tracing, next: Step): Step {
  return (request, context) =>
    defer(() => {
      const { traceId, span: parent, scope, priority } = context;
      const span = parent === undefined ? null : tracing.begin({ traceId, span: parent }, 'client');
      if (span === null) return next(request, context);
      const attributes: Record<string, string> = { 'rpc.service': service, 'rpc.method': method };
      let isFailed = false;
      const error = (cause: unknown): void => {
        isFailed = !isHttpClientError(cause) && !(cause instanceof TriptychError && cause.about === 'request');
        attributes['error.type'] = cause instanceof TriptychError ? cause.code : cause instanceof Error ? cause.name : 'unknown';
      };
      return next(request, { ...unscoped(context, priority), span: span.id, scope }).pipe(
        tap({ error }),
        finalize(() => span.end({ name: `${service}.${method}`, isFailed, attributes })),
      );
    });
}
