/**
 * Caches the first page of each row. A page is valid as long as the row's durable header is the same object, because every change
 * replaces the header. Code that changes records without replacing the header must call `forget`. Comparing row digests instead
 * would cost a hash, and would not detect any additional changes. If the records of a cached page become corrupt, the scrubber
 * finds the damage, or the first read after the row changes does.
 *
 * Once the cache is full, a row is admitted only on its second read. With many users, most rows are read rarely. If their pages
 * were cached, they would evict hot pages, and would live just long enough for the garbage collector to copy them twice.
 */
import { knob } from '../../core/knob.js';
import type { RowHeader } from '../../core/row/row-header.js';
import type { Page } from './row-records.js';

/**
 * Maximum number of cached items, at about 300 bytes each. Each page counts as one extra item, so that empty pages are not free.
 */
const ITEMS_MAX = 20_000;
/** Maximum number of rows remembered as read once but not cached. The cache itself holds about this many lists of 20 items. */
const TURNED_AWAY_MAX = 1_000;

interface CachedPage {
  readonly header: RowHeader;
  readonly limit: number;
  readonly page: Page;
  /** Whether the page was read since it was cached or last survived eviction. */
  isUsed: boolean;
}

/** Routes read one list with different limits, and would otherwise keep replacing each other's page. */
const isWholeWithin = ({ items, more }: Page, limit: number): boolean => !more && items.length <= limit;

export class FirstPageCache {
  readonly #pages = new Map<string, CachedPage>();
  #items = 0;
  #turnedAway = new Set<string>();

  get(id: string, header: RowHeader, limit: number, take: () => Page): Page {
    const kept = this.#pages.get(id);
    if (kept !== undefined && kept.header === header && (kept.limit === limit || isWholeWithin(kept.page, limit))) {
      kept.isUsed = true;
      return kept.page;
    }
    const page = take();
    const isFull = this.#items + page.items.length + 1 > knob(ITEMS_MAX);
    if (isFull && kept === undefined && !this.#isSecondRead(id)) return page;
    this.forget(id);
    this.#pages.set(id, { header, limit, page, isUsed: false });
    this.#items += page.items.length + 1;
    if (this.#items > knob(ITEMS_MAX)) this.#evict();
    return page;
  }

  forget(id: string): void {
    const kept = this.#pages.get(id);
    if (kept === undefined) return;
    this.#pages.delete(id);
    this.#items -= kept.page.items.length + 1;
  }

  #isSecondRead(id: string): boolean {
    if (this.#turnedAway.delete(id)) return true;
    if (this.#turnedAway.size === TURNED_AWAY_MAX) this.#turnedAway = new Set();
    this.#turnedAway.add(id);
    return false;
  }

  /**
   * Second-chance eviction: drops the oldest pages, but a page that was read again is spared once. This way, a cache hit does not
   * have to modify the Map.
   */
  #evict(): void {
    for (const [id, kept] of this.#pages) {
      if (this.#items <= knob(ITEMS_MAX)) return;
      if (kept.isUsed) {
        kept.isUsed = false;
        this.#pages.delete(id);
        this.#pages.set(id, kept);
      } else this.forget(id);
    }
  }
}
