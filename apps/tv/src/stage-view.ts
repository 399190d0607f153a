/** Renders the selected film and its buttons, or says why no film is selected. */
import { isFinished } from './playback.js';
import { drawing, posterFor } from './poster-view.js';
import { h, type JSX } from './preact.js';
import { factsOf, lengthOf, type TvFilm } from './tv-film.js';
import {
  type Button,
  buttonsOf,
  type FilmButton,
  filmOf,
  isInList,
  neighbourOf,
  searchTitleOf,
  STARS,
  starsOf,
  type TvModel,
} from './tv-model.js';

export function stageView(model: TvModel): JSX.Element {
  if (model.film === null) {
    const [title, advice] = whyEmpty(model);
    return h('section', { key: 'stage', class: 'stage' }, [
      h('h2', { class: title.length > 34 ? 'long' : '' }, title),
      h('p', { class: 'facts' }, advice),
    ]);
  }
  const film = filmOf(model, model.film);
  const buttons = buttonsOf(model.playing ? { ...model, playing: null } : model).filter((name) => !name.startsWith('star'));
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
    h('div', { key: 'buttons', class: 'buttons', role: 'toolbar', 'aria-label': film.title }, [
      ...buttons.map((button) => filmButtonView(model, film, button as FilmButton)),
      ratingView(model),
    ]),
  ]);
}

function whyEmpty(model: TvModel): readonly [title: string, advice: string] {
  const { search, found, home } = model;
  if (search !== '') {
    const advice = found === 'waiting' ? '' : found === 'failed' ? 'Retrying …' : 'Check the spelling, or try fewer words.';
    return [searchTitleOf(model), advice];
  }
  return home.isPartial
    ? ['Loading films …', '']
    : ['No films yet', 'Films appear here as soon as they are added to the catalog.'];
}

/** Returns the attributes that every button has. */
export const buttonAttributes = (model: TvModel, button: Button, label: string): Record<string, unknown> => ({
  key: button,
  type: 'button',
  'aria-label': label,
  class: (model.area === 'buttons' || model.area === 'player') && model.button === button ? 'on' : '',
  'data-button': button,
});

function filmButtonView(model: TvModel, film: TvFilm, button: FilmButton): JSX.Element {
  const isIn = isInList(model, film.id);
  const [icon, label] = {
    list: isIn ? ['✓', 'Remove from my list'] : ['+', 'Add to my list'],
    play: ['▶', playLabelOf(model, film)],
    earlier: ['←', 'Earlier'],
    later: ['→', 'Later'],
  }[button];
  const isDisabled = (button === 'earlier' || button === 'later') && neighbourOf(model, button) === undefined;
  return h('button', { ...buttonAttributes(model, button, label!), 'aria-disabled': isDisabled ? 'true' : null }, [
    h('span', { class: `icon ${button}`, 'aria-hidden': 'true' }, icon),
    h('span', {}, label),
  ]);
}

function playLabelOf({ positions, unknownPosition }: TvModel, film: TvFilm): string {
  const seconds = positions.get(film.id);
  if (!seconds) return seconds === undefined && unknownPosition === film.id ? 'Play (position unknown)' : 'Play';
  return isFinished(film, seconds) ? 'Play again' : `Resume at ${lengthOf(seconds / 60)}`;
}

function ratingView(model: TvModel): JSX.Element {
  const stars = starsOf(model);
  const caption = stars === undefined ? '' : stars === null ? 'Rating unknown' : stars === 0 ? 'Not rated' : 'Your rating';
  return h('div', { key: 'rating', class: 'rating', role: 'group', 'aria-label': caption || 'Rating' }, [
    ...STARS.map((button, index) =>
      h(
        'button',
        { ...buttonAttributes(model, button, `Rate ${index + 1} of 5`), 'aria-pressed': String(stars === index + 1) },
        index < (stars || 0) ? '★' : '☆',
      ),
    ),
    h('span', { key: 'caption' }, caption),
  ]);
}
