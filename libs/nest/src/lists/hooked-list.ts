/**
 * Puts a `WriteHook` between a list's routes and its service.
 *
 * A retry must remain the same operation, although the hook may decide differently by then. A request with a retry token therefore
 * skips the hook, and resumes the operation in the token. A token can also come with another write of its item, which supersedes the
 * first. The token's `origin` tells the two apart.
 */
import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { ForbiddenException, HttpException, type Provider, type Type } from '@nestjs/common';
import { catchError, concatMap, defer, first, from, map, mergeMap, Observable, of, toArray } from 'rxjs';
import { inCallerContext } from '@app/caller-context';
import { observableOf, withDeadline } from '@app/circuit';
import { type Principal, type RowKey, TriptychError } from '@app/contracts';
import { refusalOf } from '@app/http';
import type { PendingBatch, PendingWrite, WriteFailure } from '@app/list-store';
import { encodeFields, type ListDeclaration, listRow, LOOKUP_MAX, RESUMED } from '@app/services';
import type { Clock } from '@app/time';
import { accessDenied } from '../access/policy.js';
import { AbandonedWrites } from '../http/abandoned-writes.js';
import { exchangeOf } from '../request/exchange.js';
import { RequestContext } from '../request/request-context.js';
import { RequestScope } from '../request/request-scope.js';
import { ProtectedServices } from '../services/protected-services.js';
import { CLOCK } from '../tokens.js';
import { type AnyWrite, changesIn, type RouteWrite, type WriteHook } from './write-hook.js';

type Calls = Readonly<Record<string, (request: object, context: RequestContext) => Observable<unknown>>>;
type ItemRequest = Omit<AnyWrite, 'kind'> & { readonly item: string };

interface BatchRequest {
  readonly user: string;
  readonly add?: readonly { readonly item: string; readonly value?: unknown }[];
  readonly remove?: readonly string[];
}

/** Provides the list's service with the hook in front of its writes. */
export const hookedList = (
  token: symbol,
  service: Type & { readonly declaration: ListDeclaration },
  hook: Type<WriteHook>,
): Provider => ({
  provide: token,
  inject: [service, hook, ProtectedServices, AbandonedWrites, CLOCK],
  useFactory: (...injected: [Calls, WriteHook, ProtectedServices, AbandonedWrites, Clock]) =>
    new HookedList(service.declaration, ...injected).calls(),
});

class HookedList {
  constructor(
    private readonly declaration: ListDeclaration,
    private readonly list: Calls,
    private readonly hook: WriteHook,
    private readonly services: ProtectedServices,
    private readonly abandoned: AbandonedWrites,
    private readonly clock: Clock,
  ) {}

  calls(): Calls {
    const singles = (['add', 'set', 'update', 'move', 'remove'] as const).map((kind) => [
      kind,
      (request: ItemRequest, context: RequestContext) => defer(() => this.#writeItem(kind, request, context)),
    ]);
    const batches = (['writeAll', 'clear'] as const).map((method) => [
      method,
      (request: BatchRequest, context: RequestContext) => defer(() => this.#writeBatch(method, request, context)),
    ]);
    return { ...this.list, ...Object.fromEntries([...singles, ...batches]) };
  }

  #writeItem(kind: Exclude<RouteWrite['kind'], 'clear'>, request: ItemRequest, context: RequestContext): Observable<unknown> {
    const { user, item, value, fields, upsert, position } = request;
    const { scope } = context;
    // The parsed body can differ between attempts, because of a default such as the current time.
    const origin = hash('sha256', JSON.stringify([kind, scope.terms.sender!.request.body]), 'base64url').slice(0, 16);
    const send = (changes: Readonly<Record<string, unknown>>): Observable<unknown> =>
      this.list[kind]!({ ...request, ...changes }, context).pipe(
        catchError((error: WriteFailure) => {
          if (error.pending !== undefined)
            scope.retried!.recordUncertain({ ...error.pending, origin: changes['date'] ? origin + KEEPS_DATE : origin });
          throw error;
        }),
      );
    const pending = pendingOf(scope, listRow(this.declaration, user), item);
    if (pending?.origin?.startsWith(origin)) {
      const { operation } = pending;
      const date = pending.origin.endsWith(KEEPS_DATE) ? 'keep' : undefined;
      return send({ [RESUMED]: operation, date, position: 'placement' in operation ? operation.placement : undefined });
    }
    // An empty update passes the route's schema, and is not the hook's fault.
    if (kind === 'update') encodeFields(this.declaration, fields);
    const given = Object.entries({ value, fields, upsert, position }).filter(([, field]) => field !== undefined);
    return this.#judge(user, [{ kind, user, item, ...Object.fromEntries(given) }], context).pipe(
      concatMap(([changes]) => send({ ...changes })),
    );
  }

