/** What this device last saw of one list. It serves reads while offline, and is the base of new changes. */
import type { Cancel, ClientClock } from '../core/index.js';
import { type FollowedList, idOf, isSameList, type Listed, type Update, type WithId } from '../core/followed-list.js';
import type { GatewayTimes } from '../gateway-times.js';
import { isPartial } from './change.js';
import { isSameWrite, type ListStamp, type ListState, listStampOf, type Placed } from './conflict-rule.js';
import { EntryList } from './entry-list.js';
import type { QueueStorage } from './interfaces.js';
import type { ShownChange } from './overlay.js';
import { type Copy, StoredCopy } from './stored-copy.js';

/** Number of items whose entry is remembered individually. */
const SINGLES_MAX = 2_000;
/** Changes in quick succession are stored together. */
const SAVE_AFTER_MS = 200;
/** A save compares every entry with the stored one, so the next save waits this long for each. */
const SAVE_ENTRY_MS = 0.2;

const withoutFilm = ({ film: _film, ...rest }: Listed): Listed => rest;

/** The entries in a response: either the whole list, or entries by id, where null means that the item is absent. */
export type Reading = readonly Listed[] | Map<string, Listed | null>;

export class KnownLists {
  /** Entries that were seen individually, least recent first; null means absent. Empty once the whole list is known. */
  readonly singles = new Map<string, Listed | null>();
  /**
   * The bookmarks whose last lookup failed, each with its `entryOf` at that time. The user may not have seen a later entry, so the
   * next change is based on that one, and is checked like a delayed change.
   */
  readonly unconfirmed = new Map<string, Listed | null | undefined>();
  /** Incremented by every update that makes a read in progress stale. */
  revision = 0;
  /** Incremented whenever anything that the device shows may have changed. */
  edition = 0;
  /** The `onlineMs` for changes that are made after a restart, until a gateway responds. */
  onlineMs = 0;
  /** Resolves once the stored copy has been read, and is null from then on. */
  loading: Promise<unknown> | null;
  private served: EntryList | null = null;
  /** A read result that differs from the streamed list. `follow` ignores it, because the stream would not correct stale data. */
  private ahead: EntryList | null = null;
  /** The most recent storage operation, or null once it has finished. */
  private pending: Promise<unknown> | null = null;
  private isStored = false;
  /** Acknowledged changes that `served` does not show yet. */
  private acknowledged: ShownChange[] = [];
  /** What has been derived from this edition. */
  private derived: { followed?: EntryList | null; ahead?: EntryList | null; stamp?: ListStamp } = {};
  private readonly stored: StoredCopy;
  private cancelSave: Cancel | null = null;
  private nextSaveMs = -Infinity;

  /** @param earlier reads the single entries from where earlier releases stored them */
  constructor(
    storage: QueueStorage,
    key: string,
    private readonly clock: ClientClock,
    private readonly times: GatewayTimes,
    earlier?: () => Promise<unknown>,
  ) {
    this.stored = new StoredCopy(storage, key);
    this.loading = this.load(earlier).then(() => (this.loading = null));
  }

  /** Null until the list has been seen. The list may change in place. */
  get followed(): EntryList | null {
    return (this.derived.followed = this.derived.followed || this.withAcknowledged(this.served));
  }

  /** Like `followed`, but includes the reads that the stream has not confirmed. */
  get latest(): EntryList | null {
    return (this.derived.ahead = this.derived.ahead || this.withAcknowledged(this.ahead)) || this.followed;
  }

  /** The list as the stream last showed it. */
  get streamed(): EntryList | null {
    return this.served && this.served.source ? this.served : null;
  }

  /** Summarizes `latest`, or `partial` for an itemwise list. */
  stamp(isItemwise: boolean): ListStamp | null {
    const list = isItemwise ? this.partial : this.latest;
    return list && (this.derived.stamp = this.derived.stamp || listStampOf(list));
  }

  /** The entries in `singles` that exist. */
  get partial(): ListState {
    return { items: [...this.singles.values()].filter(Boolean) as Listed[], version: null };
  }

  /** Returns null if the film is known to be absent, and undefined if nothing is known about it. */
  entryOf(film: string): Placed | null | undefined {
    const list = this.latest;
    return list ? list.get(film) : this.singles.get(film);
  }

  /** Damaged contents are ignored, because the server has the same data. */
  private load(earlier?: () => Promise<unknown>): Promise<unknown> {
    return this.inOrder(async () => {
      try {
        const copy = await this.stored.load();
        const { favorites, glimpsed: singles = [], onlineMs = 0 } = copy || ({ glimpsed: earlier && (await earlier()) } as Copy);
        this.onlineMs = +onlineMs || 0;
        const isIntact = (item: Listed): boolean =>
          typeof idOf(item) === 'string' && typeof ((item.addedFrom && item.addedAt) || item.writtenAt || item.at) === 'string';
        if (!this.served && favorites && favorites.items.every(isIntact))
          this.served = new EntryList(favorites.items, favorites.version);
        for (const [id, item] of this.served ? [] : singles) if (item === null || isIntact(item)) this.singles.set(id, item);
        if (!copy && this.singles.size > 0) this.saveSoon();
      } catch {
        // Nothing is stored.
      }
      this.changed();
    });
  }

  /** Takes a step of the stream. */
  sawStep(list: FollowedList, step: Update): void {
    this.serve(EntryList.afterStep(this.served, list, step), step.changes || []);
  }

