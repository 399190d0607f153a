/** Converts an event of a list's service into server-sent events. */
import { concatMap, from, map, type Observable, of, toArray } from 'rxjs';
import { chunksOf } from '@app/list-store';
import { type EventOf, LOOKUP_MAX, type WithItem } from '@app/services';
import type { ClientEvents } from '../events/row-events.js';
import type { RequestContext } from '../request/request-context.js';
import { idFieldOf, type ItemDetails, type ListRoutes } from './list-routes.js';

/** @param details adds its data one batch at a time, so that a long list does not delay other clients */
export function clientEventsOf(
  routes: ListRoutes,
  event: EventOf<WithItem>,
  details: ItemDetails | undefined,
  context: RequestContext,
): Observable<ClientEvents> {
  const { names, viewOf } = routes;
  const entries =
    event.kind === 'list'
      ? event[names.entries]
      : event.changes.flatMap((change) => (change.kind === 'removed' ? [] : change[names.entry]));
  const views = entries.map((entry) => ({ ...viewOf(entry), position: entry.position }));

  const eventsWith = (items: readonly object[], more?: object): ClientEvents['events'] => {
    if (event.kind === 'list') return [{ event: 'list', data: { items, ...more } }];
    const remaining = items.values();
    return event.changes.map((change) => ({
      event: change.kind,
      data: change.kind === 'removed' ? { [idFieldOf(routes)]: change[names.item] } : { ...remaining.next().value, ...more },
    }));
  };

  if (details === undefined) return of({ events: eventsWith(views), degraded: false });
  return from(chunksOf(views, LOOKUP_MAX)).pipe(
    concatMap((part) => details.of(part, context)),
    toArray(),
    map((parts) => {
      const degraded = parts.some((part) => part.degraded);
      return {
        events: eventsWith(
          parts.flatMap(({ items }) => items),
          { degraded },
        ),
        degraded,
      };
    }),
  );
}
