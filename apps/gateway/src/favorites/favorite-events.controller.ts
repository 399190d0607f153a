import { Controller, Get, Param, Query, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { type Observable, of } from 'rxjs';
import { z } from 'zod';
import { type FavoritesEvent, favoritesRow } from '@app/services';
import { EVENTS_OPERATION, LastEventId, RowEvents, type RowFeed } from '../events/row-events.js';
import { FilmDetails, Include } from '../films/film-details.js';
import { UserPath } from '../http/schemas.js';
import { Context } from '../request/context.decorator.js';
import { Operation } from '../request/operation.js';
import type { RequestContext } from '../request/request-context.js';
import { FavoritesService } from '../services/built-in-services.js';
import { FAVORITES_EVENTS } from './event-views.js';
import { eventsOf, eventsWithFilms } from './list-events.js';

const EventsQuery = z.strictObject({ include: Include, lastEventId: LastEventId });
type EventsQuery = z.output<typeof EventsQuery>;

@Controller('v1/users/:userId/favorites/events')
export class FavoriteEventsController {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly details: FilmDetails,
    private readonly events: RowEvents,
  ) {}

  @Get()
  @Operation({
    ...EVENTS_OPERATION,
    tag: 'favorites',
    summary: 'Streams changes to the list as server-sent events',
    description:
      'The first event is `list`, with `{"items": [favorite, ...]}`. It is followed by `added` and `moved`, each with a ' +
      'favorite, and `removed`, with `{"filmId"}`. Favorites have an additional `position`: sort the list by `position`, then ' +
      '`filmId`, both as plain ASCII. `added` replaces a film that is already known. After a reconnect with the id of the last ' +
      'event, the stream continues with the changes missed, or starts again with `list` if they are no longer known. Requests ' +
      'with `Accept: text/event-stream`, which EventSource sends, receive temporary errors (5xx) as status 200 with an ' +
      '`unavailable` event that contains the problem and ends the stream; `retry` gives the reconnection delay. With ' +
      '`include=film` each favorite has its `film`, and the data has `degraded`: true if the catalog was not available. Such a ' +
      'stream ends after ten seconds, and the next one starts with `list`.',
    events: FAVORITES_EVENTS,
  })
  watchFavorites(
    @Param({ schema: UserPath }) { userId: user }: UserPath,
    @Query({ schema: EventsQuery }) { lastEventId, include }: EventsQuery,
    @Context() context: RequestContext,
    @Res() reply: FastifyReply,
  ): Observable<null> {
    const feed: RowFeed<FavoritesEvent> = {
      row: favoritesRow(user),
      lastEventId,
      watch: (from, endless) => this.favorites.watch({ user, ...from }, endless),
      lengthOf: (event) => (event.kind === 'list' ? event.favorites.length : 0),
      eventsOf: (event, renewed) => (include === undefined ? of(eventsOf(event)) : eventsWithFilms(event, this.details, renewed)),
    };
    return this.events.serve(feed, context, reply);
  }
}
