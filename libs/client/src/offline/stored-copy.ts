/**
 * Stores the device's copy of one list, and writes only what has changed.
 *
 * A short copy is in one key, as earlier releases store it. The entries of a long one are spread over pages by a hash of their ids, and
 * each names its predecessor. The pages are independent: if a crash or another window leaves some older than others, each entry is still
 * one that the device has seen. A journal would need a single writer, but all windows store the same copy without a lock.
 *
 * Pages are created in ascending order and deleted in descending order, so all that a crash leaves can be found again.
 */
import { idOf, type Listed } from '../core/followed-list.js';
import { parsed } from '../outcome.js';
import { hashOf, type ListState } from './conflict-rule.js';
import type { QueueStorage } from './interfaces.js';
import { pageKey } from './queue-pages.js';

const SHORT_MAX = 50;
/** The average number of entries in a page is between half of this and this at first, and may then shrink or grow twofold. */
const PAGE_ENTRIES = 32;

/** The names are those of earlier releases. */
export interface Copy {
  /** The whole list, whichever list it is. */
  readonly favorites?: ListState | null;
  /** `KnownLists.singles`. */
  readonly glimpsed?: readonly (readonly [id: string, entry: Listed | null])[];
  readonly onlineMs?: number;
}

/** In the head of a long copy, `favorites` has no items, so 0.4.0 ignores it. */
type Head = Copy & { readonly pageCount?: number };

type Row = readonly [id: string, previousId: string, entry: Listed | null];

/** Orders rows by their predecessors. Those that a mix of older and newer pages has cut off come last. */
function inOrder(rows: readonly Row[]): Row[] {
  const ids = new Set(rows.map(([id]) => id));
  const next = new Map(rows.map((row) => [row[1], row]));
  const ordered = new Set<Row>();
  for (const start of [next.get(''), ...rows.filter(([, previousId]) => !ids.has(previousId)), ...rows])
    for (let row = start; row && !ordered.has(row); row = next.get(row[0])) ordered.add(row);
  return [...ordered];
}

export class StoredCopy {
  /** What this window last read or wrote of a long copy. */
  private pages: Map<string, Row>[] = [];
  private ids: readonly string[] = [];
  private entries: readonly Row[2][] = [];
  /** The number of saves to skip, so that a list that does not fit is not written again for every change. */
  private skipCount = 0;

  constructor(
    private readonly storage: QueueStorage,
    private readonly key: string,
  ) {}

  /** Returns null if nothing is stored. Damaged contents may make it throw. */
  async load(): Promise<Copy | null> {
    const text = await this.storage.getItem(this.key);
    const head = (text ? JSON.parse(text) : null) as Head | null;
    if (!head || !head.pageCount) return head;
    const texts = await Promise.all(
      Array.from({ length: head.pageCount }, async (_, at) => this.storage.getItem(pageKey(this.key, at))),
    );
    const pages = texts.map((page) => parsed(page!) as Row[]);
    this.pages = pages.map((page) => new Map(page.map((row) => [row[0], row])));
    const rows = inOrder(([] as Row[]).concat(...pages));
    this.ids = rows.map(([id]) => id);
    // The rows may name other predecessors than this order has, so the next save compares them all.
    this.entries = [];
    return head.favorites
      ? { ...head, favorites: { ...head.favorites, items: rows.map((row) => row[2]!) } }
      : { ...head, glimpsed: rows.map(([id, , entry]) => [id, entry]) };
  }

  /** A short copy is written before this returns. Rejects if the copy is not stored. */
  async save(copy: Required<Copy>): Promise<void> {
    const { favorites: list, glimpsed, onlineMs } = copy;
    const entries = list ? list.items.slice() : glimpsed.map(([, entry]) => entry);
    if (entries.length <= SHORT_MAX) {
      await this.storage.setItem(
        this.key,
        JSON.stringify({ ...copy, favorites: list && { version: list.version, items: entries } }),
      );
      return this.removePages();
    }
    if (this.skipCount-- > 0) throw new Error('the copy did not fit');
    const ids = list ? list.items.map(idOf) : glimpsed.map(([id]) => id);
    const favorites = list && { version: list.version };
    try {
      let { pageCount = 0 }: Head = Object(parsed((await this.storage.getItem(this.key))!));
      const average = entries.length / pageCount;
      if (!(average >= PAGE_ENTRIES / 4 && average <= PAGE_ENTRIES * 2)) {
        await this.remove();
        pageCount = 2 ** Math.ceil(Math.log2(entries.length / PAGE_ENTRIES));
      }
      for (const at of this.update(ids, entries, pageCount))
        await this.storage.setItem(pageKey(this.key, at), JSON.stringify([...this.pages[at]!.values()]));
      await this.storage.setItem(this.key, JSON.stringify({ favorites, pageCount, onlineMs }));
    } catch (error) {
      this.skipCount = entries.length / PAGE_ENTRIES;
      await this.remove();
      throw error;
    }
  }

  async remove(): Promise<void> {
    await this.storage.removeItem(this.key);
    await this.removePages();
  }

  private async removePages(): Promise<void> {
    this.pages = [];
    let count = 0;
    while (await this.storage.getItem(pageKey(this.key, count))) count++;
    while (count-- > 0) await this.storage.removeItem(pageKey(this.key, count));
  }

  /** Brings `pages` up to date, and returns the indexes of those that have changed. */
  private update(ids: readonly string[], entries: readonly Row[2][], pageCount: number): Set<number> {
    const changed = new Set<number>();
    if (this.pages.length !== pageCount) {
      this.pages = Array.from({ length: pageCount }, (_, at) => (changed.add(at), new Map()));
      this.ids = [];
    }
    const { pages, ids: oldIds, entries: oldEntries } = this;
    [this.ids, this.entries] = [ids, entries];
    const pageOf = (id: string): number => Math.floor(((Math.imul(hashOf(id), 0x9e3779b1) >>> 0) / 2 ** 32) * pageCount);
    const isSame = (old: number, now: number): boolean => oldIds[old] === ids[now] && oldEntries[old] === entries[now];
    let [start, oldEnd, end] = [0, oldIds.length, ids.length];
    while (start < Math.min(oldEnd, end) && isSame(start, start)) start++;
    while (start < Math.min(oldEnd, end) && isSame(oldEnd - 1, end - 1)) [oldEnd, end] = [oldEnd - 1, end - 1];

    const kept = new Set(ids.slice(start, end));
    for (const id of oldIds.slice(start, oldEnd)) if (!kept.has(id) && pages[pageOf(id)]!.delete(id)) changed.add(pageOf(id));
    // The entry after the last difference may have a new predecessor.
    ids.slice(start, end + 1).forEach((id, offset) => {
      const row: Row = [id, ids[start + offset - 1] || '', entries[start + offset]!];
      const at = pageOf(id);
      const old = pages[at]!.get(id);
      if (!old || old[1] !== row[1] || (old[2] !== row[2] && JSON.stringify(old[2]) !== JSON.stringify(row[2]))) changed.add(at);
      pages[at]!.set(id, row);
    });
    return changed;
  }
}
