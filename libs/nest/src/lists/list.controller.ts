/**
 * The controller of every list. `ListController` has the handlers, and `routeTable` says how they are reached over HTTP.
 *
 * The handlers have no decorators, because each list has its own path, schemas and subset of the routes, and Nest stores those on the
 * class and its methods. Instead, `listController` derives a subclass for each list, and decorates the routes that the list has. Nest
 * sees an ordinary controller, so guards, interceptors, pipes and filters apply.
 */
import {
  applyDecorators,
  Body,
  Delete,
  Dependencies,
  Get,
  Param,
  Patch,
  Post,
  Put,
  Query,
  Res,
  SetMetadata,
  type Type,
} from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { map, type Observable, type OperatorFunction, switchMap, tap } from 'rxjs';
import { z } from 'zod';
import type { Placement, RowKey } from '@app/contracts';
import type { EventOf, ListCalls, ListNames, ReplyOf, WithItem } from '@app/services';
import { ServesRows } from '../access/route-access.js';
import { EVENTS_OPERATION, RowEvents, type RowFeed } from '../events/row-events.js';
import type { ListQuery } from '../paging/list-query.js';
import { ENTRY_READERS, ITEM_CONDITIONS, writeIf } from '../http/item-conditions.js';
import { ProtocolController } from '../http/protocol-controller.js';
import { Id, UserPath } from '../http/schemas.js';
import { type CountedPage, ListPages, type ListSource } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation, type OperationOptions } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import { StoreConnection } from '../store/store-connection.js';
import type { BatchBody } from './batch-schemas.js';
import { BATCH_OPERATION, writeBatch } from './list-batches.js';
import { clientEventsOf } from './list-events.js';
import {
  idFieldOf,
  type ItemDetails,
  type ListOperation,
  type ListRoutes,
  type RouteName,
  SERVES_LIST,
  type WithId,
} from './list-routes.js';
import { withQueueFields } from './queue-fields.js';
import { ageIn } from './write-age.js';

type ListPath = z.output<typeof UserPath>;
type ItemPath = ListPath & WithId;

interface IncludeQuery {
  /** Only the schemas of a list with `details` accept it. */
  readonly include?: string;
}

/** It has either `position` or `fields`. */
interface PatchBody {
  readonly position?: Placement | null;
  readonly fields?: object | null;
  readonly upsert?: boolean | null;
}

class ListController {
  private readonly idField: keyof WithId;
  private readonly putMethod: 'add' | 'set';
  private readonly rowOf: (request: { readonly user: string }) => RowKey;
  private readonly entryView: OperatorFunction<ReplyOf<WithItem>, object>;

  constructor(
    private readonly routes: ListRoutes,
    private readonly list: ListCalls<WithItem>,
    private readonly pages: ListPages,
    private readonly events: RowEvents,
    private readonly connection: StoreConnection,
    private readonly details?: ItemDetails,
  ) {
    const { service, names, viewOf } = routes;
    this.idField = idFieldOf(routes);
    this.putMethod = 'add' in service.declaration.methods ? 'add' : 'set';
    this.rowOf = rowLocator(routes);
    this.entryView = map((reply) => viewOf(reply[names.entry]));
  }

  page({ userId: user }: ListPath, query: ListQuery & IncludeQuery, context: RequestContext): Observable<object> {
    const { list, details } = this;
    const { names, dateOf, viewOf } = this.routes;
    const filter = details?.filterOf(query);
    const source: ListSource<WithItem, object> = {
      row: this.rowOf({ user }),
      isFiltered: filter !== undefined,
      page: (request) => list.page({ user, ...filter, ...request }, context),
      lookup: (items) => list.lookup({ user, [names.items]: items, ...(query.erasure && { withPositions: true }) }, context),
      idOf: (entry) => entry[names.item],
      dateOf,
      viewOf,
      details,
    };
    const read = (from: typeof source): Observable<CountedPage<object>> => this.pages.read(from, query, context);
    const page$ = query.erasure ? withQueueFields(this.routes, this.connection, source, read, context) : read(source);
    if (query.include === undefined) return page$;
    return page$.pipe(switchMap((page) => details!.of(page.items, context).pipe(map((included) => ({ ...page, ...included })))));
  }

