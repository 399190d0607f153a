/** A film of the catalog, and the validation that every film passes before it is stored. */
import { z } from 'zod';
import { ID_PATTERN } from '@app/contracts';

export type Json = string | number | boolean | null | Json[] | { [name: string]: Json };

export interface Film {
  /** Matches `ID_PATTERN`; never reused for another film. */
  readonly id: string;
  readonly title: string;
  /** Year of the first release, or null if it is unknown. */
  readonly year: number | null;
  /** The main genre. */
  readonly genre: string | null;
  readonly director: string | null;
  readonly runtimeMinutes: number | null;
  readonly mpaaRating: string | null;
  readonly distributor: string | null;
  /** 0 to 10. */
  readonly imdbRating: number | null;
  /** Number of votes when the data was collected. */
  readonly imdbVotes: number | null;
  /** Percentage of favourable reviews, 0 to 100. */
  readonly rottenTomatoes: number | null;
  /** All genres, starting with `genre`. Present only if the film has more than one. */
  readonly genres?: string[];
  /** An http or https URL. */
  readonly posterUrl?: string;
  /** The film's id in other systems, by the system's name, such as `imdb`, `tmdb`, `trakt`, `letterboxd` or `netflix`. */
  readonly externalIds?: Record<string, string>;
  /** Custom fields, which are stored and returned unchanged. */
  readonly custom?: Record<string, Json>;
}

/** Returns the text of custom fields such as `originalTitle`, `original_name` or `Original Title`. */
export function originalTitlesOf({ custom }: Pick<Film, 'custom'>): string[] {
  return Object.entries(custom ?? {}).flatMap(([name, value]) =>
    typeof value === 'string' && ORIGINAL_TITLE.test(name) ? value : [],
  );
}

const ORIGINAL_TITLE =
  /^[^\p{L}\p{N}]*(?:original[^\p{L}\p{N}]*(?:title|titel|name)|title[^\p{L}\p{N}]*original)[^\p{L}\p{N}]*$/iu;

/** Lengths are in UTF-16 code units. */
export const FILM_LIMITS = {
  /** The whole film as JSON in UTF-8. */
  bytes: 8_000,
  /** Applies to the title, the director, the age rating and the distributor. */
  textLength: 500,
  genreLength: 100,
  posterUrlLength: 2_000,
  externalIds: 20,
  externalIdLength: 200,
  /** Levels of arrays and objects in `custom`, including `custom` itself. */
  customDepth: 8,
} as const;

export interface FilmProblem {
  /** The path of the field, such as `year` or `externalIds.imdb`. It is `film` if the problem concerns the whole film. */
  readonly field: string;
  /** Completes a sentence that starts with the field, such as `must be a whole number from 1800 to 2200`. */
  readonly message: string;
}

const text = (max: number) =>
  z.string('must be text').trim().min(1, 'must not be empty').max(max, `must have at most ${max} characters`);

function numberFrom(min: number, max: number, kind: 'number' | 'whole number') {
  const message = `must be a ${kind} from ${min} to ${max}`;
  return (kind === 'number' ? z.number(message) : z.int(message)).min(min, message).max(max, message);
}

const orNull = <T extends z.ZodType>(schema: T) => schema.nullable().default(null);

function isWebUrl(url: string): boolean {
  const parsed = /^https?:\/\/[^\p{Cc}]+$/iu.test(url) ? URL.parse(url) : null;
  return parsed !== null && parsed.username === '' && parsed.password === '';
}

function isJson(value: unknown, depth: number): boolean {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)) return true;
  if (typeof value !== 'object' || depth === 0 || Object.hasOwn(value, '__proto__')) return false;
  const isPlain = Array.isArray(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value) as object | null);
  return isPlain && Object.values(value).every((inner) => isJson(inner, depth - 1));
}

const Genre = text(FILM_LIMITS.genreLength).regex(/[\p{L}\p{N}]/u, 'must contain a letter or a digit');

const FilmInput = z.strictObject(
  {
    id: z.string('must be text').regex(ID_PATTERN, 'must have 1 to 128 characters from A-Z a-z 0-9 . _ ~ -'),
    title: text(FILM_LIMITS.textLength),
    year: orNull(numberFrom(1800, 2200, 'whole number')),
    genre: orNull(Genre),
    director: orNull(text(FILM_LIMITS.textLength)),
    runtimeMinutes: orNull(numberFrom(0, 100_000, 'number')),
    mpaaRating: orNull(text(FILM_LIMITS.textLength)),
    distributor: orNull(text(FILM_LIMITS.textLength)),
    imdbRating: orNull(numberFrom(0, 10, 'number')),
    imdbVotes: orNull(numberFrom(0, 2_000_000_000, 'whole number')),
    rottenTomatoes: orNull(numberFrom(0, 100, 'number')),
    genres: z.array(Genre, 'must be a list of genres').nullish(),
    posterUrl: text(FILM_LIMITS.posterUrlLength)
      .refine(isWebUrl, 'must be an http or https URL without a user or password')
      .nullish(),
    externalIds: z
      .record(z.string().regex(/^[A-Za-z][A-Za-z0-9_.-]{0,39}$/), text(FILM_LIMITS.externalIdLength), {
        error: ({ code }) =>
          code === 'invalid_key'
            ? 'must have a name of 1 to 40 characters from A-Z a-z 0-9 . _ - that starts with a letter'
            : 'must be an object',
      })
      .refine((ids) => Object.keys(ids).length <= FILM_LIMITS.externalIds, `must have at most ${FILM_LIMITS.externalIds} ids`)
      .nullish(),
    custom: z
      .custom<Record<string, Json>>(
        (value) => typeof value === 'object' && !Array.isArray(value) && isJson(value, FILM_LIMITS.customDepth),
        `must be a JSON object with at most ${FILM_LIMITS.customDepth} levels and no field named __proto__`,
      )
      .nullish(),
  },
  {
    error: (issue) =>
      issue.code === 'unrecognized_keys'
        ? `has unknown fields (${issue.keys.join(', ')}); put them in "custom"`
        : 'must be an object',
  },
);

/**
 * Validates a film, and returns it in the form in which it is stored. Only `id` and `title` are required. Text is trimmed,
 * missing fields become null, and empty optional fields are dropped. Either `genre` or `genres` is enough.
 */
export function checkFilm(
  input: unknown,
): { readonly film: Film; readonly problems?: never } | { readonly film?: never; readonly problems: FilmProblem[] } {
  const { data, error } = FilmInput.safeParse(input);
  if (data === undefined)
    return { problems: error.issues.map(({ path, message }) => ({ field: path.join('.') || 'film', message })) };
  const { genres: listed, posterUrl, externalIds, custom, ...fields } = data;
  const genres = [...new Set([...(fields.genre === null ? [] : [fields.genre]), ...(listed ?? [])])];
  const film: Film = {
    ...fields,
    genre: genres[0] ?? null,
    ...(genres.length > 1 && { genres }),
    ...(posterUrl && { posterUrl }),
    ...(externalIds && Object.keys(externalIds).length > 0 && { externalIds }),
    ...(custom && Object.keys(custom).length > 0 && { custom }),
  };
  const bytes = Buffer.byteLength(JSON.stringify(film));
  if (bytes <= FILM_LIMITS.bytes) return { film };
  return { problems: [{ field: 'film', message: `takes ${bytes} bytes as JSON, but the limit is ${FILM_LIMITS.bytes}` }] };
}
