/** Formats numbers compactly, with a stable width for values that change every second. */

/** Returns `0.4 ms`, `12 ms` or `1.2 s`, or a dash for null. */
export function milliseconds(ms: number | null): string {
  if (ms === null) return '–';
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

/** Returns `0`, `0.4`, `12` or `1.2k`. */
export function rate(perSecond: number): string {
  if (perSecond === 0) return '0';
  if (perSecond < 10) return perSecond.toFixed(1);
  return perSecond < 1_000 ? String(Math.round(perSecond)) : `${(perSecond / 1_000).toFixed(1)}k`;
}

/** @param share 0 to 1 */
export const percent = (share: number): string => `${Math.round(100 * share)}%`;

/** Shortens a dot to a form such as `8f3a:12`. Four digits are enough to distinguish the actors of one row. */
export function shortDot(dot: string): string {
  const [actor = '', counter = ''] = dot.split(':');
  return `${actor.slice(0, 4)}:${counter}`;
}

/** Returns a time such as `12:03:59`, in the browser's time zone. */
export function timeOfDay(ms: number): string {
  const date = new Date(ms);
  return [date.getHours(), date.getMinutes(), date.getSeconds()].map((part) => String(part).padStart(2, '0')).join(':');
}

export const plural = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
