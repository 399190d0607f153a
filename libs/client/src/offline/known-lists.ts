/** What this device last saw on the server. It serves reads while offline, and is the base of new changes. */
import type { Bookmark, Rating } from '../api-types.js';
import type { Cancel, ClientClock } from '../core/index.js';
import type { Change } from '../core/followed-list.js';
import { parsed } from '../outcome.js';
import type { ListState } from './conflict-rule.js';
import type { QueueStorage } from './interfaces.js';
import { type ShownChange, shows, withChanges } from './overlay.js';

export type Mark = Bookmark | Rating;
export type MarkList = 'bookmarks' | 'ratings';

/** Number of films per list whose bookmark or rating is remembered. */
const MARKS_MAX = 2_000;
/** A long list is expensive to store, so changes in quick succession are stored together. */
const SAVE_AFTER_MS = 200;

export class KnownLists {
  /** Null means that the film is known to have no value. The least recently seen film comes first. */
  readonly marks: Readonly<Record<MarkList, Map<string, Mark | null>>> = { bookmarks: new Map(), ratings: new Map() };
  private served: ListState | null = null;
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
  get favorites(): ListState | null {
    const { served, acknowledged } = this;
    if (!served || acknowledged.length === 0) return served;
    if (!this.merged) {
      const changed = new Set(acknowledged.map(({ filmId }) => filmId));
      const items = withChanges(served.items, acknowledged, undefined);
      this.merged = {
        version: null,
        items: items.map((item) => (changed.has(item.filmId) ? { ...item, position: undefined } : item)),
      };
    }
    return this.merged;
  }

  /** Damaged contents are ignored, because the server has the same data. */
  async load(): Promise<void> {
    try {
      const { favorites, marks } = parsed((await this.storage.getItem(this.key)) || '');
      const isIntact = (item: any): boolean =>
        typeof item.filmId === 'string' && typeof item.addedAt === 'string' && !!item.addedFrom;
      if (!this.served && favorites && favorites.items.every(isIntact)) this.served = favorites;
      for (const list of ['bookmarks', 'ratings'] as const) {
        for (const [film, mark] of marks[list]) {
          if (!this.marks[list].has(film) && (mark === null || mark.filmId === film)) this.marks[list].set(film, mark);
        }
      }
    } catch {
      // Nothing is stored.
    }
  }

  /** @param changes the events that led to this state, if it came from the stream */
  sawFavorites(list: ListState, changes: readonly Change[] | null = null): void {
    const heard = new Set((changes || []).map(({ filmId }) => filmId));
    this.served = list;
    this.keep(
      this.acknowledged.filter((change) => !shows(list.items, change) && !(change.type === 'move' && heard.has(change.filmId))),
    );
  }

  /** Shows a change until the server's list does, or until `forget` is called. */
  acknowledge(change: ShownChange): void {
    const others = this.acknowledged.filter(({ filmId }) => filmId !== change.filmId || change.type === 'move');
    const isShown = !!this.served && others.length === 0 && shows(this.served.items, change);
    this.keep(isShown ? others : [...others, change]);
  }

  isAwaited(change: ShownChange): boolean {
    return this.acknowledged.includes(change);
  }

  forget(change: ShownChange): void {
    this.keep(this.acknowledged.filter((each) => each !== change));
  }

  sawMark(list: MarkList, film: string, mark: Mark | null): void {
    const marks = this.marks[list];
    marks.delete(film);
    marks.set(film, mark && (({ film: _film, ...rest }) => rest)(mark));
    if (marks.size > MARKS_MAX) marks.delete(marks.keys().next().value!);
    this.saveSoon();
  }

  /** Forgets everything but the followed list, and deletes the stored copy. */
  async clear(): Promise<void> {
    this.keep([]);
    this.marks.bookmarks.clear();
    this.marks.ratings.clear();
    await this.unsave();
  }

  /** Deletes the stored copy. */
  async unsave(): Promise<void> {
    if (this.cancelSave) this.cancelSave();
    this.cancelSave = null;
    await this.storage.removeItem(this.key);
  }

  /** Stores any unsaved state now. A failure loses only the ability to read the lists offline after a restart. */
  save(): void {
    if (!this.cancelSave) return;
    this.cancelSave();
    this.cancelSave = null;
    const { bookmarks, ratings } = this.marks;
    const text = JSON.stringify({ favorites: this.favorites, marks: { bookmarks: [...bookmarks], ratings: [...ratings] } });
    (async () => this.storage.setItem(this.key, text))().catch(() => {});
  }

  private saveSoon(): void {
    this.cancelSave = this.cancelSave || this.clock.after(SAVE_AFTER_MS, () => this.save());
  }

  private keep(acknowledged: ShownChange[]): void {
    this.acknowledged = acknowledged;
    this.merged = null;
    this.saveSoon();
  }
}
