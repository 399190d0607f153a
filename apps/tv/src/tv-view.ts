/** Renders the screen from the model. Elements carry data attributes instead of handlers; main.ts dispatches the events. */
import type { ConsoleRegionLink } from '@app/contracts';
import { cardView, drawing, posterFor } from './poster-view.js';
import { h, type JSX } from './preact.js';
import { MY_LIST, type Row } from './rows.js';
import { factsOf, lengthOf, type TvFilm } from './tv-film.js';
import { type Button, buttonsOf, filmOf, filmsOf, isInList, rowsOf, type TvModel } from './tv-model.js';
import { unlessChanged } from './unless-changed.js';
import { isRunning, type LastAnswer, type ZoneLight } from './zone-lights.js';

/** State that the view needs in addition to the model. */
export interface Surroundings {
  readonly lights: readonly ZoneLight[];
  readonly lastAnswer: LastAnswer | null;
  /** The zone that is streaming the list, or null if there is no stream. */
  readonly listFrom: string | null;
  readonly isOffline: boolean;
  readonly canSwitch: boolean;
  readonly links: readonly ConsoleRegionLink[];
  /** Indexes of the visible rows, and the current scroll position of each row. */
  readonly seenRows: readonly [number, number];
  readonly seenColumns: Readonly<Record<string, number>>;
}

/** Number of extra cards rendered on each side of the viewport, so that scrolling does not reveal gaps. */
const SPARE = 4;

export function tvView(model: TvModel, around: Surroundings): JSX.Element {
  const film = model.film === null ? null : filmOf(model, model.film);
  const rows = rowsOf(model);
  const inList = new Set(filmsOf(model.list));
  return h('main', { class: `tv in-${model.area}` }, [
    h('header', { key: 'top', class: 'top' }, [
      h('h1', {}, 'Triptych'),
      h('input', {
        type: 'search',
        class: 'search',
        placeholder: 'Search',
        'aria-label': 'Search films',
        autocomplete: 'off',
        maxLength: 60,
        'data-search': 'yes',
        value: model.search,
      }),
      zonesView(model, around),
    ]),
    stageView(model, film),
    h(
      'div',
      { key: 'rows', class: 'rows', id: 'rows', role: 'grid', 'aria-label': 'Films' },
      rows.map((row, index) => rowView(model, row, index, inList, around)),
    ),
    h('p', { key: 'notice', class: model.notice === '' ? 'notice' : 'notice said', role: 'status' }, model.notice),
    model.playing === null ? null : playerView(model, filmOf(model, model.playing.film)),
  ]);
}

function stageView(model: TvModel, film: TvFilm | null): JSX.Element {
  if (film === null) {
    const isEmpty = !model.home.isPartial;
    return h('section', { key: 'stage', class: 'stage' }, [
      isEmpty ? h('h2', {}, 'No films yet') : null,
      h('p', { class: 'facts' }, isEmpty ? 'Films appear here as soon as they are added to the catalog.' : 'Loading films …'),
    ]);
  }
  const seconds = model.begun.get(film.id);
  const names: Readonly<Record<Button, string>> = {
    list: isInList(model, film.id) ? 'Remove from my list' : 'Add to my list',
    play: seconds === undefined ? 'Play' : `Resume at ${lengthOf(seconds / 60)}`,
    earlier: 'Earlier',
    later: 'Later',
  };
  return h('section', { key: 'stage', class: 'stage', 'aria-label': 'Selected film' }, [
    h(
      'div',
      { key: `drawing ${film.id}`, class: 'backdrop', style: `background:${posterFor(film).palette.ground}` },
      drawing(film, true),
    ),
    h('h2', { key: 'title', class: film.title.length > 34 ? 'long' : '' }, film.title),
    h('p', { key: 'facts', class: 'facts' }, [
      factsOf(film),
      film.imdbRating === null ? null : h('b', {}, ` ★ ${film.imdbRating.toFixed(1)}`),
    ]),
    h(
      'div',
      { key: 'buttons', class: 'buttons', role: 'toolbar', 'aria-label': film.title },
      buttonsOf(model).map((button) =>
        h(
          'button',
          {
            key: button,
            type: 'button',
            'aria-label': names[button],
            class: model.area === 'buttons' && model.button === button ? 'on' : '',
            'data-button': button,
          },
          [
            h('span', {
              class: `icon ${button}${button === 'list' && isInList(model, film.id) ? ' in' : ''}`,
              'aria-hidden': 'true',
            }),
            h('span', {}, names[button]),
          ],
        ),
      ),
    ),
  ]);
}

