/** Renders the rows of films. Only the cards in and near the viewport exist, so a long list costs no more than a short one. */
import { resumeAt } from './playback.js';
import { cardView } from './poster-view.js';
import { h, type JSX } from './preact.js';
import { MY_LIST, type Row } from './rows.js';
import { filmOf, filmsOf, rowsOf, type TvModel } from './tv-model.js';
import { unlessChanged } from './unless-changed.js';

export interface Seen {
  /** Indexes of the first and last visible rows. */
  readonly rows: readonly [number, number];
  /** Index of the leftmost visible film of each row, updated during scrolling. */
  readonly columns: Readonly<Record<string, number>>;
}

/** Number of extra cards rendered on each side of the viewport, so that scrolling does not reveal gaps. */
const SPARE = 4;

export function rowsView(model: TvModel, seen: Seen): JSX.Element {
  const inList = new Set(filmsOf(model.list));
  return h(
    'div',
    { key: 'rows', class: 'rows', id: 'rows', role: 'grid', 'aria-label': 'Films' },
    rowsOf(model).map((row, index) => rowView(model, row, index, inList, seen)),
  );
}

/** Says how much the TV knows about the list. */
function listStateView({ list, isListLive }: TvModel): JSX.Element | null {
  if (list === null) return h('small', { key: 'unknown', class: 'doubt' }, ' could not be loaded yet. Retrying …');
  if (!isListLive) return h('small', { key: 'stale', class: 'doubt' }, ' may be incomplete or out of date');
  return list.length > 0 ? h('small', { key: 'count' }, ` ${list.length.toLocaleString('en')}`) : null;
}

function rowView(
  model: TvModel,
  row: Row,
  index: number,
  inList: ReadonlySet<string>,
  { rows: [top, bottom], columns: seenColumns }: Seen,
): JSX.Element {
  const { id, title, films } = row;
  const isChosen = id === model.row;
  const isNear = isChosen || (index >= top - 1 && index <= bottom + 1);
  const chosen = isChosen ? model.column : -1;
  const columns = isNear
    ? columnsToDraw(films.length, model.columns, [model.scrolled[id] || 0, seenColumns[id] || 0], chosen)
    : [];
  const isKnownList = id === MY_LIST && model.list !== null && model.isListLive;
  const from = [
    title,
    films,
    chosen,
    isChosen && model.film,
    columns.join(),
    model.isListLive,
    model.films,
    model.positions,
    model.list,
    model.unsaved,
  ];
  return unlessChanged(id, from, () =>
    h(
      'section',
      { key: id, class: isChosen ? 'row chosen' : 'row', role: 'row', 'aria-label': title, 'aria-colcount': films.length },
      [
        h('h3', { key: 'title', role: 'rowheader' }, [title, id === MY_LIST ? listStateView(model) : null]),
        h('div', { key: 'track', class: 'track', role: 'presentation', 'data-track': id }, [
          h('div', { key: 'length', class: 'length', style: `--count:${films.length}` }),
          ...columns.map((column) => cardOf(model, id, films[column]!, column, isChosen && films[column] === model.film, inList)),
          ...(films.length > 0 ? [] : placeholders(isKnownList ? 'Films you add appear here, on all your devices.' : '')),
        ]),
      ],
    ),
  );
}

/** Returns the columns near the current and target scroll positions, plus the selected column, which holds the focus. */
function columnsToDraw(count: number, fit: number, places: readonly number[], chosen: number): number[] {
  const columns = new Set<number>(chosen < 0 || chosen >= count ? [] : [chosen]);
  for (const place of places)
    for (let at = Math.max(0, place - SPARE); at < Math.min(count, place + fit + SPARE + 1); at++) columns.add(at);
  return Array.from(columns).sort((a, b) => a - b);
}

function cardOf(
  model: TvModel,
  row: string,
  id: string,
  column: number,
  isChosen: boolean,
  inList: ReadonlySet<string>,
): JSX.Element {
  const film = filmOf(model, id);
  const seconds = resumeAt(film, model.positions.get(id));
  const [isInList, isUnsaved] = [inList.has(id), model.unsaved.some(({ filmId }) => filmId === id)];
  return unlessChanged(`${row} ${id}`, [film, column, isChosen, isInList, isUnsaved, seconds], () =>
    cardView({ film, row, column, isChosen, isInList, isUnsaved, seconds }),
  );
}

/** Placeholders reserve space for films, so that the layout does not shift when they load. */
const placeholders = (text: string): JSX.Element[] =>
  [0, 1, 2, 3, 4, 5].map((at) =>
    h(
      'p',
      {
        key: `place ${at}`,
        class: 'place',
        'aria-hidden': at > 0 || text === '' ? 'true' : null,
        style: `--at:${at};opacity:${1 - at * 0.16}`,
      },
      at === 0 ? text : '',
    ),
  );