  change({ userId: user }: ListPath, body: BatchBody<WithId | string>, context: RequestContext): Observable<object> {
    return writeBatch(this.routes, this.list, user, body, context);
  }

  watch(
    { userId: user }: ListPath,
    { lastEventId, include }: IncludeQuery & { readonly lastEventId?: string },
    context: RequestContext,
    reply: FastifyReply,
  ): Observable<null> {
    const { routes } = this;
    const feed: RowFeed<EventOf<WithItem>> = {
      row: this.rowOf({ user }),
      lastEventId,
      watch: (from, endless) => this.list.watch({ user, ...from }, endless),
      lengthOf: (event) => (event.kind === 'list' ? event[routes.names.entries].length : 0),
      eventsOf: (event, renewed) => clientEventsOf(routes, event, include ? this.details : undefined, renewed),
    };
    return this.events.serve(feed, context, reply);
  }

  get(path: ItemPath, query: IncludeQuery | undefined, context: RequestContext): Observable<object> {
    const { names, notFound, viewOf } = this.routes;
    const item = path[this.idField];
    const report = ENTRY_READERS.get(context.scope.terms.sender?.raw ?? path);
    const lookup$ = this.list.lookup({ user: path.userId, [names.items]: [item] }, context);
    const reported$ = report ? lookup$.pipe(tap(({ found }) => report(found[0] ?? null))) : lookup$;
    const view$ = reported$.pipe(foundItem(notFound, { [this.idField]: item }), map(viewOf));
    if (query?.include === undefined) return view$;
    return view$.pipe(
      switchMap((view) => this.details!.of([view], context)),
      map(({ items, degraded }) => ({ ...items[0], degraded })),
    );
  }

  put(path: ItemPath, body: object, context: RequestContext): Observable<object> {
    const request = { user: path.userId, [this.routes.names.item]: path[this.idField], ...this.routes.writeOf(body) };
    return this.write(this.putMethod, { ...request, ...ageIn(context) }, context).pipe(this.entryView);
  }

  remove(path: ItemPath, context: RequestContext): Observable<void> {
    return this.write('remove', { user: path.userId, [this.routes.names.item]: path[this.idField] }, context).pipe(map(() => {}));
  }

  patch(path: ItemPath, { position, fields, upsert }: PatchBody, context: RequestContext): Observable<object> {
    const target = { user: path.userId, [this.routes.names.item]: path[this.idField] };
    if (fields)
      return this.write('update', { ...target, fields, ...(upsert && { upsert }), ...ageIn(context) }, context).pipe(
        this.entryView,
      );
    return this.write('move', { ...target, position: position! }, context).pipe(this.entryView);
  }

  /** Calls the list with the condition that the request's headers state. */
  private write<Method extends 'add' | 'set' | 'update' | 'move' | 'remove'>(
    method: Method,
    request: Parameters<ListCalls<WithItem>[Method]>[0],
    context: RequestContext,
  ): Observable<ReplyOf<WithItem>> {
    const list = this.list as unknown as Record<Method, ListCalls<WithItem>['add']>;
    const condition = ITEM_CONDITIONS.get(context.scope.terms.sender?.raw ?? request);
    if (condition === undefined) return list[method](request, context);
    return writeIf(condition, (expectation) => list[method]({ ...request, ...expectation }, context));
  }
}

const rowLocator = ({ service }: ListRoutes): ListController['rowOf'] => service.declaration.details!['page']!.row!;

type Input = 'listPath' | 'itemPath' | 'query' | 'body' | 'context' | 'reply';

interface Route {
  readonly name: RouteName;
  readonly http: MethodDecorator;
  /** The arguments of the handler. An input that the handler ignores is still validated. */
  readonly inputs: readonly Input[];
  /** The defaults of the list's `ListOperation`. */
  readonly options: OperationOptions;
}

