/** Assembles the home page from the replies of its services. A reply covers many cells, and is split by cell only if it is degraded. */
import type { Served } from '@app/circuit';
import type { Film } from '@app/films';
import type { Bookmark, Favorite, Rating } from '@app/films/services';
import type { RowOfFilms } from '../services/known-rows.js';
import type { FilmRows } from '../endpoint-api/request-services.js';
import { causeOf } from '@app/nest/services/or-missing';
import { CELL_PARTS, type DegradedPart, type HomeCell, type HomePage, type HomePart, type HomeRow } from './home-view.js';

/** Returns the film of each cell, row by row. */
export function filmsIn(rows: readonly RowOfFilms[]): string[] {
  const all: string[] = [];
  for (const { films } of rows) for (const film of films.value ?? []) all.push(film);
  return all;
}

/** Consecutive rows whose cells were looked up together. */
export interface Section {
  readonly rows: readonly RowOfFilms[];
  /** In the order of `filmsIn(rows)`. */
  readonly films: readonly Served<Film | null>[];
  readonly favorites: Served<ReadonlyMap<string, Favorite> | null>;
  readonly bookmarks: Served<ReadonlyMap<string, Bookmark> | null>;
  readonly ratings: Served<ReadonlyMap<string, Rating> | null>;
}

export function pageOf(listed: Served<FilmRows | null>, sections: readonly Section[]): HomePage {
  const degraded = new DegradedParts();
  degraded.note('rows', listed);
  for (const name of listed.value?.missing ?? []) degraded.add('rows', null, false, name);
  const rows: HomeRow[] = [];
  for (const section of sections) {
    let at = 0;
    for (const { row, films } of section.rows) {
      const { id, title } = row;
      degraded.note('row', films, id);
      const cells: HomeCell[] = [];
      for (const filmId of films.value ?? []) cells.push(cellOf(filmId, section.films[at++]!, section, id, degraded));
      // Empty rows are omitted, unless they are empty because of a failure.
      if (films.degraded || cells.length > 0) rows.push({ id, title, degraded: films.degraded, cells });
    }
  }
  return { rows, degraded: degraded.all() };
}

function cellOf(
  filmId: string,
  film: Served<Film | null>,
  { favorites, bookmarks, ratings }: Section,
  row: string,
  degraded: DegradedParts,
): HomeCell {
  const bookmark = bookmarks.value?.get(filmId);
  const rating = ratings.value?.get(filmId);
  const cell: HomeCell = {
    filmId,
    film: film.value,
    bookmark: bookmark ? { secondsWatched: bookmark.secondsWatched, at: bookmark.at } : null,
    rating: rating ? { stars: rating.stars, at: rating.at } : null,
    isFavorite: favorites.value && favorites.value.has(filmId),
    degraded: [],
  };
  if (film.degraded || bookmarks.degraded || ratings.degraded || favorites.degraded) {
    const replies = { film, bookmark: bookmarks, rating: ratings, isFavorite: favorites };
    cell.degraded = CELL_PARTS.filter((part) => replies[part].degraded);
    for (const part of cell.degraded) degraded.note(part, replies[part], `${row}/${filmId}`);
  }
  return cell;
}

/** Collects the degraded parts of a page. Parts with the same cause share an entry. */
class DegradedParts {
  readonly #entries = new Map<string, DegradedPart>();

  /**
   * Adds a part if it is degraded.
   * @param where a row id or `row/film`; omit it for the whole page
   */
  note(part: HomePart, served: Served<unknown>, where?: string): void {
    if (served.degraded) this.add(part, causeOf(served), served.value !== null, where);
  }

  add(part: HomePart, cause: string | null, earlier: boolean, where?: string): void {
    const key = `${part} ${cause} ${earlier}`;
    const entry = this.#entries.get(key) ?? { part, cause, earlier, where: [] };
    if (where !== undefined) entry.where.push(where);
    this.#entries.set(key, entry);
  }

  all(): DegradedPart[] {
    return [...this.#entries.values()];
  }
}
