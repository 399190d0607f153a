/** The rows of the screen: my list, what was begun, and those of the home page. */
import type { HomePage } from '@app/client';
import type { TvFilm } from './tv-film.js';

export interface Row {
  readonly id: string;
  readonly title: string;
  /** Ids. */
  readonly films: readonly string[];
}

export const FOUND = 'found';
export const MY_LIST = 'my-list';
export const CONTINUE = 'continue';

export interface HomeRows {
  readonly rows: readonly Row[];
  /** Whether films or their data were late. */
  readonly isPartial: boolean;
}

export const NO_HOME: HomeRows = { rows: [], isPartial: true };

/**
 * Adds a fresh page to what is on the screen. Rows and films that are there stay where they are, and new ones follow them: a page that
 * arrives while somebody looks for a film must not move it. So a failed row keeps its films, too.
 */
export function withHome(shown: HomeRows, page: HomePage): HomeRows {
  const fresh = page.rows.map(({ id, title, cells }): Row => ({
    id,
    title,
    films: cells.filter(isKnown).map(({ filmId }) => filmId),
  }));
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
  return { rows, isPartial: isLate || rows.length === 0 || rows.some(({ films }) => films.length === 0) };
}

/** A cell whose film the catalog lacks is left out; one whose data is late is not. */
const isKnown = ({ film, degraded }: HomePage['rows'][number]['cells'][number]): boolean =>
  film !== null || degraded.indexOf('film') >= 0;

export const filmsIn = (page: HomePage): TvFilm[] =>
  page.rows.reduce<TvFilm[]>(
    (films, { cells }) =>
      films.concat(cells.map(({ film }) => film).filter((film): film is NonNullable<typeof film> => film !== null)),
    [],
  );
