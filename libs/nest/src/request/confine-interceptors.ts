/**
 * An application's interceptor may observe, transform or reject a response, but may not respond in place of a route that has a
 * request context. Such a route checks access and the session in its service calls, so a cached body would skip both.
 *
 * Nest cannot exempt a route from a global interceptor, so this file wraps the interceptors. `@CacheKey` would cover only
 * `CacheInterceptor`, and not even a subclass with its own `trackBy`.
 */
import type { ServerResponse } from 'node:http';
import type { CallHandler, ExecutionContext, NestInterceptor, Type } from '@nestjs/common';
import { type ApplicationConfig, MetadataScanner, type ModulesContainer } from '@nestjs/core';
import { concat, concatMap, defer, mergeAll, Observable, of, tap } from 'rxjs';
import { HttpErrors } from '@app/circuit/nest';
import { isSafeMethod } from '@app/http';
import { servesRows } from '../access/route-access.js';
import { usesContext } from './context.decorator.js';
import { DeadlineInterceptor } from './deadline.interceptor.js';
import { operationOf } from './operation.js';

type Provided = ReturnType<ApplicationConfig['getGlobalRequestInterceptors']>[number];

/** The metadata keys of `@Sse` and `@UseInterceptors`. */
const SSE = '__sse__';
const INTERCEPTORS = '__interceptors__';
const confined = new WeakSet<object>();
/** Completes once no promise can continue. A timer would never fire in an application's test with fake timers. */
const afterMicrotasks$ = new Observable<never>(
  (subscriber) => void Promise.resolve().then(() => process.nextTick(() => subscriber.complete())),
);

/**
 * Call it before the routes are registered, and before adding interceptors that need no confinement.
 * @param first runs before the application's global interceptors, if there are any
 */
export function confineInterceptors(application: ApplicationConfig, modules: ModulesContainer, first: NestInterceptor): void {
  const singletons = application.getGlobalInterceptors().filter((interceptor) => !(interceptor instanceof HttpErrors));
  const scoped = application.getGlobalRequestInterceptors();
  for (const interceptor of singletons) confine(interceptor);
  for (const provided of scoped) onEachInstance(provided, confine);
  for (const { controllers, injectables } of modules.values())
    for (const { metatype } of controllers.values())
      for (const used of interceptorsOf(metatype as Type))
        if (typeof used !== 'function') confine(used);
        else if (used !== DeadlineInterceptor && injectables.has(used))
          onEachInstance(injectables.get(used) as Provided, confine);
  if (singletons.length + scoped.length > 0) application.getGlobalInterceptors().unshift(first);
}

/** Returns the arguments of `@UseInterceptors` on a controller and on its routes. */
function interceptorsOf(controller: Type): Set<NestInterceptor | Type> {
  const methods = controller.prototype as Record<string, object>;
  const targets = [controller, ...new MetadataScanner().getAllMethodNames(methods).map((name) => methods[name]!)];
  return new Set(targets.flatMap((target) => (Reflect.getMetadata(INTERCEPTORS, target) ?? []) as (NestInterceptor | Type)[]));
}

/** Tests by shape, because @nestjs/cache-manager is optional. */
const isNestCache = (interceptor: unknown): interceptor is { trackBy(execution: ExecutionContext): unknown } =>
  'trackBy' in Object(interceptor) && 'isRequestCacheable' in Object(interceptor);

function onEachInstance(provided: Provided, visit: (instance: NestInterceptor | undefined) => void): void {
  const lookUp = provided.getInstanceByContextId.bind(provided);
  provided.getInstanceByContextId = (...context) => {
    const host = lookUp(...context);
    if (host.isResolved) visit(host.instance);
    return host;
  };
}

function confine(interceptor: NestInterceptor | undefined): void {
  if (typeof interceptor?.intercept !== 'function' || confined.has(interceptor)) return;
  confined.add(interceptor);
  const intercept = interceptor.intercept.bind(interceptor);
  const isCache = isNestCache(interceptor);
  if (isCache) {
    const trackBy = interceptor.trackBy.bind(interceptor);
    interceptor.trackBy = (execution) => (mustRun(execution) ? undefined : trackBy(execution));
  }
  interceptor.intercept = (execution, next) => {
    if (!mustRun(execution)) return intercept(execution, next);
    // Skipping the cache also keeps a user's data out of it, where no erasure would reach.
    // A write only gets no cache key, because a subclass may invalidate the entries of other routes.
    if (isCache && isSafeMethod(execution.getArgByIndex<{ readonly method: string }>(0).method)) return next.handle();
    // An interceptor may add events to a stream, such as heartbeats.
    if (Reflect.hasMetadata(SSE, execution.getHandler())) return intercept(execution, next);
    return withRouteOutcome(intercept, execution, next);
  };
}

function mustRun(execution: ExecutionContext): boolean {
  if (execution.getType() !== 'http') return false;
  const operation = operationOf(execution.getHandler());
  return operation === undefined ? usesContext(execution.getClass(), execution.getHandler()) : operation.cache !== 'shared';
}

/** Replaces a success that the route did not produce. A write is not run for that, because the interceptor may be deduplicating it. */
function withRouteOutcome(
  intercept: NestInterceptor['intercept'],
  execution: ExecutionContext,
  next: CallHandler,
): Observable<unknown> {
  const [{ method }, response] = execution.getArgs<[{ readonly method: string }, ServerResponse]>();
  let outcome: { readonly error?: Error & { readonly code?: unknown } } | undefined;
  const succeeded = (): void => void (outcome = {});
  // A read starts only when the interceptor has nothing left to do but wait. A refresh in the background could otherwise finish
  // before a cached body arrives, and vouch for it.
  const observed: CallHandler = {
    handle: () =>
      (isSafeMethod(method) ? concat(afterMicrotasks$, next.handle()) : next.handle()).pipe(
        tap({ next: succeeded, complete: succeeded, error: (error: Error) => (outcome = { error }) }),
      ),
  };
  return defer(async () => intercept(execution, observed)).pipe(
    mergeAll(),
    concatMap((body) => {
      if (response.statusCode >= 300) return of(body);
      if (outcome === undefined) return isSafeMethod(method) ? next.handle() : of(body);
      const { error } = outcome;
      if (error === undefined) return of(body);
      // A read's fallback may be another caller's stale response, and a device would take a list's for an acknowledgement.
      if (isSafeMethod(method) || error.code === 'ACCESS_DENIED' || servesRows(execution.getClass())) throw error;
      return of(body);
    }),
  );
}
