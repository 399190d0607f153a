/**
 * Reads and writes the queue at a cost that does not grow with its length. The caller makes sure that one operation runs at a time.
 *
 * The storage has no transactions, so every edit takes effect with one write, of the queue's own key (the head). A short queue is entirely
 * in the head. A long one is divided into pages (queue-pages.ts). A new page first appears in the head, and moves to its own key with
 * the next write. The head also lists the pages that remain to be deleted. A crash therefore never leaves a key that the head does not
 * name, or a name without its page. A storage cannot list its keys, so the names of the pages, and those
 * of the lists that have a copy, are stored a second time, in case the head is lost or damaged.
 *
 * 0.4.0 reads and rewrites the head, in another window or after a rollback. It drops unknown fields, but keeps `lists` as it is, so the
 * pages are described there. It sees none of a long queue, because sending only a part would change the order. What it queues itself
 * follows the pages.
 *
 * A journal of edits was rejected, because 0.4.0 would replay the changes that the journal had removed.
 */
import { parsed } from '../outcome.js';
import type { Entry } from './conflict-rule.js';
import type { QueueStorage } from './interfaces.js';
import { completed } from './queue-edits.js';
import { type Page, pageKey, pagesIn, pagesOf, type Part, partsOf, spanOf, storedPage } from './queue-pages.js';
import {
  type AnyConflict,
  EMPTY,
  FORMAT,
  type Head,
  isConflict,
  isEntry,
  type QueueState,
  readHead,
  withValidToken,
} from './queue-state.js';

/** Up to this many changes, and as many conflicts, are stored as 0.4.0 stores them. */
const SHORT_MAX = 20;
/** The pages of a full queue and its conflicts, because one edit can replace them all. */
const REPLACED_MAX = 500;
const [NAMES, LISTS] = ['names', 'lists'];
const FIELDS = ['changes', 'conflicts'] as const;

type Item = Entry | AnyConflict;
type Pages = Record<(typeof FIELDS)[number], Page<Item>[]>;

/** The last element of the head's `lists`. */
interface PagedPart extends Partial<Record<keyof Pages | 'unused', readonly Part[]>> {
  readonly resumable?: QueueState['resumable'];
  readonly holder?: QueueState['holder'];
}

const idOf = (item: Item): string => ('change' in item ? item.change : item).id;

function named(pages: Pages): Map<string, Page<Item>> {
  const byName = new Map<string, Page<Item>>();
  for (const field of FIELDS) for (const page of pages[field]) if (page.name) byName.set(page.name, page);
  return byName;
}

export class StoredQueue {
  /** What was last read or written. */
  state = EMPTY;
  /** The text that could not be read whole, until the next write. */
  damaged: string | null = null;
  private text: unknown = false;
  private pages: Pages = { changes: [], conflicts: [] };
  private named = named(this.pages);
  private pageCount = 0;
  /** When this window learned that each page is no longer needed. */
  private readonly unusedMs = new Map<string, number>();
  /** Those of these pages that the head lists, in case this window closes. */
  private listed: string[] = [];
  /** The pages that were last replaced. A full storage deletes them early, although another window's simultaneous write may name them. */
  private readonly replaced = new Map<string, Page<Item>>();
  /** Whether the key that names all pages may exist. */
  private hasNames = false;
  private storedLists = '[]';

  constructor(
    private readonly storage: QueueStorage,
    private readonly key: string,
    private readonly window: string,
    private readonly monotonicMs: () => number,
  ) {}

  get hasUnused(): boolean {
    return this.unusedMs.size > 0;
  }

  /**
   * Parses only what another window has written.
   * @param isStale receives the name of the stored revision
   * @returns false if that revision is stale
   */
  async read(isStale: (revision: string) => boolean | Promise<boolean>): Promise<boolean> {
    const text = await this.storage.getItem(this.key);
    const isKnown = text === this.text;
    const { state, isDamaged, extension }: Head = isKnown ? { state: this.state, isDamaged: false } : readHead(text);
    // Earlier releases store no revision.
    if (await isStale(state.revision || String(text))) return false;
    if (isKnown) return true;

    const paged: PagedPart = Object(extension);
    const before = this.named;
    const damage = isDamaged ? [text] : [];
    const names = extension ? null : await this.storage.getItem(pageKey(this.key, NAMES));
    this.hasNames = !!(extension || names);
    const unused = pagesIn(names ? parsed(names) : paged.unused).map(({ name }) => name!);
    const pages: Pages = { changes: [], conflicts: [] };
    for (const field of FIELDS) {
      for (const { name, items, isStored } of pagesIn(paged[field])) {
        const known = before.get(name!) || this.replaced.get(name!);
        if (known) {
          pages[field].push({ ...known, isStored: !!isStored && before.has(name!) });
          continue;
        }
        const source = isStored ? await this.storage.getItem(pageKey(this.key, name!)) : text;
        const found = isStored ? parsed(source!) : items;
        const intact = Array.isArray(found) ? (found as Item[]).filter(field === 'changes' ? isEntry : isConflict) : [];
        if (intact.length > 0 && intact.length === (found as Item[]).length)
          pages[field].push({ name, items: intact, isStored: !!isStored });
        else {
          pages[field].push({ items: intact });
          if (name) unused.push(name);
          if (!damage.includes(source)) damage.push(source);
        }
      }
    }
    const itemsOf = (field: keyof Pages): never[] =>
      ([] as unknown[]).concat(...pages[field].map(({ items }) => items), state[field]) as never[];
    this.damaged = damage.length > 0 ? damage.join('\n') : null;
    const lists = state === EMPTY && parsed((await this.storage.getItem(pageKey(this.key, LISTS)))!);
    const kept = {
      resumable: paged.resumable || state.resumable,
      holder: paged.holder || state.holder,
      lists: Array.isArray(lists) ? lists.map(String) : state.lists,
    };
    this.adopt(text, { ...state, changes: itemsOf('changes'), conflicts: itemsOf('conflicts'), ...kept }, pages, unused);
    return true;
  }

