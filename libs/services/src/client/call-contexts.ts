/** Derives the contexts that a client passes on. */
import type { CallContext, Priority } from '@app/contracts';
import type { CallScope, ScopedContext } from './call-scope.js';
import type { ClientEnvironment } from './client-environment.js';

/** Copies a context without its scope. */
export function unscoped({ deadlineMs, traceId, span, principal }: CallContext, priority: Priority): CallContext {
  return span === undefined ? { deadlineMs, traceId, priority, principal } : { deadlineMs, traceId, span, priority, principal };
}

/** Returns the context of a call that the process makes for itself, such as in a scheduled job. */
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
