/**
 * Caches the first page of each row. A page is valid as long as the row's durable header is the same object, because every change
 * replaces the header. Code that changes records without replacing the header must call `forget`. Comparing row digests instead
 * would cost a hash, and would not detect any additional changes. If the records of a cached page become corrupt, the scrubber
 * finds the damage, or the first read after the row changes does.
 *
 * Once the cache is full, a row is admitted only on its second read. With many users, most rows are read rarely.
 */
import { BoundedCache, viewBytes } from '@app/time';
import { knob } from '../../core/knob.js';
import type { RowHeader } from '../../core/row/row-header.js';
import { headerBytes } from './header-cache.js';
import type { Page } from './row-records.js';

/** Over a thousand lists of 20 favorites. */
const MAX_BYTES = 12 * 2 ** 20;
const PAGES_MAX = 10_000;
/** A page and its encoding (packed-list.ts), without their items. */
const PAGE_BYTES = 640;
/** An item and its part of the encoding, without its name, position and value. */
const ITEM_BYTES = 152;

interface CachedPage {
  readonly header: RowHeader;
  readonly limit: number;
  readonly page: Page;
}

/** Routes read one list with different limits, and would otherwise keep replacing each other's page. */
const isWholeWithin = ({ items, more }: Page, limit: number): boolean => !more && items.length <= limit;

export class FirstPageCache {
  readonly #pages = new BoundedCache<string, CachedPage>({ maxBytes: MAX_BYTES, maxEntries: knob(PAGES_MAX), hasOwnKeys: true });

  get(id: string, header: RowHeader, limit: number, take: () => Page): Page {
    const kept = this.#pages.get(id);
    if (kept !== undefined && kept.header === header && (kept.limit === limit || isWholeWithin(kept.page, limit)))
      return kept.page;
    const page = take();
    // The page keeps its header in memory, even once the row has changed or the header cache has dropped it.
    if (this.#pages.admits(id)) this.#pages.set(id, { header, limit, page }, bytesOf(page) + headerBytes(header));
    return page;
  }

  forget(id: string): void {
    this.#pages.delete(id);
  }
}

/** Names and positions are ASCII. They and the values count twice, because the encoding has a copy. */
function bytesOf({ items }: Page): number {
  let bytes = PAGE_BYTES;
  let previous: Uint8Array | undefined;
  for (let at = 0; at < items.length; at++) {
    const { item, position, value } = items[at]!;
    bytes += ITEM_BYTES + 2 * (item.length + position.length);
    if (value !== previous) bytes += viewBytes(value) + value.length;
    previous = value;
  }
  return bytes;
}
