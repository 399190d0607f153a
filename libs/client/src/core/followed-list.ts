/**
 * Builds a favorites list from its events. One update (a step) can span several events. Only the last event has an id to resume
 * from, and the first has the id `0`. Neither the list nor the id is valid until the step is complete.
 */
import type { Favorite } from '../api-types.js';
import type { StreamedEvent } from './event-parser.js';

export interface Change {
  readonly type: 'added' | 'moved' | 'removed';
  readonly filmId: string;
}

export interface ListUpdate {
  /** The whole list in order. */
  readonly items: readonly Favorite[];
  /** The changes since the last update. Null if they are unknown because the whole list was reloaded. */
  readonly changes: readonly Change[] | null;
}

interface PlacedFavorite extends Favorite {
  readonly position: string;
  readonly degraded?: boolean;
}

const NOT_RESUMABLE = '0';
const KNOWN = /^(list|added|moved|removed)$/;

export class FollowedList {
  /** The event id to resume from, or null to start with the whole list. */
  lastEventId: string | null = null;
  /** The entries by film id, with their positions. */
  placed = new Map<string, PlacedFavorite>();
  private changes: Change[] | null = null;

  /**
   * @returns true if the last step is known to be complete; otherwise any remaining events follow immediately
   * @throws SyntaxError if the data is not valid JSON, for example because a proxy corrupted it
   */
  take(events: readonly StreamedEvent[]): boolean {
    let isComplete = true;
    for (const { event, data, id } of events) {
      if (!KNOWN.test(event)) continue;
      const value = JSON.parse(data) as PlacedFavorite & { readonly items: readonly PlacedFavorite[] };
      if (event === 'list') {
        this.placed = new Map(value.items.map((favorite): [string, PlacedFavorite] => [favorite.filmId, favorite]));
        this.changes = null;
      } else {
        const { filmId } = value;
        if (event === 'removed') this.placed.delete(filmId);
        else this.placed.set(filmId, value);
        if (this.changes) this.changes.push({ type: event as Change['type'], filmId });
      }
      if (id !== undefined) this.lastEventId = id === NOT_RESUMABLE ? null : id;
      isComplete = event === 'list' || this.lastEventId !== null;
    }
    return isComplete;
  }

  has(film: string): boolean {
    return this.placed.has(film);
  }

  /** Returns the list, and the changes since the last call. */
  update(): ListUpdate {
    const { changes } = this;
    this.changes = [];
    const items = [...this.placed.values()].sort((a, b) => compare(a.position, b.position) || compare(a.filmId, b.filmId));
    return { items: items.map(({ position: _position, degraded: _degraded, ...favorite }) => favorite), changes };
  }
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** Whether two lists would be displayed identically. */
export function isSameList(a: readonly Favorite[], b: readonly Favorite[]): boolean {
  return (
    a.length === b.length &&
    a.every(
      ({ filmId, addedAt, film }, index) =>
        filmId === b[index]!.filmId && addedAt === b[index]!.addedAt && !film === !b[index]!.film,
    )
  );
}
