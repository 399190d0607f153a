/** Creates the controller of a declared list. It is an ordinary controller, so guards, interceptors, pipes and filters apply. */
import { Body, Controller, Delete, Get, Inject, Param, Patch, Post, Put, Query, Res, type Type } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { map, type Observable, of } from 'rxjs';
import { z } from 'zod';
import { BATCH_ITEMS_MAX } from '@app/contracts';
import type { SealSecret } from '@app/list-store';
import {
  LIST_VALUE_MAX_BYTES,
  type ListDeclaration,
  type ListEvent,
  listRow,
  type MapService,
  type SetService,
} from '@app/services';
import { SECRETS } from '../configuration/gateway-options.js';
import { EVENTS_OPERATION, LastEventId, RowEvents, type RowFeed } from '../events/row-events.js';
import { UserPath } from '../http/schemas.js';
import { type CountedPage, ListPages } from '../paging/list-pages.js';
import { ItemListQuery, type ListQuery } from '../paging/list-query.js';
import { Context } from '../request/context.decorator.js';
import { foundItem } from '../request/found-item.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import type { BatchBody } from './batch-schemas.js';
import { BATCH_BODY_MAX_BYTES, BATCH_OPERATION, type BatchResponse, writeBatch } from './list-batches.js';
import { type EntryView, ListViews, MoveBody, type NewEntry, type PutBody, UserItemPath } from './list-views.js';

const EventsQuery = z.strictObject({ lastEventId: LastEventId });
type EventsQuery = z.output<typeof EventsQuery>;

/** @param service the list's client class */
export function listController(service: Type & { readonly declaration: ListDeclaration }): Type {
  const { declaration } = service;
  const { name } = declaration;
  const isSet = declaration.list.kind === 'set';
  const views = new ListViews(declaration);
  const named = (verb: string, noun: string) =>
    ({ tag: name, operationId: `${verb}${views.title}${noun}`, direct: true }) as const;

  @Controller(`v1/users/:userId/${name}`)
  class ListController {
    constructor(
      @Inject(service) private readonly list: SetService<unknown> & MapService<unknown>,
      private readonly pages: ListPages,
      private readonly events: RowEvents,
      @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    ) {}

    @Get()
    @Operation({ ...named('list', 'Entries'), summary: 'Returns a page of the list', output: views.page, cache: 'private' })
    page(
      @Param({ schema: UserPath }) { userId: user }: UserPath,
      @Query({ schema: ItemListQuery }) query: ListQuery,
      @Context() context: RequestContext,
    ): Observable<CountedPage<EntryView>> {
      return this.pages.read(
        {
          row: listRow(declaration, user),
          page: (request) => this.list.page({ user, ...request }, context),
          lookup: (items) => this.list.lookup({ user, items }, context),
          idOf: ({ item }) => item,
          dateOf: ({ writtenAt }) => writtenAt,
          viewOf: views.viewOf,
        },
        query,
        context,
      );
    }

    @Post()
    @Operation({
      ...BATCH_OPERATION,
      ...named('change', 'Entries'),
      summary: 'Adds and removes up to 500 items, or clears the list',
      output: views.batchResponse,
      bodyMaxBytes: BATCH_BODY_MAX_BYTES + (declaration.list.value === undefined ? 0 : BATCH_ITEMS_MAX * LIST_VALUE_MAX_BYTES),
    })
    change(
      @Param({ schema: UserPath }) { userId: user }: UserPath,
      @Body({ schema: views.batchBody }) body: BatchBody<NewEntry>,
      @Context() context: RequestContext,
    ): Observable<BatchResponse> {
      return writeBatch(
        {
          clear: (pending) => this.list.clear({ user, pending }, context),
          writeAll: ({ add, ...rest }) =>
            this.list.writeAll({ user, ...rest, add: add.map(({ itemId: item, value }) => ({ item, value })) }, context),
          idOf: ({ itemId }: NewEntry) => itemId,
          viewOf: views.resultView,
          absent: (itemId) => ({ itemId, result: 'absent' }),
        },
        body,
        context,
        this.secrets,
      );
    }

    @Get('events')
    @Operation({
      ...EVENTS_OPERATION,
      ...named('watch', 'Entries'),
      summary: 'Streams changes to the list as server-sent events',
      description:
        'The first event is `list`, with all entries. It is followed by `added`, `moved` and `removed`. `added` replaces an ' +
        'entry that is already known. Reconnects and errors work as in the event stream of favorites.',
      events: views.events,
    })
    watch(
      @Param({ schema: UserPath }) { userId: user }: UserPath,
      @Query({ schema: EventsQuery }) { lastEventId }: EventsQuery,
      @Context() context: RequestContext,
      @Res() reply: FastifyReply,
    ): Observable<null> {
      const feed: RowFeed<ListEvent<unknown>> = {
        row: listRow(declaration, user),
        lastEventId,
        watch: (from, endless) => this.list.watch({ user, ...from }, endless),
        lengthOf: (event) => (event.kind === 'list' ? event.entries.length : 0),
        eventsOf: (event) => of({ events: views.eventsOf(event), degraded: false }),
      };
      return this.events.serve(feed, context, reply);
    }

    @Get(':itemId')
    @Operation({
      ...named('get', 'Entry'),
      summary: 'Returns the entry of an item',
      output: views.entry,
      refusals: [404],
      cache: 'private',
    })
    get(
      @Param({ schema: UserItemPath }) { userId: user, itemId }: UserItemPath,
      @Context() context: RequestContext,
    ): Observable<EntryView> {
      return this.list
        .lookup({ user, items: [itemId] }, context)
        .pipe(foundItem('this item is not in the list', { itemId }), map(views.viewOf));
    }

    @Put(':itemId')
    @Operation({
      ...named(isSet ? 'add' : 'set', 'Entry'),
      summary: isSet
        ? 'Adds an item; an item already in the list keeps its value, and its position unless a position is given'
        : 'Sets or replaces the value of an item; the last write wins',
      output: views.entry,
      refusals: [409],
    })
    put(
      @Param({ schema: UserItemPath }) { userId: user, itemId: item }: UserItemPath,
      @Body({ schema: views.putBody }) { value, position }: PutBody,
      @Context() context: RequestContext,
    ): Observable<EntryView> {
      const reply$ = isSet
        ? this.list.add({ user, item, value, position: position ?? undefined }, context)
        : this.list.set({ user, item, value }, context);
      return reply$.pipe(map(({ entry }) => views.viewOf(entry)));
    }

    @Delete(':itemId')
    @Operation({ ...named('remove', 'Entry'), summary: 'Removes an item; succeeds if it is not in the list', output: null })
    remove(
      @Param({ schema: UserItemPath }) { userId: user, itemId: item }: UserItemPath,
      @Context() context: RequestContext,
    ): Observable<void> {
      return this.list.remove({ user, item }, context).pipe(map(() => {}));
    }

    // Only a set has this route.
    @(isSet ? Patch(':itemId') : () => {})
    @Operation({ ...named('move', 'Entry'), summary: 'Moves an item within the list', output: views.entry, refusals: [404, 409] })
    move(
      @Param({ schema: UserItemPath }) { userId: user, itemId: item }: UserItemPath,
      @Body({ schema: MoveBody }) { position }: MoveBody,
      @Context() context: RequestContext,
    ): Observable<EntryView> {
      return this.list.move({ user, item, position }, context).pipe(map(({ entry }) => views.viewOf(entry)));
    }
  }
  // Nest identifies a controller by its name in logs and in the metadata cache.
  return Object.defineProperty(ListController, 'name', { value: `${views.title}ListController` });
}
