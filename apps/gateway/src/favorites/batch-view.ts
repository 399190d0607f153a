/** Schemas of batches and clears in the REST API. */
import { z } from 'zod';
import { BATCH_ITEMS_MAX } from '@app/contracts';
import { BATCH_TOKEN_MAX_LENGTH } from '@app/list-store';
import type { FavoriteResult } from '@app/services';
import { Id } from '../http/schemas.js';
import { Device, Favorite, viewOf } from './favorite-view.js';

/** Room for the longest retry token, and for 500 of the longest ids in indented JSON. */
export const BATCH_BODY_MAX_BYTES = BATCH_TOKEN_MAX_LENGTH + 96 * 1024;
/** The number of films that count as one request in the rate limits, because they cost about as much. */
export const FILMS_PER_REQUEST = 10;

/** The length is checked first, so that an oversized array is rejected without validating its entries. */
const Films = z.preprocess((films, context) => {
  if (Array.isArray(films) && films.length > BATCH_ITEMS_MAX) context.addIssue(`must have at most ${BATCH_ITEMS_MAX} films`);
  return films;
}, z.array(Id).max(BATCH_ITEMS_MAX));

/** Null and false are treated as absent, because typed clients send every field. */
export const BatchBody = z
  .strictObject({
    add: Films.nullish().describe('Films to append, in this order. A film that is already in the list stays in place.'),
    remove: Films.nullish().describe('Films to remove. They are removed before the others are added.'),
    clear: z.boolean().nullish().describe('Removes every film. It cannot be combined with films in `add` or `remove`.'),
    device: Device.nullish(),
    retryToken: z
      .string()
      .max(BATCH_TOKEN_MAX_LENGTH)
      .nullish()
      .describe('The `retryToken` from the error of an earlier attempt. The rest of the body must be unchanged.'),
  })
  .superRefine(({ add, remove, clear }, context) => {
    const count = (add?.length ?? 0) + (remove?.length ?? 0);
    const removed = new Set(remove);
    const inBoth = add?.find((film) => removed.has(film));
    if (!add && !remove && !clear) context.addIssue('the body must have "add", "remove" or "clear": true');
    else if (clear && count > 0) context.addIssue('"clear" cannot be combined with "add" or "remove"; send two requests');
    else if (count > BATCH_ITEMS_MAX)
      context.addIssue(`"add" and "remove" may have ${BATCH_ITEMS_MAX} films together, but have ${count}`);
    else if (inBoth !== undefined) context.addIssue(`${inBoth} is in both "add" and "remove"`);
  })
  .meta({
    id: 'ChangeFavorites',
    description:
      'Needs `add`, `remove` or `"clear": true`. The two arrays may have up to 500 films in total, and no film may be in both.',
    not: { properties: { add: { enum: [null] }, remove: { enum: [null] }, clear: { enum: [null, false] } } },
  });
export type BatchBody = z.output<typeof BatchBody>;

const FilmResult = z
  .strictObject({
    filmId: Id,
    result: z.enum(['added', 'present', 'removed', 'absent', 'rejected']),
    favorite: Favorite.optional().describe('The entry in the list, or for `removed`, the entry that was removed.'),
    error: z.strictObject({ code: z.string(), detail: z.string() }).optional().describe('Why the film was rejected.'),
  })
  .meta({ id: 'FavoriteResult' });
type FilmResult = z.output<typeof FilmResult>;

/** One object instead of a union, which generated clients handle poorly. */
export const BatchResponse = z
  .strictObject({
    results: z
      .array(FilmResult)
      .optional()
      .describe('One result for each entry of `add`, and then of `remove`. Absent for a clear.'),
    removed: z.int().min(0).optional().describe('The number of films that a clear removed.'),
  })
  .meta({ id: 'FavoritesChanged' });
export type BatchResponse = z.output<typeof BatchResponse>;

/**
 * Returns one result for each requested film. A repeated film gets the result that a second request would get.
 * @param results one for each distinct film
 */
export function resultsOf(films: readonly string[], results: readonly FavoriteResult[]): FilmResult[] {
  const views = results.map(resultView);
  if (views.length === films.length) return views;
  const next = new Map(views.map((view) => [view.filmId, view]));
  return films.map((filmId) => {
    const view = next.get(filmId)!;
    if (view.result === 'added') next.set(filmId, { ...view, result: 'present' });
    if (view.result === 'removed') next.set(filmId, { filmId, result: 'absent' });
    return view;
  });
}

function resultView(one: FavoriteResult): FilmResult {
  const { film: filmId, result } = one;
  if (one.result === 'absent') return { filmId, result };
  return one.result === 'rejected' ? { filmId, result, error: one.error } : { filmId, result, favorite: viewOf(one.favorite) };
}

/** Returns the number of requests that a body counts as, from 1 to 50. The body has not been validated. */
export function weightOf(body: unknown): number {
  const { add, remove } = Object(body) as Record<string, unknown>;
  const count = (Array.isArray(add) ? add.length : 0) + (Array.isArray(remove) ? remove.length : 0);
  return Math.max(1, Math.ceil(Math.min(count, BATCH_ITEMS_MAX) / FILMS_PER_REQUEST));
}
