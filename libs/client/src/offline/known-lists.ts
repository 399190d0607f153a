/**
 * What this device last saw of one followed list; the copy of the favorites also holds the marks.
 * It serves reads while offline, and is the base of new changes.
 */
import type { Bookmark, Rating } from '../api-types.js';
import type { Cancel, ClientClock } from '../core/index.js';
import { idOf, isSameList, type Listed, type Named, writeOf } from '../core/followed-list.js';
import { parsed } from '../outcome.js';
import type { MarkList } from './change.js';
import type { ListState, Placed } from './conflict-rule.js';
import type { QueueStorage } from './interfaces.js';
import { type ShownChange, shows, withChanges } from './overlay.js';

export type Mark = Bookmark | Rating;

/** Number of films per list whose entry is remembered individually. */
const MARKS_MAX = 2_000;
/** A long list is expensive to store, so changes in quick succession are stored together. */
const SAVE_AFTER_MS = 200;

const withoutFilm = <Item extends Mark | Listed>({ film: _film, ...rest }: Item): Item => rest as Item;

/** The entries in a response: either the whole list, or entries by id, where null means that the item is absent. */
export type Reading = readonly Listed[] | Map<string, Listed | null>;

export class KnownLists {
  /** Null means that the film is known to have no value. The least recently seen film comes first. */
  readonly marks: Readonly<Record<MarkList, Map<string, Mark | null>>> = { bookmarks: new Map(), ratings: new Map() };
  /** Entries that were seen individually. Empty once the whole list is known. */
  readonly glimpsed = new Map<string, Listed | null>();
  /** Incremented by every update that makes a read in progress stale. */
  revision = 0;
  private served: ListState | null = null;
  /** A read result that differs from the streamed list. `follow` ignores it, because the stream would not correct stale data. */
  private ahead: ListState | null = null;
  /** The most recent storage operation, or null once it has finished. */
  private pending: Promise<unknown> | null = null;
  private isStored = false;
  /** Acknowledged changes that `served` does not show yet. */
  private acknowledged: ShownChange[] = [];
  private merged: ListState | null = null;
  private cancelSave: Cancel | null = null;

  constructor(
    private readonly storage: QueueStorage,
    private readonly key: string,
    private readonly clock: ClientClock,
  ) {}

  /** Null until the list has been seen. The same object is returned until the list changes. */
  get followed(): ListState | null {
    return (this.merged = this.merged || this.withAcknowledged(this.served));
  }

  /** Like `followed`, but includes the reads that the stream has not confirmed. */
  get latest(): ListState | null {
    return this.withAcknowledged(this.ahead) || this.followed;
  }

  /** Returns null if the film is known to be absent, and undefined if nothing is known about it. */
  entryOf(film: string): Placed | null | undefined {
    const list = this.latest;
    return list ? list.items.find((item) => idOf(item) === film) || null : this.glimpsed.get(film);
  }

  /** Damaged contents are ignored, because the server has the same data. */
  load(): Promise<unknown> {
    return this.inTurn(async () => {
      try {
        const { favorites, marks, glimpsed = [] } = parsed((await this.storage.getItem(this.key)) || '');
        const isIntact = (item: any): boolean =>
          typeof idOf(item) === 'string' && typeof ((item.addedFrom && item.addedAt) || item.writtenAt) === 'string';
        if (!this.served && favorites && favorites.items.every(isIntact)) this.served = favorites;
        for (const [film, item] of this.served ? [] : glimpsed)
          if (item === null || isIntact(item)) this.glimpsed.set(film, item);
        for (const list of ['bookmarks', 'ratings'] as const) {
          for (const [film, mark] of marks[list]) {
            if (!this.marks[list].has(film) && (mark === null || mark.filmId === film)) this.marks[list].set(film, mark);
          }
        }
      } catch {
        // Nothing is stored.
      }
    });
  }

  /** @param changes the events that led to this state, if it came from the stream */
  sawList(list: ListState, changes: readonly Named[] | null = null): void {
    const heard = new Set((changes || []).map(idOf));
    this.served = list;
    this.ahead = null;
    this.glimpsed.clear();
    this.revision++;
    this.keep(
      this.acknowledged.filter((change) => !shows(list.items, change) && !(change.type === 'move' && heard.has(idOf(change)))),
    );
  }

