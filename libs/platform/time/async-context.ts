/**
 * The async context is what AsyncLocalStorage, and with it nestjs-cls and OpenTelemetry, attach to running code. Node carries it
 * through its own timers and promises. A timer, queue or socket that several callers share would instead run all of them in the
 * context of one, so it must capture each caller's context, and hold none of its own.
 */
import { AsyncResource } from 'node:async_hooks';

export interface AsyncContext {
  runInAsyncScope<This, Args extends unknown[], R>(task: (this: This, ...args: Args) => R, self?: This, ...args: Args): R;
}

/** The trigger id is passed only because the constructor is cheaper with it. */
export const captureAsyncContext = (): AsyncContext => new AsyncResource('Triptych', 0);

/**
 * The context in which this module was loaded, before any request. Shared timers and sockets are created in it, so that they
 * retain no caller.
 */
export const outsideCallers: AsyncContext = captureAsyncContext();
