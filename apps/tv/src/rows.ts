/** The rows on the screen: the user's list, partly watched films, and the rows of the home page. */
import type { HomePage } from '@app/client';
import type { TvFilm } from './tv-film.js';

export interface Row {
  readonly id: string;
  readonly title: string;
  /** Film ids. */
  readonly films: readonly string[];
}

export const FOUND = 'found';
export const MY_LIST = 'my-list';
export const CONTINUE = 'continue';

export interface HomeRows {
  readonly rows: readonly Row[];
  /** Whether any films or film details are missing because they arrived too late. */
  readonly isPartial: boolean;
}

export const NO_HOME: HomeRows = { rows: [], isPartial: true };

/**
 * Merges a new home page into the screen. Existing rows and films keep their positions and new ones follow them, so that nothing
 * moves while the user is browsing. A row that failed to load keeps its films for the same reason.
 */
export function withHome(shown: HomeRows, page: HomePage): HomeRows {
  const fresh = page.rows
    .filter(({ cells, degraded }) => degraded || cells.some(isKnown))
    .map(({ id, title, cells }): Row => ({ id, title, films: cells.filter(isKnown).map(({ filmId }) => filmId) }));
  const kept = shown.rows.map((row): Row => {
    const more = fresh.filter(({ id }) => id === row.id)[0];
    const films = more ? more.films.filter((film) => row.films.indexOf(film) < 0) : [];
    return films.length === 0 ? row : { ...row, films: [...row.films, ...films] };
  });
  const rows = kept.slice();
  fresh.forEach((row, index) => {
    if (rows.some(({ id }) => id === row.id)) return;
    const before = index === 0 ? -1 : rows.findIndex(({ id }) => id === fresh[index - 1]!.id);
    rows.splice(before + 1, 0, row);
  });
  const isLate = page.degraded.some(({ part, earlier }) => part === 'film' && !earlier);
  return { rows, isPartial: isLate || (rows.length === 0 && lacksRows(page)) || rows.some(({ films }) => films.length === 0) };
}

/** Replaces the rows after a change to the catalog. Whatever failed to load stays as it is, and must be read again. */
export function withNewCatalog(shown: HomeRows, page: HomePage): HomeRows {
  const failed = page.rows.filter(({ degraded }) => degraded).map(({ id }) => id);
  const home = withHome({ ...shown, rows: shown.rows.filter(({ id }) => lacksRows(page) || failed.includes(id)) }, page);
  return { ...home, isPartial: home.isPartial || lacksRows(page) || failed.length > 0 };
}

const lacksRows = ({ degraded }: HomePage): boolean => degraded.some(({ part }) => part === 'rows');

/** Omits a film that is not in the catalog, but keeps a film whose details are only late. */
const isKnown = ({ film, degraded }: HomePage['rows'][number]['cells'][number]): boolean =>
  film !== null || degraded.indexOf('film') >= 0;

export const filmsIn = (page: HomePage): TvFilm[] =>
  page.rows.reduce<TvFilm[]>(
    (films, { cells }) =>
      films.concat(cells.map(({ film }) => film).filter((film): film is NonNullable<typeof film> => film !== null)),
    [],
  );
