/** Converts changes to a list into client events, optionally with film data. */
import { concatMap, from, map, type Observable, reduce } from 'rxjs';
import { type FavoritesEvent, LOOKUP_MAX, type PlacedFavorite } from '@app/services';
import type { Step } from '../events/event-stream.js';
import type { ClientEvents } from '../events/row-events.js';
import type { FilmDetails } from '../films/film-details.js';
import type { RequestContext } from '../request/request-context.js';
import type { PlacedFavorite as PlacedView } from './event-views.js';
import { viewOf } from './favorite-view.js';

export function eventsOf(event: FavoritesEvent): ClientEvents {
  return { events: eventsWith(event, placedView), degraded: false };
}

/** Adds film data one batch at a time, so that a long list does not delay other clients. Cold. Errors: ACCESS_DENIED. */
export function eventsWithFilms(event: FavoritesEvent, details: FilmDetails, context: RequestContext): Observable<ClientEvents> {
  const favorites =
    event.kind === 'list'
      ? event.favorites
      : event.changes.flatMap((change) => (change.kind === 'removed' ? [] : [change.favorite]));
  const views = favorites.map(placedView);
  const parts = Array.from({ length: Math.ceil(views.length / LOOKUP_MAX) }, (_, part) =>
    views.slice(part * LOOKUP_MAX, (part + 1) * LOOKUP_MAX),
  );
  return from(parts).pipe(
    concatMap((part) => details.of(part, context)),
    reduce((all, { items, degraded }) => ({ items: all.items.concat(items), degraded: all.degraded || degraded }), {
      items: [] as PlacedView[],
      degraded: false,
    }),
    map(({ items, degraded }) => {
      const viewOfFavorite = new Map(favorites.map((favorite, at) => [favorite, items[at]!]));
      return { events: eventsWith(event, (favorite) => viewOfFavorite.get(favorite)!, { degraded }), degraded };
    }),
  );
}

/** @param more extra data fields for each event that contains favorites */
function eventsWith(
  event: FavoritesEvent,
  viewOfFavorite: (favorite: PlacedFavorite) => PlacedView,
  more: object = {},
): Step['events'] {
  if (event.kind === 'list') return [{ event: 'list', data: { items: event.favorites.map(viewOfFavorite), ...more } }];
  return event.changes.map((change) =>
    change.kind === 'removed'
      ? { event: change.kind, data: { filmId: change.film } }
      : { event: change.kind, data: { ...viewOfFavorite(change.favorite), ...more } },
  );
}

const placedView = (favorite: PlacedFavorite): PlacedView => ({ ...viewOf(favorite), position: favorite.position });
