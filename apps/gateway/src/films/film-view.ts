/** Schemas of the catalog in the REST API. Films are returned as they were stored. */
import { z } from 'zod';
import { Id, idList, NextCursor, Page, PAGE_LIMIT_MAX } from '@app/nest/http/schemas';

export const FilmPath = z.strictObject({ filmId: Id });
export type FilmPath = z.output<typeof FilmPath>;

export const GenreFilter = z
  .string()
  .min(1)
  .max(100)
  .optional()
  .describe(
    'Returns only films of this genre. Accepts an id from /v1/genres or a common name, such as "Romantic Comedy" or "romcom".',
  );

const FilmIds = idList(
  PAGE_LIMIT_MAX,
  'Returns these films in the given order, omitting any that are not in the catalog. ' +
    'Cannot be combined with `genre`, `search` or `cursor`.',
);

export const SEARCH_MAX_LENGTH = 200;
const Search = z
  .string()
  .max(SEARCH_MAX_LENGTH)
  .optional()
  .describe(
    'Returns up to `limit` films whose titles best match this text, best match first. Tolerates typos. ' +
      'A title that matches as a whole comes before longer ones. Cannot be combined with `cursor`.',
  );

export const FilmsQuery = Page.extend({ genre: GenreFilter, ids: FilmIds, search: Search })
  .refine(
    ({ ids, genre, search, cursor }) => ids === undefined || (genre ?? search ?? cursor) === undefined,
    'ids cannot be combined with genre, search or cursor',
  )
  .refine(
    ({ search, cursor }) => search === undefined || cursor === undefined,
    'search cannot be combined with cursor, because a search returns a single page',
  );
export type FilmsQuery = z.output<typeof FilmsQuery>;

/** The schema of a catalog film in a response, in which unknown details such as `year` are null. */
export const Film = z
  .object({
    id: Id,
    title: z.string(),
    year: z.int().nullable().describe('Year of the first release, or null if it is unknown.'),
    genre: z.string().nullable(),
    director: z.string().nullable(),
    runtimeMinutes: z.number().nullable(),
    mpaaRating: z.string().nullable(),
    distributor: z.string().nullable(),
    imdbRating: z.number().nullable(),
    imdbVotes: z.number().nullable(),
    rottenTomatoes: z.number().nullable().describe('Percentage of positive reviews.'),
    genres: z.array(z.string()).optional().describe('All genres, starting with `genre`. Present only if there are several.'),
    posterUrl: z.string().optional().describe('An http or https URL.'),
    externalIds: z.record(z.string(), z.string()).optional().describe('Ids in other systems, such as `imdb` and `tmdb`.'),
    custom: z.record(z.string(), z.unknown()).optional().describe("Fields that the catalog's owner defines."),
  })
  .meta({ id: 'Film', description: 'A film in the catalog, in which unknown details are null.' });
export type Film = z.output<typeof Film>;

export const FilmsPage = z
  .strictObject({
    items: z.array(Film),
    nextCursor: NextCursor,
    total: z
      .int()
      .optional()
      .describe(
        'Number of films on all pages. Absent only if a hosted films service does not count them and has not been read yet.',
      ),
  })
  .meta({ id: 'FilmsPage', description: 'One page of the catalog or of a search, with the cursor of the next page.' });
export type FilmsPage = z.output<typeof FilmsPage>;

export const FavoritesCount = z
  .strictObject({
    filmId: Id,
    count: z.int().describe('Number of lists that contain the film, in the ranges that responded.'),
    eventual: z.literal(true).describe('Always true. One replica counts each range, so recent writes may be missing.'),
    coverage: z
      .number()
      .describe('Fraction of all lists that were counted, from 0 to 1. If it is below 1, the count is a lower bound.'),
    missing: z
      .array(z.strictObject({ nodes: z.array(z.string()), slots: z.int() }))
      .describe('The ranges that did not respond, with their nodes and their size in slots (out of 4,096).'),
  })
  .meta({ id: 'FavoritesCount', description: 'An eventually consistent count of the users who have a film in their favorites.' });
export type FavoritesCount = z.output<typeof FavoritesCount>;

export const Genre = z
  .strictObject({ id: z.string(), name: z.string(), count: z.int().describe('Number of films.') })
  .meta({ id: 'Genre', description: 'A genre of the catalog, whose `id` you can pass as the `genre` filter.' });

export const Genres = z
  .strictObject({ items: z.array(Genre), version: z.string().describe('Changes whenever a film is added, changed or removed.') })
  .meta({ id: 'Genres' });
export type Genres = z.output<typeof Genres>;
