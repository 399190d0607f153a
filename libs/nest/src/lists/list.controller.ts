/** Creates the controller of any list. It is an ordinary controller, so guards, interceptors, pipes and filters apply. */
import {
  applyDecorators,
  Body,
  Delete,
  Get,
  Inject,
  Optional,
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
import { map, type Observable, switchMap } from 'rxjs';
import { z } from 'zod';
import type { ListCalls, Named } from '@app/services';
import { ServesRows } from '../access/route-access.js';
import { EVENTS_OPERATION, RowEvents, type RowFeed } from '../events/row-events.js';
import type { ListQuery } from '../paging/list-query.js';
import { ProtocolController } from '../http/protocol-controller.js';
import { Id, UserPath } from '../http/schemas.js';
import { ListPages, type ListSource } from '../paging/list-pages.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation, type OperationOptions } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { SchemaPipe } from '../request/schema.pipe.js';
import { StoreConnection } from '../store/store-connection.js';
import type { BatchBody } from './batch-schemas.js';
import { BATCH_OPERATION, writeBatch } from './list-batches.js';
import { withErasure } from './list-erasure.js';
import { clientEventsOf } from './list-events.js';
import { idFieldOf, type ItemDetails, type ListOperation, type ListRoutes, SERVES_LIST } from './list-routes.js';

const NO_DETAILS = Symbol('no details');
const omitted = (): void => {};

/** The pipe is explicit, because an existing application has no global pipe for schemas, and Nest 11 has no `schema` option. */
const valid = (
  input: (pipe: SchemaPipe) => ParameterDecorator,
  schema: z.ZodType | undefined,
  check?: ListRoutes['checkBody'],
): ParameterDecorator => (schema === undefined ? omitted : input(new SchemaPipe(schema, check)));

export function listController(routes: ListRoutes): Type {
  const { service, names, operations, viewOf, dateOf, checkBody } = routes;
  const { name, methods, details: declared } = service.declaration;
  const rowOf = declared!['page']!.row!;
  const idField = idFieldOf(routes);
  const idOf = (entry: Named): string => entry[names.item];
  const entryView = map((reply: Named) => viewOf(reply[names.entry]));
  const put = 'add' in methods ? 'add' : 'set';

  const ListParam = valid(Param, UserPath);
  const ItemParam = valid(Param, z.strictObject({ userId: Id, [idField]: Id }));
  const Route = (method: MethodDecorator, own: ListOperation | undefined, usual: OperationOptions): MethodDecorator =>
    own === undefined ? omitted : applyDecorators(Operation({ tag: name, direct: true, ...usual, ...own }), method);

  @ProtocolController(`v1/users/:userId/${name}`)
  @SetMetadata(SERVES_LIST, true)
  @ServesRows((user) => [rowOf({ user })])
  class ListController {
    constructor(
      @Inject(service) private readonly list: ListCalls,
      private readonly pages: ListPages,
      private readonly events: RowEvents,
      @Inject(StoreConnection) private readonly connection: StoreConnection,
      @Optional() @Inject(routes.details ?? NO_DETAILS) private readonly details?: ItemDetails,
    ) {}

    @Route(Get(), operations.page, { cache: 'private' })
    page(
      @ListParam { userId: user }: Named,
      @valid(Query, operations.page?.query) query: Named<ListQuery>,
      @Context() context: RequestContext,
    ): Observable<object> {
      const { list, details } = this;
      const filter = details?.filterOf(query);
      const source: ListSource<Named, object> = {
        row: rowOf({ user }),
        isFiltered: filter !== undefined,
        page: (request) => list.page({ user, ...filter, ...request }, context),
        lookup: (items) => list.lookup({ user, [names.items]: items }, context),
        idOf,
        dateOf,
        viewOf,
        details,
      };
      const read$ = this.pages.read(source, query, context);
      const page$ = query.erasure ? read$.pipe(withErasure(this.connection.store, source.row, context)) : read$;
      if (query['include'] === undefined) return page$;
      return page$.pipe(
        switchMap((page) => details!.of(page.items, context).pipe(map((included) => ({ ...page, ...included })))),
      );
    }

    @Route(Post(), operations.change, BATCH_OPERATION)
    change(
      @ListParam { userId: user }: Named,
      @valid(Body, operations.change?.body, checkBody) body: BatchBody<Named | string>,
      @Context() context: RequestContext,
    ): Observable<object> {
      return writeBatch(routes, this.list, user, body, context);
    }

    @Route(Get('events'), operations.watch, EVENTS_OPERATION)
    watch(
      @ListParam { userId: user }: Named,
      @valid(Query, operations.watch?.query) { lastEventId, include }: Named,
      @Context() context: RequestContext,
      @Res() reply: FastifyReply,
    ): Observable<null> {
      const feed: RowFeed<Named<{ readonly seen: Uint8Array }>> = {
        row: rowOf({ user }),
        lastEventId,
        watch: (from, endless) => this.list.watch({ user, ...from }, endless),
        lengthOf: (event) => event[names.entries]?.length ?? 0,
        eventsOf: (event, renewed) => clientEventsOf(routes, event, include && this.details, renewed),
      };
      return this.events.serve(feed, context, reply);
    }

    @Route(Get(`:${idField}`), operations.get, { refusals: [404], cache: 'private' })
    get(
      @ItemParam { userId: user, [idField]: item }: Named,
      @valid(Query, operations.get?.query) query: Named | undefined,
      @Context() context: RequestContext,
    ): Observable<object> {
      const view$ = this.list
        .lookup({ user, [names.items]: [item] }, context)
        .pipe(foundItem(routes.notFound, { [idField]: item }), map(viewOf));
      if (query?.['include'] === undefined) return view$;
      return view$.pipe(
        switchMap((view) => this.details!.of([view], context)),
        map(({ items, degraded }) => ({ ...items[0], degraded })),
      );
    }

    @Route(Put(`:${idField}`), operations.put, { refusals: [409] })
    put(
      @ItemParam { userId: user, [idField]: item }: Named,
      @valid(Body, operations.put?.body, checkBody) body: Named,
      @Context() context: RequestContext,
      @valid(Query, operations.put?.query) _query?: Named,
    ): Observable<object> {
      return this.list[put]({ user, [names.item]: item, ...routes.writeOf(body) }, context).pipe(entryView);
    }

    @Route(Delete(`:${idField}`), operations.remove, { output: null })
    remove(@ItemParam { userId: user, [idField]: item }: Named, @Context() context: RequestContext): Observable<void> {
      return this.list.remove({ user, [names.item]: item }, context).pipe(map(() => {}));
    }

    @Route(Patch(`:${idField}`), operations.patch, { refusals: [404, 409] })
    patch(
      @ItemParam { userId: user, [idField]: item }: Named,
      @valid(Body, operations.patch?.body, checkBody) { position, fields, upsert }: Named,
      @Context() context: RequestContext,
      @valid(Query, operations.patch?.query) _query?: Named,
    ): Observable<object> {
      if (fields)
        return this.list.update({ user, [names.item]: item, fields, ...(upsert && { upsert }) }, context).pipe(entryView);
      return this.list.move({ user, [names.item]: item, position }, context).pipe(entryView);
    }
  }
  // Nest identifies a controller by its name in logs and in the metadata cache.
  return Object.defineProperty(ListController, 'name', { value: `${routes.title}Controller` });
}
