/**
 * The orders in which a list can be read. Each order is total, and an item's key in it does not depend on other items. A cursor
 * can therefore hold a key, and the next page is whatever follows that key, even if the cursor's own item has been removed (keyset
 * pagination). An offset would shift with every add and removal.
 */

export interface ListOrder {
  readonly sort: 'position' | 'added' | 'title';
  readonly order: 'asc' | 'desc';
}

export const LIST_ORDER: ListOrder = { sort: 'position', order: 'asc' };

/** Keys are compared field by field. */
export interface SortKey {
  /** The date or the title. Null when sorting by position, and for a film that is not in the catalog. */
  readonly value: string | null;
  /** Empty when sorting by title. Dates need it, because the films of a batch share one date but have an order. */
  readonly position: string;
  readonly item: string;
  /**
   * Set in a cursor whose order ignores the leading punctuation of titles. Earlier releases did not ignore it, and paging that
   * began there must continue in that order, or it would skip films.
   */
  readonly isTrimmed?: true;
}

/** Titles are compared by this many UTF-16 code units, so that a cursor has a bounded size. */
export const TITLE_KEY_LENGTH = 200;

/** Removes leading punctuation and symbols, unless the title has nothing else. */
export const trimmedTitle = (title: string): string => title.replace(/^[^\p{L}\p{N}]+(?=[\p{L}\p{N}])/u, '');

/** The locale is fixed, because all gateways must agree. English uses Unicode's default order, without tailoring. */
const { compare: compareTitles } = new Intl.Collator('en', { numeric: true, sensitivity: 'base' });

const compareAscii = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Compares in ascending order, with null last. Dates are ISO 8601 in UTC, which sorts as text. */
export function compareValues(sort: ListOrder['sort'], a: SortKey['value'], b: SortKey['value']): number {
  if (a === b) return 0;
  if (a === null || b === null) return a === null ? 1 : -1;
  return sort === 'title' ? compareTitles(a, b) : compareAscii(a, b);
}

export const comparePlaces = (a: Omit<SortKey, 'value'>, b: Omit<SortKey, 'value'>): number =>
  compareAscii(a.position, b.position) || compareAscii(a.item, b.item);
