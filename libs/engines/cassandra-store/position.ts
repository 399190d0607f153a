/**
 * Positions are strings that sort in list order. A position at either end is derived from the write's stamp, which exceeds every
 * stamp in the row, so adding an item does not require reading the others. A position between two items is a fraction between
 * theirs.
 *
 *     h            9 digits of (MAX - stamp)   mark      first
 *     t            9 digits of the stamp       mark      last
 *     a fraction   9 digits of the stamp       mark ...  between two items (fraction-between.ts)
 *
 * The mark identifies the writing process. It keeps the positions of concurrent writers distinct, so there is always room between
 * two items. The digits are in ASCII order. Every position starts with a letter from h to t, whereas the built-in engine uses
 * capitals.
 */
import { fractionBetween, type Placement, POSITION_DIGITS as DIGITS, TriptychError } from '@app/contracts';
import type { Random } from '@app/time';
import type { Place } from './partitions.js';

const BASE = DIGITS.length;
const STAMP_DIGITS = 9;
const MARK_DIGITS = 4;

/**
 * Returns a random mark for this process. The mark never ends in 0, because no position would fit between a string such as "x"
 * and "x0".
 */
export function writerMark(random: Random): string {
  const below = (count: number): number => Math.floor(count * random.fraction());
  return Array.from({ length: MARK_DIGITS }, (_, at) => DIGITS[at < MARK_DIGITS - 1 ? below(BASE) : 1 + below(BASE - 1)]).join(
    '',
  );
}

export const lastPosition = (stamp: number, mark: string): string => `t${digitsOf(stamp)}${mark}`;
export const firstPosition = (stamp: number, mark: string): string => `h${digitsOf(Number.MAX_SAFE_INTEGER - stamp)}${mark}`;

/** Returns whether the placement refers to another item. */
export const hasNeighbour = (placement: Placement | undefined): boolean => typeof placement === 'object';

export const comparePlaces = (a: Place, b: Place): number => compareText(a.position, b.position) || compareText(a.item, b.item);

/**
 * Returns the new position of `item`. The item's current position is ignored when looking for neighbours.
 * @param places the whole list, if the placement names a neighbour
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
  const position = fractionBetween(low.position, high.position, `${digitsOf(stamp)}${mark}`);
  if (position !== null) return position;
  throw new TriptychError('POSITION_EXHAUSTED', `there is no room left beside ${neighbour}`, { neighbour });
}

const compareText = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

function digitsOf(number: number): string {
  let digits = '';
  for (let rest = number; rest > 0; rest = Math.floor(rest / BASE)) digits = DIGITS[rest % BASE] + digits;
  return digits.padStart(STAMP_DIGITS, '0');
}