  /** Takes a list that did not come from the stream. */
  sawList(items: readonly Listed[]): void {
    this.serve(new EntryList(items), []);
  }

  /** @param changes the events that led to this state */
  private serve(list: EntryList, changes: readonly WithId[]): void {
    const heard = new Set(changes.map(idOf));
    this.served = list;
    this.ahead = null;
    this.singles.clear();
    this.revision++;
    this.keep(this.acknowledged.filter((change) => !list.shows(change) && !(change.type === 'move' && heard.has(idOf(change)))));
  }

  /** @param isStreamed whether the followed list came from a stream, which sends only changes, even when it resumes */
  read(reading: Reading, isStreamed: boolean): void {
    const before = this.ahead || this.served;
    let items: readonly Placed[];
    if (!(reading instanceof Map)) items = reading;
    else if (!before) return reading.forEach((item, film) => this.remember(film, item));
    else if ([...reading].every(([film, item]) => isSameWrite(before.get(film), item))) items = before.items;
    else {
      const byFilm = new Map(before.items.map((item) => [idOf(item), item]));
      reading.forEach((item, film) => {
        if (isSameWrite(before.get(film), item)) return;
        // A new value in a map keeps its place, whereas a film that was added again has moved.
        if (!item || item.filmId) byFilm.delete(film);
        if (item) byFilm.set(film, item);
      });
      items = [...byFilm.values()];
    }
    // A read has no version and no positions, so it must not replace an equal list that has them.
    if (before && (items === before.items || isSameList(before.items.map(withoutFilm), items.map(withoutFilm)))) {
      if (!this.isStored) this.saveSoon();
      return;
    }
    if (!isStreamed) return this.sawList(items);
    this.ahead = new EntryList(items);
    this.changed();
    this.saveSoon();
  }

  /** Shows a change until the server's list does, or until `forget` is called. */
  acknowledge(change: ShownChange): void {
    const others = this.acknowledged.filter((each) => idOf(each) !== idOf(change) || isPartial(change));
    const isShown = !!this.served && others.length === 0 && this.served.shows(change);
    // If this change undoes one that the stream has not shown, the list looks as before, but its version has changed.
    if (others.length < this.acknowledged.length) this.dropVersion();
    if (isShown) this.ahead = null;
    if (isShown) this.revision++;
    if (!this.served) this.remember(idOf(change), change.entry || null);
    this.keep(isShown ? others : [...others, change]);
  }

  isAwaited(change: ShownChange): boolean {
    return this.acknowledged.includes(change);
  }

  forget(change: ShownChange): void {
    this.dropVersion();
    this.keep(this.acknowledged.filter((each) => each !== change));
  }

  /** Records one entry of a list that is not known as a whole. */
  remember(id: string, item: Listed | null): void {
    const { singles } = this;
    singles.delete(id);
    singles.set(id, item && withoutFilm(item));
    if (singles.size > SINGLES_MAX) singles.delete(singles.keys().next().value!);
    this.changed();
    this.saveSoon();
  }

  /** Forgets everything but the followed list, and deletes the stored copy. */
  async clear(): Promise<void> {
    this.keep([]);
    this.revision++;
    this.ahead = null;
    this.singles.clear();
    this.unconfirmed.clear();
    await this.unsave();
  }

  /** Deletes the stored copy. */
  async unsave(): Promise<void> {
    if (this.cancelSave) this.cancelSave();
    this.cancelSave = null;
    this.isStored = false;
    await this.inOrder(() => this.stored.remove());
  }

  /** Stores any unsaved state now. A failure loses only the ability to read the lists offline after a restart. */
  async save(): Promise<void> {
    if (!this.cancelSave) {
      await this.pending;
      return;
    }
    this.cancelSave();
    this.cancelSave = null;
    this.isStored = true;
    this.nextSaveMs = this.clock.monotonicMs() + SAVE_ENTRY_MS * (this.served ? this.served.items.length : 0);
    await this.inOrder(() =>
      this.stored.save({ favorites: this.latest, glimpsed: [...this.singles], onlineMs: this.times.lastMs || this.onlineMs }),
    ).catch(() => (this.isStored = false));
  }

  /** Runs storage operations in order. If none is pending, `access` starts synchronously, because the page may be closing. */
  private inOrder(access: () => Promise<unknown>): Promise<unknown> {
    const result = this.pending ? this.pending.then(access) : access();
    const end = (): void => {
      if (this.pending === pending) this.pending = null;
    };
    const pending: Promise<void> = (this.pending = result.then(end, end));
    return result;
  }

  private dropVersion(): void {
    if (this.served) this.served.version = null;
  }

  private withAcknowledged(list: EntryList | null): EntryList | null {
    const { acknowledged } = this;
    if (!list || acknowledged.length === 0) return list;
    const merged = list.copy();
    for (const change of acknowledged) merged.apply(change);
    for (const id of acknowledged.map(idOf)) if (merged.get(id)) merged.set(id, { ...merged.get(id), position: undefined });
    return merged;
  }

  private changed(): void {
    this.edition++;
    this.derived = {};
  }

  private saveSoon(): void {
    const delayMs = Math.max(SAVE_AFTER_MS, this.nextSaveMs - this.clock.monotonicMs());
    this.cancelSave = this.cancelSave || this.clock.after(delayMs, () => void this.save());
  }

  private keep(acknowledged: ShownChange[]): void {
    this.acknowledged = acknowledged;
    this.changed();
    this.saveSoon();
  }
}
