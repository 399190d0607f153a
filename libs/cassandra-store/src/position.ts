/**
 * Places in a list, as text that sorts like the list. A place at an end comes from the stamp of the write, which is higher than all stamps of
 * the row, so an item is added without reading the others. A place between two neighbours is a fraction between theirs.
 *
 *     h  9 digits of (MAX - stamp)   mark      first
 *     t  9 digits of the stamp       mark      last
 *     a fraction   9 digits of the stamp  mark      between two others
 *
 * The mark belongs to the writing process. With it, two writers who choose one place never write equal positions, and there is always room
 * between two items. The digits are those of ASCII in ascending order. All begin with a letter from h to t, so they can be told apart from places
 * of our own store, which begin with capitals.
 */
import { type Placement, TriptychError } from '@app/contracts';
import type { Random } from '@app/time';
import type { Place } from './cells.js';

const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const BASE = DIGITS.length;
const STAMP_DIGITS = 9;
const MARK_DIGITS = 4;
/** A longer position is refused: too many items were put at that place. */
const LENGTH_MAX = 256;

/** Of one process. It never ends in the digit 0, because nothing sorts directly below that. */
export function writerMark(random: Random): string {
  const below = (count: number): number => Math.floor(count * random.fraction());
  return Array.from({ length: MARK_DIGITS }, (_, at) => DIGITS[at < MARK_DIGITS - 1 ? below(BASE) : 1 + below(BASE - 1)]).join(
    '',
  );
}

export const lastPosition = (stamp: number, mark: string): string => `t${digitsOf(stamp)}${mark}`;
export const firstPosition = (stamp: number, mark: string): string => `h${digitsOf(Number.MAX_SAFE_INTEGER - stamp)}${mark}`;

/** Whether the place depends on other items than the one that is placed. */
export const hasNeighbour = (placement: Placement | undefined): boolean => typeof placement === 'object';

export const comparePlaces = (a: Place, b: Place): number => compareText(a.position, b.position) || compareText(a.item, b.item);

/**
 * Where `item` goes. It does not count as a neighbour of others.
 * @param places of the whole list if the placement names a neighbour
 * @throws TriptychError NEIGHBOUR_NOT_FOUND, or POSITION_EXHAUSTED if there is no room
 */
export function positionFor(item: string, placement: Placement, places: readonly Place[], stamp: number, mark: string): string {
  if (placement === 'first') return firstPosition(stamp, mark);
  if (placement === 'last') return lastPosition(stamp, mark);
  const neighbour = 'before' in placement ? placement.before : placement.after;
  const found = places.find((place) => place.item === neighbour);
  if (found === undefined) throw new TriptychError('NEIGHBOUR_NOT_FOUND', `${neighbour} is not in the list`, { neighbour });
  if (neighbour === item) return found.position;
  const others = places.filter((place) => place.item !== item).sort(comparePlaces);
  const at = others.indexOf(found);
  const [low, high] = 'before' in placement ? [others[at - 1], found] : [found, others[at + 1]];
  if (low === undefined) return firstPosition(stamp, mark);
  if (high === undefined) return lastPosition(stamp, mark);
  const position = low.position < high.position ? `${midpoint(low.position, high.position)}${digitsOf(stamp)}${mark}` : '';
  if (position > low.position && position < high.position && position.length <= LENGTH_MAX) return position;
  throw new TriptychError('POSITION_EXHAUSTED', `there is no room left beside ${neighbour}`, { neighbour });
}

/** Digits above `low`, and below `high` whatever follows them. */
function midpoint(low: string, high: string): string {
  let digits = '';
  for (let at = 0, isBelow = false; ; at++) {
    const from: number = digitAt(low, at, 0);
    const to: number = isBelow ? BASE : digitAt(high, at, BASE);
    if (to - from > 1) return digits + DIGITS[(from + to) >> 1];
    digits += DIGITS[from];
    isBelow ||= from < to;
  }
}

const digitAt = (text: string, at: number, beyond: number): number => (at < text.length ? DIGITS.indexOf(text[at]!) : beyond);
const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function digitsOf(number: number): string {
  let digits = '';
  for (let rest = number; rest > 0; rest = Math.floor(rest / BASE)) digits = DIGITS[rest % BASE] + digits;
  return digits.padStart(STAMP_DIGITS, '0');
}
