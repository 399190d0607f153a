/** Everything in which the favorites, the bookmarks and the ratings differ from a declared list. */
import { checkBody, checkId, checkNumber } from './check.js';
import { mistake } from './client-error.js';
import { idOf, type Listed } from './core/followed-list.js';

export interface NewItem {
  readonly itemId: string;
  readonly value?: unknown;
}

export interface ListShape {
  /** What the list holds. An entry has the field `filmId` or `itemId`. */
  readonly noun: 'film' | 'item';
  /** Set if the list has no event stream, batches or order. It is then written and remembered item by item. */
  readonly isItemwise?: true;
  /** Maximum number of calls in one batch. The API allows 500, but a batch must finish in time and fit in a retry token. */
  readonly batchMax: number;
  /** Returns the value to send. @throws ClientError if it is invalid */
  readonly checkValue: (value: unknown) => unknown;
  /** The query of a `set`. It makes a gateway reject the call for a set, which would keep its old value. */
  readonly setQuery?: string;
  readonly addBody: (position: unknown, value: unknown, device?: string) => object;
  readonly batchBody: (add: readonly NewItem[], remove: readonly string[], device?: string) => object;
  /** Returns the entry that a write at that time would create. */
  readonly entry: (id: string, value: unknown, at: string, device?: string) => Listed;
}

const DECLARED: ListShape = {
  noun: 'item',
  batchMax: 30,
  setQuery: '?kind=map',
  checkValue: checkBody,
  addBody: (position, value) => ({ position, value }),
  batchBody: (add, remove) => ({ add, remove }),
  entry: (itemId, value, writtenAt) => ({ itemId, ...(value !== undefined && { value }), writtenAt }),
};

const marks = (field: string, min: number, max: number): ListShape => ({
  ...DECLARED,
  noun: 'film',
  isItemwise: true,
  setQuery: undefined,
  checkValue: (value) => checkNumber(value, field, min, max),
  addBody: (_, value) => ({ [field]: value }),
  entry: (filmId, value, at) => ({ filmId, [field]: value, at }),
});

export const FILM_LISTS: ReadonlyMap<string, ListShape> = new Map<string, ListShape>()
  .set('favorites', {
    ...DECLARED,
    noun: 'film',
    batchMax: 100,
    addBody: (position, _, device) => ({ position, device }),
    batchBody: (add, remove, device) => ({ add: add.map(idOf), remove, device }),
    entry: (filmId, _, addedAt, device) => ({ filmId, addedAt, addedFrom: { zone: null, device: device || null } }),
  })
  .set('bookmarks', marks('secondsWatched', 0, 86_400))
  .set('ratings', marks('stars', 1, 5));

export const shapeOf = (key: string): ListShape => FILM_LISTS.get(key) || DECLARED;

/** Returns the key of a declared list: its name, or `GROUP/NAME`. The key of a film list is its name. */
export function listKey(name: unknown, group?: unknown): string {
  // A POST to `erase` erases the user.
  if (typeof name !== 'string' || FILM_LISTS.has(name) || !/^(?!erase$)[a-z][a-z\d-]*$/.test(name))
    throw mistake(`${JSON.stringify(name)} is not the name of a declared list`);
  return group === undefined ? name : `${checkId(group, 'group')}/${name}`;
}

export const splitKey = (key: string): [name: string, group?: string] => key.split('/').reverse() as [string];
