/**
 * One method of a protected client. A call passes through these steps, outermost first: request validation, access check,
 * fallback, sharing within the request, cache, batching, span, `ServiceProtection`, reply validation and session.
 * protect.ts in libs/circuit explains the order, and call-protection.ts decides which protection a call gets.
 */
import { catchError, concatMap, defer, map, type Observable, take, throwError, throwIfEmpty } from 'rxjs';
import { ContextObservable, deferInContext, inCallerContext } from '@app/caller-context';
import { type CollapseStatistics, deferMap, observableOf, withDeadline } from '@app/circuit';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import type { MethodDeclaration } from '../declaration/method-declaration.js';
import type { ConsistencyOptions } from '../service.js';
import { isUnhandled } from '../transports/service-errors.js';
import { BatchedMethod } from './batched-method.js';
import { CachedMethod } from './cached-method.js';
import { indirect, isOfProcess, processContext, requireServerCaller, unscoped } from './call-contexts.js';
import { type CallFacts, type CallProtection, protectionOf, waitsForEveryZone } from './call-protection.js';
import type { CallScope, ScopedContext } from './call-scope.js';
import {
  type FallbackState,
  fallingBack,
  inSession,
  invalidating,
  logging,
  parsed,
  sharedRead,
  sharing,
  type Step,
  traced,
} from './call-steps.js';
import type { AccessCheck, ClientEnvironment } from './client-environment.js';
import type { ServiceProtection } from './service-protection.js';

/**
 * The early deadline of a write, as a fraction of the circuit's timeout or of the caller's remaining time, whichever is shorter.
 * A store write that the implementation makes then ends before it is cancelled, and can report its retry token. The circuit still
 * counts the call as a timeout, because its threshold is 0.95.
 */
const WRITE_TIME_SHARE = 0.97;

export interface ProtectedService {
  readonly name: string;
  /** The implementation or its transport, as it was registered. */
  readonly source: object;
  readonly implementation: Readonly<Record<string, (request: unknown, context: CallContext) => unknown>>;
  readonly protection: ServiceProtection;
  /** The name of the transport, or `local`. */
  readonly transport: string;
  readonly accessCheck?: AccessCheck | undefined;
  readonly needsScope?: boolean | undefined;
}

export class ClientMethod {
  /** Set only while a fault is active (service-faults.ts). Returns the copy of this method that handles a request's calls, if any. */
  divert: ((traceId: string | undefined) => ClientMethod | undefined) | undefined;
  readonly #pattern: string;
  readonly #action: 'read' | 'write';
  /** Defined if the method reads or writes the store. */
  readonly #rowOf: ((request: unknown) => RowKey) | undefined;
  readonly #batches: BatchedMethod | undefined;
  readonly #steps: Step;

