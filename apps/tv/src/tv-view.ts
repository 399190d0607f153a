/** Renders the screen from the model. Elements carry data attributes instead of handlers; main.ts dispatches the events. */
import { nameOf } from './messages.js';
import { playerView } from './player-view.js';
import { h, type JSX } from './preact.js';
import { rowsView, type Seen } from './rows-view.js';
import { stageView } from './stage-view.js';
import { filmOf, type TvModel } from './tv-model.js';
import type { ZonesStatus } from './zones.js';
import { zonesView } from './zones-view.js';

export function tvView(model: TvModel, zones: ZonesStatus, seen: Seen): JSX.Element {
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
      zonesView(model, zones),
    ]),
    stageView(model),
    rowsView(model, seen),
    model.playing && playerView(model, model.playing),
    h('div', { key: 'messages', class: 'messages', role: 'status', 'aria-atomic': 'false' }, [
      unsavedView(model),
      ...model.alerts.map((text) => h('p', { key: text, class: 'alert' }, text)),
      model.note === '' ? null : h('p', { key: 'note' }, model.note),
    ]),
    // screen.ts measures the margin beside the rows with this invisible element.
    h('i', { key: 'edge', class: 'edge', 'aria-hidden': 'true' }),
  ]);
}

/** A removed film has no card, so only this line shows that its removal is still waiting. */
function unsavedView(model: TvModel): JSX.Element | null {
  const names = Array.from(new Set(model.unsaved.map((change) => nameOf(change, filmOf(model, change.filmId).title))));
  if (names.length === 0) return null;
  const more = names.length > 2 ? ` and ${names.length - 2} more` : '';
  return h('p', { key: 'unsaved', class: 'waiting' }, `Not saved yet: ${names.slice(-2).join(', ')}${more}. Retrying …`);
}
