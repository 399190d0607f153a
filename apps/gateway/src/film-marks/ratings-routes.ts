import { z } from 'zod';
import { RATINGS } from '@app/services';
import { IncludedFilm } from '../films/include-films.js';
import type { GatewayPorts } from '../gateway-ports.js';
import type { Route } from '../http/route.js';
import { Id } from '../http/schemas.js';
import type { ServiceLayer } from '../services/service-layer.js';
import { marksRoutes } from './marks-routes.js';

const Stars = z.int().min(RATINGS.min).max(RATINGS.max).describe('Number of stars; higher is better.');

export const SetRating = z.strictObject({ stars: Stars }).meta({ id: 'SetRating' });
export type SetRating = z.output<typeof SetRating>;

const At = z.iso.datetime({ precision: 3 }).describe('When the rating was set.');
export const Rating = z.strictObject({ filmId: Id, stars: Stars, at: At, film: IncludedFilm }).meta({ id: 'Rating' });
export type Rating = z.output<typeof Rating>;

export function ratingsRoutes(ports: GatewayPorts, layer: ServiceLayer): Route[] {
  return marksRoutes(
    {
      kind: RATINGS,
      singular: 'rating',
      service: ports.services.ratings,
      body: SetRating,
      valueOf: ({ stars }) => stars,
      view: Rating,
      viewOf: ({ film, stars, at }) => ({ filmId: film, stars, at }),
    },
    ports,
    layer,
  );
}
