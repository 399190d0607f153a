import { z } from 'zod';
import { BOOKMARKS } from '@app/services';
import { IncludedFilm } from '../films/include-films.js';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Route } from '../http/route.js';
import { Id } from '../http/schemas.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { marksRoutes } from './marks-routes.js';

const SecondsWatched = z.int().min(BOOKMARKS.min).max(BOOKMARKS.max).describe('Seconds of the film watched.');

export const SetBookmark = z.strictObject({ secondsWatched: SecondsWatched }).meta({ id: 'SetBookmark' });
export type SetBookmark = z.output<typeof SetBookmark>;

const At = z.iso.datetime({ precision: 3 }).describe('When the bookmark was set.');
export const Bookmark = z
  .strictObject({ filmId: Id, secondsWatched: SecondsWatched, at: At, film: IncludedFilm })
  .meta({ id: 'Bookmark' });
export type Bookmark = z.output<typeof Bookmark>;

export function bookmarksRoutes(ports: GatewayPorts, layer: ServiceLayer): Route[] {
  return marksRoutes(
    {
      kind: BOOKMARKS,
      singular: 'bookmark',
      service: ports.services.bookmarks,
      body: SetBookmark,
      valueOf: ({ secondsWatched }) => secondsWatched,
      view: Bookmark,
      viewOf: ({ film, secondsWatched, at }) => ({ filmId: film, secondsWatched, at }),
    },
    ports,
    layer,
  );
}
