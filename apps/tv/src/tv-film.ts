/** Lists contain only film ids, so the TV derives the title and year from the id until the catalog responds. */
import type { Film } from '@app/client';

export interface TvFilm extends Pick<
  Film,
  'id' | 'title' | 'genre' | 'director' | 'runtimeMinutes' | 'imdbRating' | 'posterUrl'
> {
  readonly year: number | null;
  /** True if the title and year were derived from the id. */
  readonly isGuess?: boolean;
}

const SMALL = /^(a|an|and|at|by|for|from|in|of|on|or|the|to|vs|with)$/;

const guesses = new Map<string, TvFilm>();

/** Turns `the-silence-of-the-lambs-1991` into The Silence of the Lambs, 1991. Returns the same object for the same id. */
export function filmFromId(id: string): TvFilm {
  const guess = guesses.get(id) || guessFrom(id);
  guesses.set(id, guess);
  return guess;
}

function guessFrom(id: string): TvFilm {
  const [, slug = id, year = null] = /^(.+)-((?:18|19|20)\d\d)$/.exec(id) || [];
  const words = slug.split(/[-_~]+/).filter(Boolean);
  const title = words
    .map((word, index) => (index > 0 && SMALL.test(word) ? word : word.charAt(0).toUpperCase() + word.slice(1)))
    .join(' ');
  return {
    id,
    title: title || id,
    year: year === null ? null : Number(year),
    genre: null,
    director: null,
    runtimeMinutes: null,
    imdbRating: null,
    isGuess: true,
  };
}

/** Returns, for example, `2 h 50 min`. */
export function lengthOf(minutes: number): string {
  const [hours, rest] = [Math.floor(minutes / 60), Math.round(minutes % 60)];
  return [hours > 0 ? `${hours} h` : '', rest > 0 || hours === 0 ? `${rest} min` : ''].filter(Boolean).join(' ');
}

/** Returns the known facts, for example `1995 · Action · 2 h 50 min · Michael Mann`. */
export function factsOf({ year, genre, runtimeMinutes, director }: TvFilm): string {
  return [year, genre, runtimeMinutes && lengthOf(runtimeMinutes), director].filter(Boolean).join(' · ');
}