  /** @param stale fields that may keep their stored values in a page, because there is no room for two versions of the page */
  async write(state: QueueState, stale?: Partial<Record<keyof Entry, 0>>): Promise<void> {
    const textOf = (item: Item): string => JSON.stringify({ ...item, ...stale });
    const before = this.named;
    const paging = {
      idOf,
      isSame: (a: Item, b: Item) => a === b || (!!stale && textOf(a) === textOf(b)),
      newName: () => `${this.window}.${++this.pageCount}`,
    };
    const pages: Pages = { changes: [], conflicts: [] };
    for (const field of FIELDS)
      if (state[field].length > SHORT_MAX) pages[field] = pagesOf<Item>(state[field], this.pages[field], paging);
    const after = named(pages);
    const due = [...after.values()].filter(({ name, isStored }) => !isStored && before.has(name!));
    const lists = JSON.stringify(state.lists);
    try {
      if (lists !== this.storedLists) await this.storage.setItem(pageKey(this.key, LISTS), lists);
      this.storedLists = lists;
      if (due.length > 0) {
        this.hasNames = true;
        const span = spanOf([...before.values(), ...[...this.unusedMs.keys()].map(storedPage)]);
        await this.storage.setItem(pageKey(this.key, NAMES), JSON.stringify(span));
      }
      for (const page of due) {
        await this.storage.setItem(pageKey(this.key, page.name!), JSON.stringify(page.items));
        page.isStored = true;
      }
    } catch {
      // The remaining pages stay in the head.
    }

    const unused = [...this.listed, ...[...before.keys()].filter((name) => !after.has(name))];
    const head: Record<string, unknown> = { format: FORMAT, ...state };
    const paged: Record<string, unknown> = {};
    for (const field of FIELDS) if (pages[field].length > 0) [head[field], paged[field]] = [[], partsOf(pages[field])];
    if (paged['changes']) [head['resumable'], paged['resumable']] = [null, state.resumable];
    // 0.4.0 requires the current `base` and `later` in every change.
    else head['changes'] = state.changes.map(completed);
    if (Object.keys(paged).length > 0) paged['holder'] = state.holder;
    if (unused.length > 0) paged['unused'] = partsOf(unused.map(storedPage));
    if (Object.keys(paged).length > 0) head['lists'] = [...state.lists, paged];
    const text = JSON.stringify(head);
    await this.storage.setItem(this.key, text);
    this.damaged = null;
    this.adopt(text, state, pages, unused, after);
  }

  /** Deletes the pages that have been unused for at least this long. A failure leaves them for the next call. */
  async sweep(ageMs: number): Promise<void> {
    const { unusedMs } = this;
    try {
      for (const [name, sinceMs] of unusedMs) {
        if (this.monotonicMs() - sinceMs < ageMs) break;
        await this.storage.removeItem(pageKey(this.key, name));
        unusedMs.delete(name);
      }
      if (this.hasNames && unusedMs.size === 0 && !FIELDS.some((field) => this.pages[field].length > 0)) {
        await this.storage.removeItem(pageKey(this.key, NAMES));
        this.hasNames = false;
      }
    } catch {
      // See above.
    }
    this.listed = this.listed.filter((name) => unusedMs.has(name));
  }

  private adopt(text: unknown, state: QueueState, pages: Pages, listed: string[], used = named(pages)): void {
    const { unusedMs, replaced } = this;
    if (pages.changes.length + pages.conflicts.length === 0 && this.named.size === 0) replaced.clear();
    for (const [name, page] of this.named) if (!used.has(name)) replaced.set(name, page);
    while (replaced.size > REPLACED_MAX) replaced.delete(replaced.keys().next().value!);
    // Without locks, another window may have overwritten the only head that named a page.
    for (const name of [...listed, ...this.named.keys()])
      if (!used.has(name) && !unusedMs.has(name)) unusedMs.set(name, this.monotonicMs());
    for (const name of unusedMs.keys()) if (used.has(name)) unusedMs.delete(name);
    [this.text, this.state, this.pages, this.named, this.listed] = [text, withValidToken(state), pages, used, listed];
  }
}
