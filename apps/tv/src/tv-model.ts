/** The TV's state as one immutable value, and the transitions that key presses cause. */
import { CONTINUE, FOUND, type HomeRows, MY_LIST, NO_HOME, type Row } from './rows.js';
import { filmFromId, type TvFilm } from './tv-film.js';
import type { Direction } from './keys.js';

/** The part of the screen that has the focus. `buttons` are the buttons of the selected film. */
export type Area = 'films' | 'buttons' | 'search' | 'zones' | 'player';
export type Button = 'list' | 'play' | 'earlier' | 'later';

export interface Playing {
  readonly film: string;
  readonly seconds: number;
  readonly isPaused: boolean;
}

export interface TvModel {
  readonly films: ReadonlyMap<string, TvFilm>;
  readonly home: HomeRows;
  /** The version of the catalog that the screen follows, or null until it is known. */
  readonly catalogVersion: string | null;
  /** The films of the user's list, including queued changes. Null until the list has loaded. */
  readonly list: readonly string[] | null;
  /** The films whose changes are waiting for a gateway. */
  readonly unsaved: readonly string[];
  /** Seconds watched of each started film, most recent first. */
  readonly begun: ReadonlyMap<string, number>;
  /** The search text, or empty. `found` is null until results arrive. */
  readonly search: string;
  readonly found: readonly string[] | null;
  readonly area: Area;
  /** The selected film and its row. While the focus is elsewhere, the film stays selected even if it leaves the row. */
  readonly row: string | null;
  readonly film: string | null;
  /** Whether the user has made a selection. Until then, the first film on the screen is selected. */
  readonly isByHand: boolean;
  /** Index of the selected film in its row. */
  readonly column: number;
  readonly button: Button;
  readonly zone: number;
  readonly zoneCount: number;
  /** Index of the leftmost film of each row. */
  readonly scrolled: Readonly<Record<string, number>>;
  /** Number of films that fit side by side. */
  readonly columns: number;
  readonly playing: Playing | null;
  /** A message that is shown briefly and announced by screen readers. */
  readonly notice: string;
}

export const START: TvModel = {
  films: new Map(),
  home: NO_HOME,
  catalogVersion: null,
  list: null,
  unsaved: [],
  begun: new Map(),
  search: '',
  found: null,
  area: 'films',
  row: null,
  film: null,
  isByHand: false,
  column: 0,
  button: 'list',
  zone: 0,
  zoneCount: 0,
  scrolled: {},
  columns: 7,
  playing: null,
  notice: '',
};

const NO_FILMS: readonly string[] = [];

export const filmsOf = (list: TvModel['list']): readonly string[] => list || NO_FILMS;
export const filmOf = ({ films }: Pick<TvModel, 'films'>, id: string): TvFilm => films.get(id) || filmFromId(id);
export const isInList = ({ list }: TvModel, film: string): boolean => filmsOf(list).indexOf(film) >= 0;

export function rowsOf({
  list,
  begun,
  home,
  search,
  found,
}: Pick<TvModel, 'list' | 'begun' | 'home' | 'search' | 'found'>): readonly Row[] {
  const started = Array.from(begun.keys());
  const title = found !== null && found.length === 0 ? `No films match “${search.trim()}”` : `Results for “${search.trim()}”`;
  return [
    ...(search === '' ? [] : [{ id: FOUND, title, films: found || [] }]),
    { id: MY_LIST, title: 'My list', films: filmsOf(list) },
    ...(started.length === 0 ? [] : [{ id: CONTINUE, title: 'Continue watching', films: started }]),
    ...home.rows,
  ];
}

/** Returns the buttons for the selected film. */
export function buttonsOf(model: TvModel): readonly Button[] {
  const films = filmsOf(model.list);
  const at = model.film === null ? -1 : films.indexOf(model.film);
  return at < 0 || films.length < 2 ? ['list', 'play'] : ['list', 'play', 'earlier', 'later'];
}

/**
 * Updates the selection after the rows change, so that it follows its film. If the film has left its row, the film now in its
 * position is selected, unless the film's buttons have the focus: the user must be able to add it again.
 */
