/**
 * Caches the first page of rows. A cached page is valid while the row's durable header is the same object: every change replaces the
 * header. So code that changes records under the same header must call `forget`. A rotten record behind a cached page is found by the
 * scrubber, or by the first read after the row changes.
 *
 * Once it is full, a row gets in only with its second read. With many users most rows are read once in a long while. Their pages would push
 * out those that are in use, and live just long enough for the garbage collector to copy them twice.
 *
 * Refused: the row's digest as the key. It costs a hash to compare, and says no more.
 */
import type { RowHeader } from '../../core/row/row-header.js';
import type { Page } from './row-records.js';

/** In all cached pages, about 300 bytes each. Each page counts as one more item, so that pages of empty rows cost something too. */
const ITEMS_MAX = 20_000;
/** How many turned-away rows the cache remembers. It holds about as many lists of 20. */
const TURNED_AWAY_MAX = 1_000;

interface CachedPage {
  readonly header: RowHeader;
  readonly limit: number;
  readonly page: Page;
  /** Read since it was cached or last spared. */
  isUsed: boolean;
}

export class FirstPageCache {
  readonly #pages = new Map<string, CachedPage>();
  #items = 0;
  #turnedAway = new Set<string>();

  get(id: string, header: RowHeader, limit: number, take: () => Page): Page {
    const kept = this.#pages.get(id);
    if (kept !== undefined && kept.header === header && kept.limit === limit) {
      kept.isUsed = true;
      return kept.page;
    }
    const page = take();
    const isFull = this.#items + page.items.length + 1 > ITEMS_MAX;
    if (isFull && kept === undefined && !this.#isSecondRead(id)) return page;
    this.forget(id);
    this.#pages.set(id, { header, limit, page, isUsed: false });
    this.#items += page.items.length + 1;
    if (this.#items > ITEMS_MAX) this.#evict();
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

  /** Drops the oldest pages, but spares once those that were read again. So a read that finds its page changes no Map. */
  #evict(): void {
    for (const [id, kept] of this.#pages) {
      if (this.#items <= ITEMS_MAX) return;
      if (kept.isUsed) {
        kept.isUsed = false;
        this.#pages.delete(id);
        this.#pages.set(id, kept);
      } else this.forget(id);
    }
  }
}
