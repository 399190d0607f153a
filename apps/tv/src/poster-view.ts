/** Renders a film as a card with its poster. A generated poster lies underneath, and shows until the image has loaded. */
import { endOf } from './playback.js';
import { h, type JSX } from './preact.js';
import { posterOf, type Poster } from './poster.js';
import { factsOf, lengthOf, type TvFilm } from './tv-film.js';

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
  readonly isUnsaved: boolean;
  /** Where the film would resume, or 0. */
  readonly seconds: number;
}

export function cardView({ film, row, column, isChosen, isInList, isUnsaved, seconds }: Card): JSX.Element {
  const { palette, titleAt, titleSize } = posterFor(film);
  const state = [
    isUnsaved ? 'not saved yet' : isInList ? 'in my list' : '',
    seconds === 0 ? '' : `${lengthOf(seconds / 60)} watched`,
  ];
  return h(
    'div',
    {
      key: film.id,
      class: `card ${titleAt}${isChosen ? ' chosen' : ''}${isUnsaved ? ' unsaved' : ''}`,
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
      isUnsaved ? h('span', { class: 'tick' }, '…') : null,
      seconds === 0
        ? null
        : h('span', { class: 'watched' }, h('i', { style: `width:${Math.round((100 * seconds) / endOf(film, seconds))}%` })),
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
