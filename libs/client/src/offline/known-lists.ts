/** What this device last saw of one list. It serves reads while offline, and is the base of new changes. */
import type { Cancel, ClientClock } from '../core/index.js';
import { idOf, isSameList, type Listed, type WithId, writeOf } from '../core/followed-list.js';
import type { GatewayTimes } from '../gateway-times.js';
import { parsed } from '../outcome.js';
import { isPartial } from './change.js';
import type { ListState, Placed } from './conflict-rule.js';
import type { QueueStorage } from './interfaces.js';
import { type ShownChange, shows, withChanges } from './overlay.js';

/** Number of items whose entry is remembered individually. */
const SINGLES_MAX = 2_000;
/** A long list is expensive to store, so changes in quick succession are stored together. */
const SAVE_AFTER_MS = 200;

const withoutFilm = ({ film: _film, ...rest }: Listed): Listed => rest;

/** The entries in a response: either the whole list, or entries by id, where null means that the item is absent. */
export type Reading = readonly Listed[] | Map<string, Listed | null>;

/** The keys are those of earlier releases. */
interface StoredCopy {
  /** The whole list, whichever list it is. */
  readonly favorites?: ListState | null;
  /** `KnownLists.singles`. */
  readonly glimpsed?: readonly [id: string, entry: Listed | null][];
  readonly onlineMs?: number;
}

export class KnownLists {
  /** Entries that were seen individually, least recent first; null means absent. Empty once the whole list is known. */
  readonly singles = new Map<string, Listed | null>();
  /** The bookmarks whose last lookup failed. The user may not have seen their values, so a change is checked like a delayed one. */
  readonly unconfirmed = new Set<string>();
  /** Incremented by every update that makes a read in progress stale. */
  revision = 0;
  /** The `onlineMs` for changes that are made after a restart, until a gateway responds. */
  onlineMs = 0;
  /** Resolves once the stored copy has been read, and is null from then on. */
  loading: Promise<unknown> | null;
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

  /** @param earlier reads the single entries from where earlier releases stored them */
  constructor(
    private readonly storage: QueueStorage,
    private readonly key: string,
    private readonly clock: ClientClock,
    private readonly times: GatewayTimes,
    earlier?: () => Promise<unknown>,
  ) {
    this.loading = this.load(earlier).then(() => (this.loading = null));
  }

  /** Null until the list has been seen. The same object is returned until the list changes. */
  get followed(): ListState | null {
    return (this.merged = this.merged || this.withAcknowledged(this.served));
  }

  /** Like `followed`, but includes the reads that the stream has not confirmed. */
  get latest(): ListState | null {
    return this.withAcknowledged(this.ahead) || this.followed;
  }

  /** The entries in `singles` that exist. */
  get partial(): ListState {
    return { items: [...this.singles.values()].filter(Boolean) as Listed[], version: null };
  }

  /** Returns null if the film is known to be absent, and undefined if nothing is known about it. */
  entryOf(film: string): Placed | null | undefined {
    const list = this.latest;
    return list ? list.items.find((item) => idOf(item) === film) || null : this.singles.get(film);
  }

  /** Damaged contents are ignored, because the server has the same data. */
  private load(earlier?: () => Promise<unknown>): Promise<unknown> {
    return this.inTurn(async () => {
      try {
        const text = await this.storage.getItem(this.key);
        const {
          favorites,
          glimpsed: singles = [],
          onlineMs = 0,
        } = (text ? parsed(text) : { glimpsed: earlier && (await earlier()) }) as StoredCopy;
        this.onlineMs = +onlineMs || 0;
        const isIntact = (item: Listed): boolean =>
          typeof idOf(item) === 'string' && typeof ((item.addedFrom && item.addedAt) || item.writtenAt || item.at) === 'string';
        if (!this.served && favorites && favorites.items.every(isIntact)) this.served = favorites;
        for (const [id, item] of this.served ? [] : singles) if (item === null || isIntact(item)) this.singles.set(id, item);
        if (!text && this.singles.size > 0) this.saveSoon();
      } catch {
        // Nothing is stored.
      }
    });
  }

  /** @param changes the events that led to this state, if it came from the stream */
  sawList(list: ListState, changes: readonly WithId[] | null = null): void {
    const heard = new Set((changes || []).map(idOf));
    this.served = list;
    this.ahead = null;
    this.singles.clear();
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
    else if (!before) return reading.forEach((item, film) => this.remember(film, item));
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
    const others = this.acknowledged.filter((each) => idOf(each) !== idOf(change) || isPartial(change));
    const isShown = !!this.served && others.length === 0 && shows(this.served.items, change);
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
    this.unconfirmed.delete(id);
    singles.delete(id);
    singles.set(id, item && withoutFilm(item));
    if (singles.size > SINGLES_MAX) singles.delete(singles.keys().next().value!);
    this.saveSoon();
  }

  /** Forgets everything but the followed list, and deletes the stored copy. */
  async clear(): Promise<void> {
    this.keep([]);
    this.revision++;
    this.ahead = null;
    this.singles.clear();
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
      await this.storage.setItem(
        this.key,
        JSON.stringify({ favorites: this.latest, glimpsed: [...this.singles], onlineMs: this.times.lastMs || this.onlineMs }),
      );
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

  private saveSoon(): void {
    this.cancelSave = this.cancelSave || this.clock.after(SAVE_AFTER_MS, () => void this.save());
  }

  private keep(acknowledged: ShownChange[]): void {
    this.acknowledged = acknowledged;
    this.merged = null;
    this.saveSoon();
  }
}
