/**
 * Builds a list from its events. One update (a step) can span several events. Only the last event has an id to resume
 * from, and the first has the id `0`. Neither the list nor the id is valid until the step is complete.
 */
import type { Bookmark, Favorite, Rating } from '../api-types.js';
import type { StreamedEvent } from './event-parser.js';

/** A film that was added, moved or removed since the previous `ListUpdate`. */
export interface Change {
  readonly type: 'added' | 'moved' | 'removed';
  readonly filmId: string;
}

/** What a listener of `favorites.follow` receives: the whole list, and the changes if they are known. */
export interface ListUpdate {
  /** The whole list in order. */
  readonly items: readonly Favorite[];
  /** The changes since the last update. Null if they are unknown because the whole list was reloaded. */
  readonly changes: readonly Change[] | null;
}

/** A favorite has `filmId` and `addedAt`, a bookmark or rating has `filmId` and `at`, and any other entry has `itemId` and `writtenAt`. */
export interface Listed extends Partial<Favorite & Bookmark & Rating> {
  readonly itemId?: string;
  readonly writtenAt?: string;
  readonly value?: unknown;
  /** Only in the response to a write with an age. */
  readonly isDiscarded?: boolean;
}

export type WithId = Pick<Listed, 'filmId' | 'itemId'>;

export const idOf = (item: WithId): string => item.filmId || item.itemId!;

export const valueOf = (item: Listed): unknown => (item.at ? item.stars || item.secondsWatched : item.value);

/** Identifies the write that created an entry. A map can get two values within one millisecond. */
export const writeOf = (item: Listed): string =>
  item.addedAt || (item.at ? `${item.at} ${valueOf(item) as number}` : item.writtenAt + JSON.stringify([item.value]));

/** A `ListUpdate` of any list. */
export interface Update {
  readonly items: readonly Listed[];
  readonly changes: readonly (WithId & Pick<Change, 'type'>)[] | null;
}

interface Placed extends Listed {
  readonly position: string;
  readonly degraded?: boolean;
}

const NOT_RESUMABLE = '0';
const KNOWN = /^(list|added|moved|removed)$/;

export class FollowedList {
  /** The event id to resume from, or null to start with the whole list. */
  lastEventId: string | null = null;
  /** The version that came with `lastEventId`. Gateways before 0.4.0 send none. */
  version: string | undefined;
  /** The entries by id, with their positions. */
  placed = new Map<string, Placed>();
  /** Whether the whole list has arrived. */
  isKnown = false;
  /** The changes since the last update, or null if listeners need the whole list. */
  changes: (WithId & Pick<Change, 'type'>)[] | null = null;

  /**
   * @returns true if the last step is known to be complete; otherwise any remaining events follow immediately
   * @throws SyntaxError if the data is not valid JSON, for example because a proxy corrupted it
   */
  take(events: readonly StreamedEvent[]): boolean {
    let isComplete = true;
    for (const { event, data, id, version } of events) {
      if (!KNOWN.test(event)) continue;
      const value = JSON.parse(data) as Placed & { readonly items: readonly Placed[] };
      if (event === 'list') {
        this.placed = new Map(value.items.map((item): [string, Placed] => [idOf(item), item]));
        this.changes = null;
        this.isKnown = true;
      } else {
        if (event === 'removed') this.placed.delete(idOf(value));
        else this.placed.set(idOf(value), value);
        if (this.changes) this.changes.push({ type: event as Change['type'], [value.filmId ? 'filmId' : 'itemId']: idOf(value) });
      }
      if (id !== undefined) [this.lastEventId, this.version] = [id === NOT_RESUMABLE ? null : id, version];
      isComplete = event === 'list' || this.lastEventId !== null;
    }
    return isComplete;
  }

  has(item: string): boolean {
    return this.placed.has(item);
  }

  /** Returns the changes since the last call, and the list, which is sorted when it is first read. Read it before the next `take`. */
  update(): Update {
    const { changes, placed } = this;
    this.changes = [];
    let items: readonly Listed[] | undefined;
    return {
      changes,
      get items() {
        return (items =
          items ||
          [...placed.values()]
            .sort((a, b) => compare(a.position, b.position) || compare(idOf(a), idOf(b)))
            .map(({ position: _position, degraded: _degraded, ...item }) => item));
      },
    };
  }
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Whether two lists would be displayed identically. */
export const isSameList = (a: readonly Listed[], b: readonly Listed[]): boolean =>
  a.length === b.length && a.every((item, index) => item === b[index] || shownOf(item) === shownOf(b[index]!));

const shownOf = (item: Listed): string => idOf(item) + !item.film + writeOf(item);
