/**
 * Ranks films by IMDb rating, then votes, then id. Films with few votes are excluded because their ratings are unreliable. Using
 * IMDb's weighted mean instead would barely change the order.
 */
import type { Film } from './film.js';

/** Minimum number of votes. 1,782 of the sample films qualify. */
export const TOP_RATED_VOTES_MIN = 10_000;
/** Maximum length of the list. The last sample film has a rating of 7.7. */
export const TOP_RATED_MAX = 300;

/** Sorts only the best films so far, because a large catalog is ranked again after every change. */
export function topRated(films: readonly Film[]): Film[] {
  let best: Film[] = [];
  let worst: Film | undefined;
  for (const film of films) {
    if (!hasEnoughVotes(film) || (worst !== undefined && byRating(film, worst) > 0)) continue;
    if (best.push(film) < 2 * TOP_RATED_MAX) continue;
    best = best.sort(byRating).slice(0, TOP_RATED_MAX);
    worst = best.at(-1);
  }
  return best.sort(byRating).slice(0, TOP_RATED_MAX);
}

function hasEnoughVotes({ imdbRating, imdbVotes }: Film): boolean {
  return imdbRating !== null && imdbVotes !== null && imdbVotes >= TOP_RATED_VOTES_MIN;
}

function byRating(a: Film, b: Film): number {
  return b.imdbRating! - a.imdbRating! || b.imdbVotes! - a.imdbVotes! || (a.id < b.id ? -1 : 1);
}