  /** @param isStreamed whether the followed list came from a stream, which sends only changes, even when it resumes */
  read(reading: Reading, isStreamed: boolean): void {
    const before = this.ahead || this.served;
    let items: readonly Placed[];
    if (!(reading instanceof Map)) items = reading;
    else if (!before) return reading.forEach((item, film) => this.remember(this.glimpsed, film, item));
    else {
      const byFilm = new Map(before.items.map((item) => [idOf(item), item]));
      reading.forEach((item, film) => {
        const known = byFilm.get(film);
        if (item && known && writeOf(known) === writeOf(item)) return;
        // A new value in a map keeps its place, whereas a film that was added again has moved.
        if (!item || item.filmId) byFilm.delete(film);
        if (item) byFilm.set(film, item);
      });
      items = [...byFilm.values()];
    }
    // A read has no version and no positions, so it must not replace an equal list that has them.
    if (before && isSameList(before.items.map(withoutFilm), items.map(withoutFilm)))
      return void (this.isStored || this.saveSoon());
    if (!isStreamed) return this.sawList({ items, version: null });
    this.ahead = { items, version: null };
    this.saveSoon();
  }

  /** Shows a change until the server's list does, or until `forget` is called. */
  acknowledge(change: ShownChange): void {
    const others = this.acknowledged.filter((each) => idOf(each) !== idOf(change) || change.type === 'move');
    const isShown = !!this.served && others.length === 0 && shows(this.served.items, change);
    // If this change undoes one that the stream has not shown, the list looks as before, but its version has changed.
    if (others.length < this.acknowledged.length) this.dropVersion();
    if (isShown) this.ahead = null;
    if (isShown) this.revision++;
    if (!this.served) this.remember(this.glimpsed, idOf(change), change.entry || null);
    this.keep(isShown ? others : [...others, change]);
  }

  isAwaited(change: ShownChange): boolean {
    return this.acknowledged.includes(change);
  }

  forget(change: ShownChange): void {
    this.dropVersion();
    this.keep(this.acknowledged.filter((each) => each !== change));
  }

  sawMark(list: MarkList, film: string, mark: Mark | null): void {
    this.remember(this.marks[list], film, mark);
  }

  /** Forgets everything but the followed list, and deletes the stored copy. */
  async clear(): Promise<void> {
    this.keep([]);
    this.revision++;
    this.ahead = null;
    this.glimpsed.clear();
    this.marks.bookmarks.clear();
    this.marks.ratings.clear();
    await this.unsave();
  }

  /** Deletes the stored copy. */
  async unsave(): Promise<void> {
    if (this.cancelSave) this.cancelSave();
    this.cancelSave = null;
    this.isStored = false;
    await this.inTurn(async () => this.storage.removeItem(this.key));
  }

  /** Stores any unsaved state now. A failure loses only the ability to read the lists offline after a restart. */
  async save(): Promise<void> {
    if (!this.cancelSave) return void (await this.pending);
    this.cancelSave();
    this.cancelSave = null;
    this.isStored = true;
    await this.inTurn(async () => {
      // The key `favorites` is kept for compatibility with earlier releases.
      const favorites = this.latest;
      const marks = { bookmarks: [...this.marks.bookmarks], ratings: [...this.marks.ratings] };
      await this.storage.setItem(this.key, JSON.stringify({ favorites, marks, glimpsed: [...this.glimpsed] }));
    }).catch(() => (this.isStored = false));
  }

  /** Runs storage operations in order. If none is pending, `access` starts synchronously, because the page may be closing. */
  private inTurn(access: () => Promise<unknown>): Promise<unknown> {
    const result = this.pending ? this.pending.then(access) : access();
    const end = (): void => void (this.pending === pending && (this.pending = null));
    const pending: Promise<void> = (this.pending = result.then(end, end));
    return result;
  }

  private dropVersion(): void {
    this.served = this.served && { ...this.served, version: null };
  }

  private withAcknowledged(list: ListState | null): ListState | null {
    const { acknowledged } = this;
    if (!list || acknowledged.length === 0) return list;
    const changed = new Set(acknowledged.map(idOf));
    const items = withChanges(list.items, acknowledged);
    return { version: null, items: items.map((item) => (changed.has(idOf(item)) ? { ...item, position: undefined } : item)) };
  }

  private remember<Item extends Mark | Listed>(items: Map<string, Item | null>, film: string, item: Item | null): void {
    items.delete(film);
    items.set(film, item && withoutFilm(item));
    if (items.size > MARKS_MAX) items.delete(items.keys().next().value!);
    this.saveSoon();
  }

  private saveSoon(): void {
    this.cancelSave = this.cancelSave || this.clock.after(SAVE_AFTER_MS, () => void this.save());
  }

  private keep(acknowledged: ShownChange[]): void {
    this.acknowledged = acknowledged;
    this.merged = null;
    this.saveSoon();
  }
}