export function settled(model: TvModel): TvModel {
  const rows = rowsOf(model);
  if (!model.isByHand) {
    // The first row of the home page may still be loading.
    const first = rows.filter(({ id, films }) => films.length > 0 || id !== MY_LIST)[0];
    return first && first.films.length > 0 ? chosen(model, first, 0) : { ...model, row: null, film: null };
  }
  const rowAt = rows.findIndex(({ id }) => id === model.row);
  const row = rows[rowAt];
  const column = row && model.film !== null ? row.films.indexOf(model.film) : -1;
  if (column >= 0) return column === model.column ? model : chosen(model, row!, column);
  if (model.film !== null && model.area !== 'films') return model;
  if (row && row.films.length > 0) return chosen(model, row, model.column);
  const next = rows
    .slice(rowAt + 1)
    .concat(rows)
    .filter(({ films }) => films.length > 0)[0];
  return next ? chosen(model, next, model.scrolled[next.id] || 0) : { ...model, row: null, film: null };
}

/** Selects a film, and scrolls its row only as far as needed. */
function chosen(model: TvModel, { id, films }: Row, column: number): TvModel {
  const at = Math.max(0, Math.min(films.length - 1, column));
  const first = model.scrolled[id] || 0;
  const scroll = Math.max(Math.min(first, at), at - model.columns + 1);
  return {
    ...model,
    row: id,
    film: films[at]!,
    column: at,
    scrolled: scroll === first ? model.scrolled : { ...model.scrolled, [id]: scroll },
  };
}

export function withChoice(model: TvModel, rowId: string, film: string): TvModel {
  const row = rowsOf(model).filter(({ id }) => id === rowId)[0];
  const column = row ? row.films.indexOf(film) : -1;
  return column < 0 ? model : { ...chosen(model, row!, column), area: 'films', isByHand: true };
}

/** @param search the text that produced `found`; results of an earlier search are ignored */
export function withFound(model: TvModel, search: string, found: readonly string[]): TvModel {
  if (search !== model.search) return model;
  const next = { ...model, found };
  return found.length > 0 && model.area === 'search' ? chosen({ ...next, isByHand: true }, rowsOf(next)[0]!, 0) : next;
}

const PAGES: Readonly<Partial<Record<Direction, number>>> = { left: -1, right: 1 };

/** Moves the focus, stopping at the edges. */
export function moved(before: TvModel, to: Direction): TvModel {
  const model = { ...before, isByHand: true };
  if (model.area === 'films') return movedInFilms(model, to);
  const step = PAGES[to] || 0;
  if (model.area === 'search')
    return to === 'down' ? backToFilms(model) : to === 'right' && model.zoneCount > 0 ? { ...model, area: 'zones' } : model;
  if (model.area === 'zones') {
    if (to === 'down') return { ...model, area: 'buttons' };
    if (to === 'left' && model.zone === 0) return { ...model, area: 'search' };
    return { ...model, zone: Math.max(0, Math.min(model.zoneCount - 1, model.zone + step)) };
  }
  if (to === 'down') return backToFilms(model);
  if (to === 'up') return { ...model, area: 'search' };
  const buttons = buttonsOf(model);
  return { ...model, button: buttons[Math.max(0, Math.min(buttons.length - 1, buttons.indexOf(model.button) + step))]! };
}

function movedInFilms(model: TvModel, to: Direction): TvModel {
  const rows = rowsOf(model);
  const rowAt = rows.findIndex(({ id }) => id === model.row);
  const row = rows[rowAt];
  if (!row) return settled(model);
  const column = row.films.indexOf(model.film!);
  const first = model.scrolled[row.id] || 0;
  if (to === 'up' || to === 'down') {
    const others = to === 'down' ? rows.slice(rowAt + 1) : rows.slice(0, rowAt).reverse();
    const next = others.filter(({ films }) => films.length > 0)[0];
    // Stay in the same screen column, however far each row is scrolled.
    if (next) return chosen(model, next, (model.scrolled[next.id] || 0) + column - first);
    return to === 'up' ? { ...model, area: 'buttons', button: 'list' } : model;
  }
  const last = row.films.length - 1;
  const columns = {
    left: column - 1,
    right: column + 1,
    start: 0,
    end: last,
    'page-left': column - model.columns,
    'page-right': column + model.columns,
  };
  return chosen(model, row, columns[to]);
}

const backToFilms = (model: TvModel): TvModel => settled({ ...model, area: 'films' });

/** Successive presses of Back return to the films, go to the start of the row, go to the top row, and end a search. */
export function wentBack(model: TvModel): TvModel {
  if (model.area === 'search') return backToFilms({ ...model, search: '', found: null });
  if (model.area !== 'films') return backToFilms(model);
  const rows = rowsOf(model).filter(({ films }) => films.length > 0);
  const row = rows.filter(({ id }) => id === model.row)[0];
  if (!row) return model;
  if (row.films[0] !== model.film) return chosen(model, row, 0);
  return row === rows[0] && model.search !== '' ? settled({ ...model, search: '', found: null }) : chosen(model, rows[0]!, 0);
}
