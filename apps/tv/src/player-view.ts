/** Renders the player, which covers the whole screen. */
import { endOf, type Playing } from './playback.js';
import { drawing, posterFor } from './poster-view.js';
import { h, type JSX } from './preact.js';
import { buttonAttributes } from './stage-view.js';
import { lengthOf } from './tv-film.js';
import { aheadOf, buttonsOf, filmOf, type PlayerButton, type TvModel } from './tv-model.js';

export function playerView(model: TvModel, { film: id, seconds, saved, isPaused }: Playing): JSX.Element {
  const film = filmOf(model, id);
  const [end, ahead] = [endOf(film, saved), aheadOf(model)];
  const percent = (100 * (seconds || 0)) / end;
  const { ground, ink } = posterFor(film).palette;
  const labels: Readonly<Record<PlayerButton, string>> = {
    rewind: '− 10 min',
    pause: isPaused ? 'Continue' : 'Pause',
    forward: '+ 10 min',
    ahead: `Jump to ${lengthOf((ahead || 0) / 60)}`,
    stop: 'Stop',
  };
  const attributes = { role: 'dialog', 'aria-label': `Playing ${film.title}`, style: `--ground:${ground};--ink:${ink}` };
  return h('section', { key: 'player', class: 'player', ...attributes }, [
    drawing(film, true),
    h('div', { class: 'progress' }, [
      h('h2', {}, film.title),
      ahead === null
        ? null
        : h('p', { role: 'alert' }, `Another device is at ${lengthOf(ahead / 60)}. That position is kept until you reach it.`),
      h(
        'div',
        {
          class: 'bar',
          role: 'progressbar',
          'aria-label': 'Watched',
          'aria-valuenow': Math.round(percent),
          'aria-valuetext': seconds === null ? 'unknown' : lengthOf(seconds / 60),
        },
        h('i', { style: `width:${percent}%` }),
      ),
      h('p', {}, [
        h('span', {}, seconds === null ? '–:––' : clock(seconds)),
        h('span', {}, seconds === null ? 'Finding your position …' : isPaused ? 'Paused' : 'Playing at 60× speed'),
        h('span', {}, film.runtimeMinutes ? clock(end) : 'Length unknown'),
      ]),
      h(
        'div',
        { class: 'buttons' },
        (buttonsOf(model) as PlayerButton[]).map((name) =>
          h('button', buttonAttributes(model, name, labels[name]), labels[name]),
        ),
      ),
    ]),
  ]);
}

const clock = (seconds: number): string =>
  `${Math.floor(seconds / 3600)}:${String(Math.floor(seconds / 60) % 60).padStart(2, '0')}`;