  constructor(
    private readonly service: ProtectedService,
    private readonly name: string,
    private readonly method: MethodDeclaration,
    private readonly environment: ClientEnvironment,
    readonly fallbacks: FallbackState = { count: 0 },
    private readonly cached: CachedMethod | null | undefined = method.cache &&
      environment.cache &&
      new CachedMethod(`${service.name}.${name}`, method, environment.cache, environment),
  ) {
    const { clock, log, tracing } = environment;
    this.#pattern = `${service.name}.${name}`;
    this.#action = method.kind === 'write' ? 'write' : 'read';
    this.#rowOf = method.row ?? method.access;
    let steps = logging(service.name, log, (request, context) => this.#protect(request, context));
    if (tracing !== null) steps = traced(service.name, name, tracing, steps);
    const batches = (this.#batches = method.batch && new BatchedMethod(method, environment, steps));
    if (batches) steps = (request, context) => batches.call(request, context);
    if (cached) steps = cached.step(() => this.#defaultTimeoutMs(), steps);
    if (method.kind === 'read') steps = sharing(this.#pattern, clock, steps);
    if (method.kind === 'write') steps = invalidating(steps);
    if (method.fallback) steps = fallingBack(method, clock, fallbacks, steps);
    this.#steps = steps;
  }

  /** Cold; unsubscribing cancels a read. */
  call(request: any, given: ScopedContext): Observable<unknown> {
    // JavaScript has no compiler to notice this.
    if (given?.principal === undefined)
      return throwError(() => new TypeError(`${this.#pattern} needs a second argument: the request's context, or AS_SERVICE`));
    const diverted = this.divert?.(given.traceId);
    if (diverted !== undefined) return diverted.call(request, given);
    const { accessCheck } = this.service;
    return accessCheck === undefined || isOfProcess(given) || this.method.spansOwners
      ? this.#call(request, given)
      : this.#callChecked(accessCheck, request, given);
  }

  /** See `ServiceRegistry.sharedRead`. */
  sharedRead(request: any, context: ScopedContext): Observable<unknown> | undefined {
    if (this.divert?.(context.traceId) !== undefined || this.#needsEveryZone(request, context.scope)) return undefined;
    return sharedRead(this.#pattern, request, context);
  }

  /** The check comes first, so that a write that is abandoned during a slow check is not sent. */
  #callChecked(check: AccessCheck, request: unknown, context: ScopedContext): Observable<unknown> {
    const allowed = (asker: ScopedContext): Observable<unknown> => defer(() => check(this.#action, this.#rowOf!(request), asker));
    const call = (): Observable<unknown> => this.#call(request, context);
    if (this.method.kind !== 'stream') return allowed(context).pipe(concatMap(call));
    const replies$ = (context.scope?.beforeResponse?.(allowed(context)) ?? allowed(context)).pipe(concatMap(call));
    // The caller can lose access at any time. These checks must have neither the request's earlier verdict nor its deadline.
    const alone = { ...unscoped(context, context.priority), deadlineMs: Infinity };
    return replies$.pipe(concatMap((event) => allowed(alone).pipe(map(() => event))));
  }

  #call(request: any, given: ScopedContext): Observable<unknown> {
    const { method, environment } = this;
    if (given.scope?.isDirect === true && this.#protectionOf('direct-route', false).guard === 'direct')
      return this.#callDirectly(request, given, given.scope);
    return deferInContext(() => {
      if (method.kind === 'write') given.scope?.checkWrite?.();
      if (method.spansOwners) requireServerCaller(given);
      const context = isOfProcess(given) ? processContext(environment, this.#defaultTimeoutMs()) : indirect(given);
      const valid = method.request
        ? parsed(method.request, request, 'REQUEST_INVALID', `the request to ${this.#pattern}`)
        : request;
      if (this.#rowOf !== undefined) this.#allowedRow(valid, context);
      return this.#steps(valid, context);
    });
  }

  /**
   * Copies this method for another implementation or protection. The copy has its own batches, but shares the fallback state. A
   * copy with different protection bypasses the cache, so that other requests cannot join its calls.
   */
  copyFor(service: ProtectedService): ClientMethod {
    const cached = service.protection === this.service.protection ? this.cached : null;
    return new ClientMethod(service, this.name, this.method, this.environment, this.fallbacks, cached);
  }

  /** Returns undefined if the method is not batched. */
  batchStatistics(): CollapseStatistics | undefined {
    return this.#batches?.statistics();
  }

  /** Calls without protection, on the hot path of the REST API. The scope is removed, so that nested calls are not direct. */
  #callDirectly(request: any, context: CallContext, scope: CallScope): Observable<unknown> {
    const row = (): RowKey => {
      if (this.#action === 'write') scope.checkWrite?.();
      return this.#allowedRow(request, context);
    };
    const send = (sent: unknown): Observable<any> => this.#invokeUnguarded(sent, unscoped(context, this.#priorityOf(context)));
    if (this.method.row !== undefined && this.method.kind !== 'stream') return inSession(this.method, row, scope, request, send);
    return defer(() => {
      row();
      return send(request);
    });
  }

  #protectionOf(caller: CallFacts['caller'], needsEveryZone: boolean, isPage = true): CallProtection {
    const { method, service } = this;
    const isLocal = service.transport === 'local';
    const followsDeadline = method.followsDeadline && (isLocal || method.isPaged) && !service.protection.hasListTimeout(isPage);
    return protectionOf(method, { caller, isLocal, isCached: this.cached?.isActive === true, needsEveryZone, followsDeadline });
  }

  #protect(request: any, context: ScopedContext): Observable<unknown> {
    const { protection } = this.service;
    const { deadlineMs, scope } = context;
    const { guard, mayHedge, deadline } = this.#protectionOf(
      scope ? 'request' : 'job',
      this.#needsEveryZone(request, scope),
      scope?.isPage,
    );
    const options = { deadlineMs, idempotent: this.method.idempotent };
    // `#invoke` restores the async context.
    const attempt$ = new ContextObservable((subscriber) => {
      this.#attempt(request, context, this.#deadlineOf(deadline, deadlineMs), guard).subscribe(subscriber);
    });
    switch (guard) {
      case 'direct':
      case 'none':
        return attempt$;
      case 'switch':
        return protection.unlessForcedOpen(attempt$);
      case 'deadline':
        return protection.unlessForcedOpen(attempt$).pipe(withDeadline(this.environment.clock, deadlineMs));
      case 'bulkhead':
        return protection.limit(attempt$, options);
      case 'circuit':
        return protection.protect(attempt$, options, mayHedge);
      case 'circuit-per-attempt':
        return protection.protectEachAttempt(attempt$, options, mayHedge);
    }
  }

  #attempt(request: any, context: ScopedContext, deadlineMs: number, guard: CallProtection['guard']): Observable<unknown> {
    const { method } = this;
    const { kind, row, reply, batch } = method;
    const scope = method.public || kind === 'stream' ? undefined : context.scope;
    const passed: ScopedContext = { ...unscoped(context, this.#priorityOf(context)), deadlineMs };
    // A local implementation gets the scope, so that its own calls belong to the request. A stored service needs no scope.
    const send = (sent: unknown): Observable<any> =>
      guard === 'none'
        ? this.#invokeUnguarded(sent, passed)
        : this.#invoke(sent, scope && (!this.#rowOf || this.service.needsScope) ? { ...passed, scope } : passed);
    let reply$: Observable<any> = scope && row ? inSession(method, () => row(request), scope, request, send) : send(request);
    if (kind !== 'stream' && this.#rowOf === undefined) {
      const missing = (): Error => new TriptychError('SERVICE_REPLY_INVALID', `${this.#pattern} completed without a reply`);
      reply$ = reply$.pipe(take(1), throwIfEmpty(missing));
    }
    if (!reply && !batch) return reply$;
    return deferMap(
      () => reply$,
      (value) => this.#validReply(request, value),
    );
  }

  #validReply(request: any, value: unknown): unknown {
    const { reply: schema, batch } = this.method;
    const what = `the reply of ${this.#pattern}`;
    const reply: any = schema ? parsed(schema, value, 'SERVICE_REPLY_INVALID', what) : value;
    if (batch && reply?.[batch.values]?.length !== request[batch.keys].length)
      throw new TriptychError('SERVICE_REPLY_INVALID', `${what} is invalid: ${batch.values}: expected one value for each key`);
    return reply;
  }

  /**
   * A local implementation is protected by the circuits of the store client. A remote one needs its own, except for a call that is
   * as slow as the slowest zone.
   */
  #invokeUnguarded(request: any, context: CallContext): Observable<unknown> {
    const { transport, protection } = this.service;
    if (transport === 'local' || this.method.kind === 'stream' || waitsForEveryZone(request ?? {}))
      return this.#invoke(request, context);
    return protection.protectWithoutTimeout(defer(() => this.#invoke(request, context)));
  }

  #invoke(request: unknown, context: CallContext): Observable<unknown> {
    const { implementation } = this.service;
    const { substitute, requireOf } = this.method;
    requireOf?.(request, this.service.source);
    const call = (name: string, sent: unknown, given: CallContext): Observable<unknown> =>
      inCallerContext(observableOf(implementation[name]!(sent, given)));
    if (substitute === undefined) return call(this.name, request, context);
    const others = new Proxy(implementation, {
      get: (_, name: string) => (other: unknown, given: CallContext) => call(name, other, given),
    });
    const isRemotePaged = this.method.isPaged && this.service.transport !== 'local';
    if (implementation[this.name] === undefined || isRemotePaged) return substitute(others, request, context);
    return call(this.name, request, context).pipe(
      catchError((error: unknown) => (isUnhandled(error) ? substitute(others, request, context) : throwError(() => error))),
    );
  }

  #allowedRow(request: unknown, context: CallContext): RowKey {
    const row = this.#rowOf!(request);
    if (this.service.accessCheck === undefined) this.environment.requireAccess(this.#action, row, context);
    return row;
  }

  #needsEveryZone(request: ConsistencyOptions, scope: CallScope | undefined): boolean {
    const { kind, row, public: isPublic } = this.method;
    if (kind !== 'read' || row === undefined || scope === undefined) return false;
    return waitsForEveryZone(isPublic || request.level !== undefined ? request : scope.consistencyOf('read', row(request)));
  }

  #priorityOf({ priority }: CallContext): CallContext['priority'] {
    return this.#action === 'write' ? 'write' : priority;
  }

  #deadlineOf(deadline: CallProtection['deadline'], deadlineMs: number): number {
    if (deadline === 'none') return Infinity;
    if (deadline === 'caller') return deadlineMs;
    const nowMs = this.environment.clock.monotonicMs();
    return nowMs + WRITE_TIME_SHARE * Math.min(deadlineMs - nowMs, this.service.protection.policy.timeoutMs);
  }

  /**
   * Returns the timeout of a call with `AS_SERVICE`. It exceeds the circuit's timeout, so that a hanging service opens its
   * circuit.
   */
  #defaultTimeoutMs(): number {
    if (this.method.kind === 'stream') return Infinity;
    return Math.max(this.environment.settings.current.requestTimeoutMs, 2 * this.service.protection.policy.timeoutMs);
  }
}
