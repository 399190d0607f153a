/** Moves the focus and the selection, as pure functions of the model. */
import type { Direction } from './keys.js';
import { FOUND, MY_LIST, type Row } from './rows.js';
import { type Button, buttonsOf, rowsOf, type TvModel } from './tv-model.js';

/**
 * Updates the selection after the rows change, so that it follows its film. If the film has left its row, the film now in its
 * position is selected, unless the film's buttons have the focus: the user must be able to add it again.
 */
export function settled(model: TvModel): TvModel {
  if (model.playing !== null) return buttonsOf(model).indexOf(model.button) < 0 ? { ...model, button: 'pause' } : model;
  const rows = rowsOf(model);
  if (model.area === 'search' && model.search !== '') {
    // While the user searches, only a result can be selected.
    const found = rows[0]!;
    if (found.films.length === 0) return { ...model, row: FOUND, film: null, column: 0 };
    return chosen(model, found, model.row === FOUND ? model.column : 0);
  }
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

/** Follows a click or a screen reader to an element. @param data its data attributes */
export function withFocusOn(model: TvModel, data: Readonly<Record<string, string | undefined>>): TvModel {
  const { film, row, button, zone, search } = data;
  if (model.playing !== null) return button === undefined ? model : { ...model, button: button as Button };
  if (button !== undefined) return { ...model, area: 'buttons', button: button as Button };
  if (zone !== undefined) return { ...model, area: 'zones', zone: Number(zone) };
  if (search !== undefined) return { ...model, area: 'search' };
  const isChosen = model.area === 'films' && film === model.film && row === model.row;
  return film === undefined || isChosen ? model : withChoice(model, row!, film);
}

/** Moves the focus to the next or the previous control, in a circle. All the films together are one control. */
export function tabbed(model: TvModel, step: 1 | -1): TvModel {
  type Stop = Partial<Pick<TvModel, 'area' | 'button' | 'zone'>>;
  const buttons = buttonsOf(model).map((button): Stop => ({ area: model.playing ? 'player' : 'buttons', button }));
  const zones = Array.from({ length: model.zoneCount }, (_, zone): Stop => ({ area: 'zones', zone }));
  const stops: Stop[] = model.playing ? buttons : [{ area: 'search' }, ...zones, ...buttons, { area: 'films' }];
  const at = stops.findIndex(
    ({ area, button = model.button, zone = model.zone }) => area === model.area && button === model.button && zone === model.zone,
  );
  return { ...model, ...stops[(at + step + stops.length) % stops.length], isByHand: true };
}

const PAGES: Readonly<Partial<Record<Direction, number>>> = { left: -1, right: 1 };

/** Moves the focus, stopping at the edges. */
export function moved(before: TvModel, to: Direction): TvModel {
  const model = { ...before, isByHand: true };
  if (model.area === 'films') return movedInFilms(model, to);
  const step = PAGES[to] || 0;
  if (model.area === 'search')
    return to === 'down' && (model.search === '' || model.found !== 'waiting')
      ? backToFilms(model)
      : to === 'right' && model.zoneCount > 0
        ? { ...model, area: 'zones' }
        : model;
  if (model.area === 'zones') {
    if (to === 'down') return model.film === null ? backToFilms(model) : { ...model, area: 'buttons', button: 'list' };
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
  if (!row) return to === 'up' ? { ...model, area: 'search' } : settled(model);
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
  if (model.area === 'search') return backToFilms({ ...model, search: '' });
  if (model.area !== 'films') return backToFilms(model);
  const rows = rowsOf(model).filter(({ films }) => films.length > 0);
  const row = rows.filter(({ id }) => id === model.row)[0];
  if (!row) return model;
  if (row.films[0] !== model.film) return chosen(model, row, 0);
  return row === rows[0] && model.search !== '' ? settled({ ...model, search: '' }) : chosen(model, rows[0]!, 0);
}
