import type { CallContext, Priority } from './call-context.js';

/**
 * Returns the context of a call that a process makes on its own behalf.
 * @param name the principal, which is also the trace id
 * @param deadlineMs on the caller's monotonic clock
 */
export function serviceContext(name: string, deadlineMs: number, priority: Priority = 'background'): CallContext {
  return { deadlineMs, traceId: name, priority, principal: { kind: 'service', name } };
}