/** Express tries the routes in this order, so `events` must precede the item. */
const routeTable = (item: string): readonly Route[] => [
  { name: 'page', http: Get(), inputs: ['listPath', 'query', 'context'], options: { cache: 'private' } },
  { name: 'change', http: Post(), inputs: ['listPath', 'body', 'context'], options: BATCH_OPERATION },
  { name: 'watch', http: Get('events'), inputs: ['listPath', 'query', 'context', 'reply'], options: EVENTS_OPERATION },
  { name: 'get', http: Get(item), inputs: ['itemPath', 'query', 'context'], options: { refusals: [404], cache: 'private' } },
  {
    name: 'put',
    http: Put(item),
    inputs: ['itemPath', 'body', 'context', 'query'],
    options: { refusals: [409], takesAge: true },
  },
  { name: 'remove', http: Delete(item), inputs: ['itemPath', 'context'], options: { output: null } },
  {
    name: 'patch',
    http: Patch(item),
    inputs: ['itemPath', 'body', 'context', 'query'],
    options: { refusals: [404, 409], takesAge: true },
  },
];

/** Returns the controller of one list. */
export function listController<Entry extends WithItem<Names>, Names extends ListNames, Put, Add>(
  routes: ListRoutes<Entry, Names, Put, Add>,
): Type;
export function listController(routes: ListRoutes): Type {
  const { service, details, title, operations } = routes;
  const controller = class extends ListController {
    constructor(...injected: [ListCalls<WithItem>, ListPages, RowEvents, StoreConnection, ItemDetails?]) {
      super(routes, ...injected);
    }
  };
  // Nest identifies a controller by its name in logs and in the metadata cache.
  Object.defineProperty(controller, 'name', { value: `${title}Controller` });
  applyDecorators(
    Dependencies(routes.calls ?? service, ListPages, RowEvents, StoreConnection, details ?? []),
    ProtocolController(`v1/users/:userId/${service.declaration.name}`),
    SetMetadata(SERVES_LIST, true),
    ServesRows((user) => [rowLocator(routes)({ user })]),
  )(controller);
  for (const route of routeTable(`:${idFieldOf(routes)}`)) if (operations[route.name]) addRoute(controller, route, routes);
  return controller;
}

/** Overrides a handler, and decorates the override as the compiler would: the parameters from last to first, and then the method. */
function addRoute({ prototype }: Type, { name, http, inputs, options }: Route, routes: ListRoutes): void {
  const operation = routes.operations[name]!;
  const inherited = ListController.prototype[name];
  prototype[name] = function (this: ListController, ...args: unknown[]): unknown {
    return Reflect.apply(inherited, this, args);
  };
  // Guards and tracers identify a route by the name of its handler.
  Object.defineProperty(prototype[name], 'name', { value: name });
  const types = inputs.map(() => Object);
  Reflect.defineMetadata('design:paramtypes', types, prototype, name);
  const decorators = inputDecorators(routes, operation);
  for (let at = inputs.length - 1; at >= 0; at--) decorators[inputs[at]!]?.(prototype, name, at);
  const described = Operation({ tag: routes.service.declaration.name, direct: true, ...options, ...operation });
  applyDecorators(described, http)(prototype, name, Object.getOwnPropertyDescriptor(prototype, name)!);
}

/**
 * A query or a body without a schema is not read. The pipes are explicit, because an existing application has no global pipe for schemas,
 * and Nest 11 has no `schema` option.
 */
const inputDecorators = (routes: ListRoutes, { query, body }: ListOperation): Partial<Record<Input, ParameterDecorator>> => ({
  listPath: Param(new SchemaPipe(UserPath)),
  itemPath: Param(new SchemaPipe(z.strictObject({ userId: Id, [idFieldOf(routes)]: Id }))),
  query: query && Query(new SchemaPipe(query)),
  body: body && Body(...(routes.upgradeBody ? [{ transform: routes.upgradeBody }] : []), new SchemaPipe(body, routes.checkBody)),
  context: Context(),
  reply: Res(),
});
