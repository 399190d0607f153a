/**
 * Marks in the replicated store: one table per kind of mark, one row per user, and one item per film. Bookmarks and ratings
 * differ only in their table and in the meaning of the value.
 *
 * Format: version 1, then JSON {"<name of the value>": number}. The store can search attributes in this format, and records when
 * each mark was last set.
 *
 * Setting a bookmark also moves it to the end of the row and adds `"last": 1`, so that the latest bookmarks can be found without
 * a full read. Bookmarks from older releases lack this field, and are ordered by when each film was first bookmarked.
 */
import { map } from 'rxjs';
import { type RowKey, TriptychError } from '@app/contracts';
import type { ListReply, ListStore } from '@app/list-store';
import type { Bookmark, BookmarksService, FilmMarks, Rating, RatingsService } from './film-marks.js';
import { isoOf, listCalls, type ListFormat, type RowStore } from '@app/services';

export interface MarkKind<Mark> {
  readonly table: string;
  /** The value's name in the store and in errors. */
  readonly name: string;
  /** The inclusive range of the integer value. */
  readonly min: number;
  readonly max: number;
  /** Whether setting a mark moves it to the end of the list. */
  readonly latestLast?: boolean;
  readonly markOf: (film: string, value: number, at: string) => Mark;
}

export const BOOKMARKS: MarkKind<Bookmark> = {
  table: 'bookmarks',
  name: 'secondsWatched',
  min: 0,
  max: 86_400,
  latestLast: true,
  markOf: (film, secondsWatched, at) => ({ film, secondsWatched, at }),
};

export const RATINGS: MarkKind<Rating> = {
  table: 'ratings',
  name: 'stars',
  min: 1,
  max: 5,
  markOf: (film, stars, at) => ({ film, stars, at }),
};

export const MARK_NAMES = { item: 'film', items: 'films', entry: 'mark', entries: 'marks' } as const;

type MarkStore = Pick<ListStore, 'write' | 'list' | 'get'>;

export const storedBookmarks = (listStore: MarkStore): BookmarksService => storedMarks(listStore, BOOKMARKS);
export const storedRatings = (listStore: MarkStore): RatingsService => storedMarks(listStore, RATINGS);

/** Adds REQUEST_INVALID to the store's errors, if a value is not an integer in the kind's range. */
export function storedMarks<Mark>(listStore: MarkStore, kind: MarkKind<Mark>): FilmMarks<Mark, number> {
  const format: ListFormat<Mark, typeof MARK_NAMES, { readonly value: number }> = {
    names: MARK_NAMES,
    rowOf: (user) => marksRow(kind, user),
    encode: ({ value }) => encodeMark(kind, inRange(kind, value)),
    entryOf({ item, value, writtenAtMs }) {
      const read = decodeMark(kind, value);
      return read === null ? null : kind.markOf(item, read, isoOf(writtenAtMs));
    },
  };
  const { add, set, remove, lookup, page } = listCalls(format, listStore as RowStore);
  if (!kind.latestLast) return { set, remove, lookup, page };
  const latest = listCalls(format, {
    list: (request, context) => listStore.list(request, context).pipe(map(inOrder)),
  } as RowStore);
  return {
    set: (request, context) => add({ ...request, position: 'last' }, context),
    remove,
    lookup,
    page: (request, context) => (request.fromEnd ? latest.page : page)(request, context),
  };
}

/** Truncates a `fromEnd` page at the first mark from an older release, because newer marks may precede it in the row. */
function inOrder(reply: ListReply): ListReply {
  const end = reply.fromEnd && reply.more ? reply.items.findIndex(({ value }) => !isPlacedLast(value)) : -1;
  return end === -1 ? reply : { ...reply, items: reply.items.slice(0, end) };
}

export const marksRow = ({ table }: Pick<MarkKind<unknown>, 'table'>, user: string): RowKey => ({ table, row: user });

const VERSION = 1;

export function encodeMark({ name, latestLast }: MarkKind<unknown>, value: number): Uint8Array {
  return Buffer.from(`\u0001${JSON.stringify({ [name]: value, ...(latestLast && { last: 1 }) })}`);
}

const isPlacedLast = (value: Uint8Array): boolean => bufferOf(value).includes('"last":1');

/** Returns null for an unknown version or corrupt bytes, so that the mark is skipped and the others are still listed. */
export function decodeMark({ name }: MarkKind<unknown>, bytes: Uint8Array): number | null {
  if (bytes[0] !== VERSION) return null;
  try {
    const value = (JSON.parse(bufferOf(bytes).toString('utf8', 1)) as Record<string, unknown>)[name];
    return typeof value === 'number' ? value : null;
  } catch {
    return null;
  }
}

const bufferOf = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);

function inRange({ name, min, max }: MarkKind<unknown>, value: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new TriptychError('REQUEST_INVALID', `${name}: expected an integer from ${min} to ${max}`, { min, max });
}
