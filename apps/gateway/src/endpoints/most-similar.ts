/** Ranks the films of a genre by their similarity to one of them, without sorting the whole genre for each request. */
import type { Film } from '@app/films';

/** The indexes of a list's films, in ascending order. */
interface Groups {
  readonly byDirector: ReadonlyMap<string | null, readonly number[]>;
  readonly byYear: ReadonlyMap<number | null, readonly number[]>;
}

/** Requests share the list of a genre until it changes, so each list is grouped once. */
const groups = new WeakMap<readonly Film[], Groups>();

/** Films by the same director come first, then those closest in year, and then those without a year. Ties keep their order. */
export function mostSimilar(like: Film, films: readonly Film[], limit: number): Film[] {
  const { byDirector, byYear } = groups.get(films) ?? group(films);
  const yearsApart = (year: number | null): number => Math.abs((year ?? NaN) - (like.year ?? NaN)) + 1 || Number.MAX_SAFE_INTEGER;
  const closestFirst = (a: number, b: number): number => yearsApart(films[a]!.year) - yearsApart(films[b]!.year) || a - b;
  const sameDirector = (like.director && byDirector.get(like.director)) || [];
  const found = new Set(sameDirector.toSorted(closestFirst).slice(0, limit + 1));
  const years = Map.groupBy(byYear.keys(), yearsApart);
  for (const distance of [...years.keys()].sort((a, b) => a - b)) {
    if (found.size > limit) break;
    const firstOfEach = years.get(distance)!.flatMap((year) => byYear.get(year)!.slice(0, limit + 1));
    for (const at of firstOfEach.sort(closestFirst)) found.add(at);
  }
  return Array.from(found, (at) => films[at]!)
    .filter(({ id }) => id !== like.id)
    .slice(0, limit);
}

function group(films: readonly Film[]): Groups {
  const grouped = {
    byDirector: Map.groupBy(films.keys(), (at) => films[at]!.director),
    byYear: Map.groupBy(films.keys(), (at) => films[at]!.year),
  };
  groups.set(films, grouped);
  return grouped;
}