function rowView(
  model: TvModel,
  row: Row,
  index: number,
  inList: ReadonlySet<string>,
  { seenRows: [top, bottom], seenColumns }: Surroundings,
): JSX.Element {
  const { id, title, films } = row;
  const isChosen = id === model.row;
  const isNear = isChosen || (index >= top - 1 && index <= bottom + 1);
  const chosen = isChosen ? model.column : -1;
  const columns = isNear
    ? columnsToDraw(films.length, model.columns, [model.scrolled[id] || 0, seenColumns[id] || 0], chosen)
    : [];
  const isWaiting = id === MY_LIST && model.list === null;
  const from = [
    title,
    films,
    chosen,
    isChosen && model.film,
    columns.join(),
    isWaiting,
    model.films,
    model.begun,
    model.list,
    model.unsaved,
  ];
  return unlessChanged(id, from, () =>
    h(
      'section',
      { key: id, class: isChosen ? 'row chosen' : 'row', role: 'row', 'aria-label': title, 'aria-colcount': films.length },
      [
        h('h3', { key: 'title', role: 'rowheader' }, [
          title,
          films.length > 0 && id === MY_LIST ? h('small', {}, ` ${films.length.toLocaleString('en')}`) : null,
        ]),
        h('div', { key: 'track', class: 'track', role: 'presentation', 'data-track': id }, [
          h('div', { key: 'length', class: 'length', style: `--count:${films.length}` }),
          ...columns.map((column) => cardOf(model, id, films[column]!, column, isChosen && films[column] === model.film, inList)),
          ...(films.length > 0
            ? []
            : placeholders(id === MY_LIST && !isWaiting ? 'Films you add appear here, on all your devices.' : '')),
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
  const seconds = model.begun.get(id);
  const watched = seconds === undefined ? null : Math.min(1, seconds / 60 / (film.runtimeMinutes || 110));
  const [isInList, isUnsaved] = [inList.has(id), model.unsaved.includes(id)];
  return unlessChanged(`${row} ${id}`, [film, column, isChosen, isInList, isUnsaved, watched], () =>
    cardView({ film, row, column, isChosen, isInList, isUnsure: isUnsaved, watched }),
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

function zonesView(model: TvModel, { lights, lastAnswer, listFrom, isOffline, canSwitch, links }: Surroundings): JSX.Element {
  const words = {
    well: '',
    unknown: 'not checked',
    silent: 'no response',
    failing: 'degraded',
    dead: 'down',
    starting: 'starting',
    cut: 'cut off',
  } as const;
  const nameOf = (zone: string): JSX.Element =>
    h('span', { class: `name zone-${lights.findIndex((light) => light.zone === zone) % 6}` }, zone);
  return h('section', { key: 'zones', class: 'zones', 'aria-label': 'Zones' }, [
    h(
      'div',
      { class: 'lights' },
      lights.map(({ zone, isRegion, state }, index) => {
        const name = [h('i', { 'aria-hidden': 'true' }), zone, words[state] === '' ? null : h('em', {}, words[state])];
        const classes = `light zone-${index % 6} ${state}${isRegion ? ' region' : ''}${model.area === 'zones' && model.zone === index ? ' on' : ''}`;
        if (!canSwitch) return h('span', { key: zone, class: classes }, name);
        const label = isRunning(state) ? `Take ${zone} down` : `Bring ${zone} back`;
        return h(
          'button',
          {
            key: zone,
            type: 'button',
            class: classes,
            title: label,
            'aria-label': `${zone} ${words[state]}: ${label}`,
            'data-zone': index,
          },
          [index < 9 ? h('kbd', {}, String(index + 1)) : null, ...name],
        );
      }),
    ),
    h(
      'p',
      { class: 'answers' },
      isOffline
        ? 'No zone is responding. Retrying …'
        : [
            lastAnswer === null
              ? null
              : [`${lastAnswer.text} through `, nameOf(lastAnswer.zone), ` in ${Math.max(1, Math.round(lastAnswer.tookMs))} ms`],
            lastAnswer !== null && listFrom !== null ? ' · ' : null,
            listFrom === null ? null : ['my list from ', nameOf(listFrom)],
          ],
    ),
    ...links.map(({ name, watermark }) =>
      h(
        'p',
        { class: 'watermark' },
        watermark === null
          ? ['catching up with ', nameOf(name)]
          : ['everything from ', nameOf(name), ` up to ${watermark.ageS} s ago is here`],
      ),
    ),
  ]);
}

function playerView(model: TvModel, film: TvFilm): JSX.Element {
  const { seconds, isPaused } = model.playing!;
  const length = (film.runtimeMinutes || 110) * 60;
  const { palette } = posterFor(film);
  return h(
    'section',
    {
      key: 'player',
      class: 'player',
      role: 'dialog',
      'aria-label': `Playing ${film.title}`,
      tabIndex: -1,
      'data-player': 'yes',
      style: `--ground:${palette.ground};--ink:${palette.ink}`,
    },
    [
      drawing(film, true),
      h('div', { class: 'progress' }, [
        h('h2', {}, film.title),
        h(
          'div',
          {
            class: 'bar',
            role: 'progressbar',
            'aria-label': 'Watched',
            'aria-valuenow': Math.round((100 * seconds) / length),
            'aria-valuetext': lengthOf(seconds / 60),
          },
          h('i', { style: `width:${(100 * seconds) / length}%` }),
        ),
        h('p', {}, [
          h('span', {}, clock(seconds)),
          h('span', {}, isPaused ? 'Paused' : 'Playing at 60× speed'),
          h('span', {}, clock(length)),
        ]),
      ]),
      h('button', { type: 'button', class: 'stop', 'data-button': 'stop' }, 'Stop'),
    ],
  );
}

const clock = (seconds: number): string =>
  `${Math.floor(seconds / 3600)}:${String(Math.floor(seconds / 60) % 60).padStart(2, '0')}`;
