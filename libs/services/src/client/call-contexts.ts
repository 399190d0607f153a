/** Derives the contexts that a client passes on. */
import { type CallContext, type Priority, serviceContext, TriptychError } from '@app/contracts';
import type { CallScope, ScopedContext } from './call-scope.js';
import type { ClientEnvironment } from './client-environment.js';

/** Copies a context without its scope. */
export function unscoped({ deadlineMs, traceId, span, principal }: CallContext, priority: Priority): CallContext {
  return span === undefined ? { deadlineMs, traceId, priority, principal } : { deadlineMs, traceId, span, priority, principal };
}

/** The package's entry points may each have a copy of `AS_SERVICE`. A spread does not copy this property. */
const OF_PROCESS = Symbol.for('triptych.as-service');

/**
 * The context of a call that the process makes for itself, such as in a job, a follower or a policy. It has the rights of a service,
 * which can read and change every user's lists, and no session. Each call gets its own deadline and trace id.
 */
export const AS_SERVICE: CallContext = Object.freeze(
  Object.defineProperty(serviceContext('process', Infinity, 'read'), OF_PROCESS, { value: true }),
);

export const isOfProcess = (context: CallContext): boolean => OF_PROCESS in context;

/** @throws TriptychError ACCESS_DENIED unless the caller is a service or an administrator */
export function requireServerCaller({ principal: { kind } }: CallContext): void {
  if (kind === 'service' || kind === 'admin') return;
  throw new TriptychError('ACCESS_DENIED', "only a service or an administrator may search all users' lists");
}

/** Returns the context that stands for `AS_SERVICE` in one call. */
export function processContext({ name, clock, random }: ClientEnvironment, timeoutMs: number): CallContext {
  return {
    deadlineMs: clock.monotonicMs() + timeoutMs,
    traceId: Buffer.from(random.bytes(16)).toString('hex'),
    priority: 'read',
    principal: { kind: 'service', name },
  };
}

/**
 * Returns the context of a protected call. The response to a direct request describes only the direct call, so any other read
 * uses the request's session but is not recorded in it.
 */
export function indirect(context: ScopedContext): ScopedContext {
  const { scope } = context;
  if (scope?.isDirect !== true) return context;
  const aside: CallScope = {
    isDirect: false,
    isPage: scope.isPage,
    resumeBatch: scope.resumeBatch?.bind(scope),
    consistencyOf: (action, row) => scope.consistencyOf(action, row),
    checkWrite: () => scope.checkWrite?.(),
    pendingOf: (row, item) => scope.pendingOf(row, item),
    recordReply: (action, row, reply, item) => action === 'write' && scope.recordReply(action, row, reply, item),
    recordFailure: (row, error) => scope.recordFailure(row, error),
    recordCacheStatus: (status) => scope.recordCacheStatus?.(status),
    valueFor: (key, create) => scope.valueFor(key, create),
  };
  return { ...unscoped(context, context.priority), scope: aside };
}
