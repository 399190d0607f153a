/** Entry point: renders the cached screen, loads fresh data from the cluster, and follows the list. */
import { type BrowserEvent, page } from './browser.js';
import { isLetter, pressInField, pressOf } from './keys.js';
import { readSetup } from './setup.js';
import { Tv } from './tv.js';

const tv = new Tv(readSetup(page));
const { document } = page;

document.addEventListener('keydown', (event) => {
  const { value } = event.target;
  const press = value !== undefined && event.target.dataset['search'] !== undefined ? pressInField(event, value) : pressOf(event);
  // Focus the search field before the browser inserts the letter.
  if (press === null && isLetter(event)) tv.beginSearch();
  if (press === null) return;
  event.preventDefault();
  tv.press(press);
});
document.addEventListener('click', (event) => {
  const at = (name: string): string | undefined => {
    const found = event.target.closest(`[data-${name}]`);
    return found ? found.dataset[name] : undefined;
  };
  const [film, row, button, zone] = [at('film'), at('row'), at('button'), at('zone')];
  if (button !== undefined) tv.pushButton(button);
  else if (zone !== undefined) tv.press({ type: 'zone', index: Number(zone) });
  else if (film !== undefined && row !== undefined) {
    tv.choose(row, film);
    // A click from a screen reader opens the film as well as selecting it.
    if (event.detail === 0) tv.press({ type: 'enter' });
  }
});
document.addEventListener('input', ({ target }) => tv.searchFor(target.value || ''));
/** The browser moves the focus on Tab, so the model has to follow. */
document.addEventListener('focusin', ({ target }: BrowserEvent) => tv.focused(target.dataset));
// The `load` event of a poster does not bubble, so it is captured.
document.addEventListener('load', ({ target }) => target.classList.add('loaded'), true);
page.addEventListener('resize', () => tv.resized());
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) tv.refresh();
});
tv.start();
