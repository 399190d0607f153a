/** Renders a film as a card with its poster. A generated poster lies underneath, and shows until the image has loaded. */
import { h, type JSX } from './preact.js';
import { posterOf, type Poster } from './poster.js';
import { factsOf, type TvFilm } from './tv-film.js';

const posters = new WeakMap<TvFilm, Poster>();

export function posterFor(film: TvFilm): Poster {
  const known = posters.get(film);
  if (known) return known;
  const made = posterOf(film);
  posters.set(film, made);
  return made;
}

export interface Card {
  readonly film: TvFilm;
  readonly row: string;
  readonly column: number;
  readonly isChosen: boolean;
  readonly isInList: boolean;
  readonly isUnsure: boolean;
  /** Fraction watched, 0 to 1. Null if the film has not been started. */
  readonly watched: number | null;
}

export function cardView({ film, row, column, isChosen, isInList, isUnsure, watched }: Card): JSX.Element {
  const { palette, titleAt, titleSize } = posterFor(film);
  const state = [
    isUnsure ? 'not saved yet' : isInList ? 'in my list' : '',
    watched === null ? '' : `${Math.round(watched * 100)}% watched`,
  ];
  return h(
    'div',
    {
      key: film.id,
      class: `card ${titleAt}${isChosen ? ' chosen' : ''}${isUnsure ? ' unsure' : ''}`,
      role: 'gridcell',
      tabIndex: isChosen ? 0 : -1,
      'aria-colindex': column + 1,
      'aria-label': [film.title, factsOf(film), ...state].filter(Boolean).join(', '),
      'data-row': row,
      'data-film': film.id,
      style: `--at:${column};--ground:${palette.ground};--ink:${palette.ink};--size:${titleSize}`,
    },
    [
      drawing(film),
      h('span', { class: 'title' }, film.title),
      h('span', { class: 'year' }, film.year === null ? '' : String(film.year)),
      imageOf(film),
      isInList && row !== 'my-list' ? h('span', { class: 'tick' }, '✓') : null,
      isUnsure ? h('span', { class: 'tick' }, '…') : null,
      watched === null ? null : h('span', { class: 'watched' }, h('i', { style: `width:${Math.round(watched * 100)}%` })),
    ],
  );
}

/** main.ts reveals the image once it has loaded, so an image that fails stays invisible. */
const imageOf = ({ posterUrl = '' }: TvFilm): JSX.Element | null =>
  /^https?:\/\//i.test(posterUrl)
    ? h('img', { key: posterUrl, class: 'poster', alt: '', referrerpolicy: 'no-referrer', draggable: false, src: posterUrl })
    : null;

/** @param fills whether to crop the drawing so that it covers its whole box */
export const drawing = (film: TvFilm, fills = false): JSX.Element =>
  h(
    'svg',
    {
      class: 'drawing',
      viewBox: '0 0 200 190',
      preserveAspectRatio: fills ? 'xMidYMid slice' : 'xMidYMid meet',
      'aria-hidden': 'true',
      focusable: 'false',
    },
    posterFor(film).shapes.map(([name, attributes]) => h(name, attributes)),
  );
