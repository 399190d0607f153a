/** Entry point: starts the TV, renders it after every change, and passes the browser's events to it. */
import { page } from './browser.js';
import { withFocusOn } from './focus.js';
import { isCharacter, pressInField, pressOf } from './keys.js';
import { h, render } from './preact.js';
import { Screen } from './screen.js';
import { readSetup } from './setup.js';
import { Tv } from './tv.js';
import type { Button } from './tv-model.js';
import { TvState } from './tv-state.js';

const { document } = page;

function listen(tv: Tv, state: TvState, screen: Screen): void {
  document.addEventListener('keydown', (event) => {
    const { dataset, value = '' } = event.target;
    const press = dataset['search'] === undefined ? pressOf(event) : pressInField(event, value);
    if (press !== null) {
      event.preventDefault();
      // A key that is held down may move the focus, but acts only once.
      if (!event.repeat || press.type === 'go' || press.type === 'tab') tv.press(press);
    } else if (isCharacter(event) && state.model.playing === null) {
      // Focus the search field before the browser inserts the character.
      state.update({ area: 'search' });
      screen.draw();
    }
  });
  document.addEventListener('click', ({ target, detail }) => {
    const clicked = target.closest('[data-button], [data-zone], [data-film]');
    if (!clicked) return;
    state.update(withFocusOn(state.model, clicked.dataset));
    const { button, zone } = clicked.dataset;
    if (button !== undefined) tv.push(button as Button);
    // A click from a screen reader opens the film as well as selecting it.
    else if (zone !== undefined || detail === 0) tv.press({ type: 'enter' });
  });
  document.addEventListener('input', ({ target }) => tv.search.type(target.value || ''));
  document.addEventListener('focusin', ({ target }) => state.update(withFocusOn(state.model, target.dataset)));
  // The `load` event of a poster does not bubble, so it is captured.
  document.addEventListener('load', ({ target }) => target.classList.add('loaded'), true);
}

const setup = readSetup(page);
try {
  const state = new TvState();
  const tv = new Tv(setup, state);
  listen(tv, state, new Screen(state, () => tv.zones.status()));
} catch (error) {
  if (Object(error).code !== 'REQUEST_INVALID') throw error;
  const problem = h('main', { class: 'problem', role: 'alert' }, [
    h('h1', {}, `“${setup.user}” is not a valid user id`),
    h('p', {}, 'An id has up to 128 characters: A to Z without accents, digits, and . _ ~ -. The id “me” is reserved.'),
    h('p', {}, 'Correct the “user” parameter in the address of this page.'),
  ]);
  render(problem, document.getElementById('tv')!);
}
