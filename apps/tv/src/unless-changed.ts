/**
 * Memoizes rendering. Preact skips an element that is the same object as last time, so a key press renders two cards instead of
 * two hundred, which would be visibly slow on old TVs.
 */
import type { JSX } from './preact.js';

const drawn = new Map<string, { readonly from: readonly unknown[]; readonly element: JSX.Element }>();

/**
 * @param name a key that is unique on the screen
 * @param from every value that `draw` depends on
 */
export function unlessChanged(name: string, from: readonly unknown[], draw: () => JSX.Element): JSX.Element {
  const last = drawn.get(name);
  if (last && last.from.length === from.length && last.from.every((value, index) => value === from[index])) return last.element;
  const element = draw();
  drawn.set(name, { from, element });
  return element;
}
