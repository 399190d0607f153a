/** Lists films of the same genre. Films by the same director come first, then those closest in year. */
import { map, of, switchMap } from 'rxjs';
import { z } from 'zod';
import { TriptychError } from '@app/contracts';
import { Id } from '@app/nest/http/schemas';
import { defineEndpoint } from '../endpoint-api/endpoint.js';
import { Film } from '../films/film-view.js';
import { mostSimilar } from './most-similar.js';

export const similarFilms = defineEndpoint({
  method: 'GET',
  path: 'v1/films/:filmId/similar',
  tag: 'films',
  summary: 'Returns films of the same genre, ordered by same director and then by closest year',
  inputs: {
    path: z.strictObject({ filmId: Id }),
    query: z.strictObject({
      limit: z.coerce.number().int().min(1).max(50).default(10).describe('Maximum number of films to return.'),
    }),
  },
  output: z
    .strictObject({ items: z.array(Film), degraded: z.boolean().describe('The list may be out of date.') })
    .meta({
      id: 'SimilarFilms',
      description: 'Films of the same genre as a given film: first those by its director, then the closest in year.',
    }),
  deadlineMs: 300,
  refusals: [404],
  cache: 'shared',
  respond: (services, { path: { filmId }, query: { limit } }) =>
    services
      .by(0.45)
      .film(filmId)
      .pipe(
        switchMap((like) => {
          const film = like.value;
          if (film === null) throw new TriptychError('ITEM_NOT_FOUND', 'the catalog has no such film', { filmId });
          if (film.genre === null) return of({ items: [], degraded: like.degraded });
          return services
            .by(0.93)
            .filmsOfGenre(film.genre)
            .pipe(
              map((others) => ({ items: mostSimilar(film, others.value, limit), degraded: like.degraded || others.degraded })),
            );
        }),
      ),
});
