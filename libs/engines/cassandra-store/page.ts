/** Pure functions that validate page requests and select the items of a page. */
import { ITEMS_AT_ONCE_MAX, type ListReply, type ListRequest, TriptychError } from '@app/contracts';
import { foreignCursorError } from '@app/list-store';
import type { Place } from './partitions.js';
import type { ListTable } from './list-table.js';
import { comparePlaces } from './position.js';

export const PAGE_MAX_ITEMS = 500;
const CONDITIONS_MAX = 4;
/** If a value starts with this byte, the rest is a JSON object of attributes. */
const WITH_ATTRIBUTES = 1;

export type Page = Pick<ListReply, 'items' | 'more' | 'lookedTo' | 'fromEnd' | 'total'>;

/** @throws TriptychError REQUEST_INVALID or CURSOR_INVALID */
export function requireValidPage(request: ListRequest, table: ListTable): void {
  const { limit, after, where, fromEnd } = request;
  const foreign = foreignCursorError(request, 'triptych');
  if (foreign !== null) throw foreign;
  if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_MAX_ITEMS)
    throw invalid(`limit must be 1 to ${PAGE_MAX_ITEMS}, but is ${limit}`);
  if (fromEnd === true && (after !== undefined || where !== undefined))
    throw invalid('fromEnd cannot be combined with after or where');
  if (where === undefined) return;
  if (table.attributes !== true) throw invalid(`items of ${table.name} have no attributes to filter by`);
  if (Object.keys(where).length > CONDITIONS_MAX) throw invalid(`at most ${CONDITIONS_MAX} attributes are allowed in a filter`);
}

/** @throws TriptychError REQUEST_INVALID */
export function requireDistinct(items: readonly string[]): void {
  if (items.length >= 1 && items.length <= ITEMS_AT_ONCE_MAX && new Set(items).size === items.length) return;
  throw invalid(`expected 1 to ${ITEMS_AT_ONCE_MAX} distinct items`);
}

/** Returns the candidates for a page, in page order. */
export function placesFor<P extends Place>(places: readonly P[], { after, fromEnd, before }: ListRequest): P[] {
  const sorted = places.filter((place) => after === undefined || comparePlaces(place, after) > 0).sort(comparePlaces);
  return fromEnd === true ? sorted.filter((place) => before === undefined || comparePlaces(place, before) < 0).reverse() : sorted;
}

/** Returns whether the value has all the attributes in `where`. */
export function matches(value: Uint8Array, where: Readonly<Record<string, string>>): boolean {
  if (value[0] !== WITH_ATTRIBUTES) return false;
  try {
    const attributes: unknown = JSON.parse(Buffer.from(value.buffer, value.byteOffset + 1, value.byteLength - 1).toString());
    if (typeof attributes !== 'object' || attributes === null) return false;
    return Object.entries(where).every(
      ([name, wanted]) => Object.hasOwn(attributes, name) && (attributes as Record<string, unknown>)[name] === wanted,
    );
  } catch {
    return false;
  }
}

const invalid = (message: string): TriptychError => new TriptychError('REQUEST_INVALID', message);