  #writeBatch(method: 'writeAll' | 'clear', request: BatchRequest, context: RequestContext): Observable<unknown> {
    const { user, add = [], remove = [] } = request;
    const send = (changes: object): Observable<unknown> => this.list[method]!({ ...request, ...changes }, context);
    const resume = (pending: PendingBatch): Observable<unknown> =>
      send({ pending: { ...pending, lacksValues: true }, add: add.map(({ item }) => ({ item, [RESUMED]: NO_VALUE })) });
    const kind = this.declaration.list.kind === 'set' ? 'add' : 'set';
    const writes: AnyWrite[] =
      method === 'clear'
        ? [{ kind: 'clear', user }]
        : [
            ...add.map((one) => ({ kind, user, ...one }) as const),
            ...remove.map((item) => ({ kind: 'remove', user, item }) as const),
          ];
    const judged$ = this.#judge(user, writes, context).pipe(
      concatMap((changes) => send(method === 'clear' ? {} : { add: add.map((one, at) => ({ ...one, ...changes[at] })) })),
    );
    const batch = { ...listRow(this.declaration, user), ...(method === 'writeAll' && { add, remove }) };
    return context.scope.resumeBatch(batch, (pending) => (pending === undefined ? judged$ : resume(pending)));
  }

  /** Emits the changes to each write, unless the hook rejects one, or the caller has given up by the time that it has decided. */
  #judge(user: string, writes: readonly AnyWrite[], context: RequestContext): Observable<object[]> {
    const decide = (write: AnyWrite, aside: RequestContext): Observable<object> =>
      defer(() => observableOf(this.hook.beforeWrite({ ...write } as RouteWrite, aside))).pipe(
        inCallerContext,
        first(null, undefined),
        catchError((error: unknown) => {
          throw writes.length > 1 ? forBatch(error, write) : forDevice(error, context.principal);
        }),
        map((result) => changesIn(this.declaration, write, result)),
      );
    return this.#authorize(user, context).pipe(
      map(() => asideOf(context)),
      concatMap((aside) =>
        from(writes).pipe(mergeMap((write, at) => decide(write, aside).pipe(map((changes) => ({ at, changes }))), LOOKUP_MAX)),
      ),
      toArray(),
      concatMap((all) =>
        this.#unlessAbandoned(context).pipe(map(() => all.sort((a, b) => a.at - b.at).map(({ changes }) => changes))),
      ),
      withDeadline(this.clock, context.deadlineMs),
    );
  }

  /** The service checks this too, but the hook must not run for a caller without access. */
  #authorize(user: string, context: RequestContext): Observable<unknown> {
    return defer(() => {
      const row = listRow(this.declaration, user);
      if (this.declaration.list.shared === true) return this.services.sharedLists.check('write', row, context);
      return of(this.services.requireAccess('write', row, context));
    });
  }

  /** Repeats the last check before a route's handler. A hook that blocks the event loop also delays the timer of the deadline. */
  #unlessAbandoned({ scope, deadlineMs }: RequestContext): Observable<void> {
    return new Observable<void>((subscriber) => {
      const expire = (message: string): void => subscriber.error(new TriptychError('WRITE_EXPIRED', message));
      const done = (error?: TriptychError): void => {
        if (error !== undefined) return subscriber.error(error);
        if (this.clock.monotonicMs() >= deadlineMs)
          return subscriber.error(new TriptychError('DEADLINE_EXCEEDED', 'the hook took too long'));
        subscriber.next();
        subscriber.complete();
      };
      this.abandoned.beforeHandler(exchangeOf(scope.terms.sender!.request as IncomingMessage), done, () =>
        expire('the client has disconnected'),
      );
    });
  }
}

/** The response must not repeat a token that is invalid. */
function pendingOf(scope: RequestScope, row: RowKey, item: string): PendingWrite | undefined {
  try {
    return scope.pendingOf(row, item);
  } catch (error) {
    scope.recordFailure(row, error);
    throw error;
  }
}

/** Ends the origin of an update that keeps the date, which a retry needs if a restore makes it start over. */
const KEEPS_DATE = ' keep';
const NO_VALUE = { kind: 'add', value: new Uint8Array(0) };

/** The response and the retry token describe only the device's write, so the hook's own calls get another scope. */
function asideOf(context: RequestContext): RequestContext {
  const { session, terms } = context.scope;
  const { levels, settings, isAbandoned } = terms;
  return new RequestContext(
    context,
    new RequestScope({ levels, settings, isAbandoned, session, isPage: false }),
    context.startMs,
  );
}

/** Unless a denial names an action, a device takes it for an expired access token, and keeps sending the change. */
function forDevice(error: unknown, principal: Principal): unknown {
  if (statusOf(error) !== 403) return error;
  const { details } = accessDenied(principal, 'write');
  if (error instanceof TriptychError)
    return new TriptychError(error.code, error.message, { ...error.details, ...details }, { cause: error });
  const response = (error as HttpException).getResponse();
  return new ForbiddenException(
    { ...(typeof response === 'string' ? { message: response } : response), ...details },
    { cause: error },
  );
}

/** Devices combine unrelated writes into a batch. After REQUEST_INVALID, they send them one by one, so only the rejected one fails. */
function forBatch(error: unknown, { item }: AnyWrite): unknown {
  const status = statusOf(error);
  if (status >= 500 || [401, 408, 425, 429].includes(status)) return error;
  return new TriptychError('REQUEST_INVALID', `${String(item)}: ${(error as Error).message}`, {}, { cause: error });
}

const statusOf = (error: unknown): number => (error instanceof HttpException ? error.getStatus() : refusalOf(error).status);
