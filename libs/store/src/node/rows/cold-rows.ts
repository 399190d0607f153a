/**
 * Lets a request wait for its row to be read from disk, while the node serves other requests. The table is memory-mapped, so reading
 * a row that is not cached would block the event loop. Prefetching costs a trip to another thread, so it is used only while the table
 * reports that reads go to disk, and not for rows that were prefetched recently.
 *
 * The prefetch covers all of a short list, and the header and both ends of a long one.
 */
import type { RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import type { Prefetcher } from '../../ports/prefetcher.js';
import { keysOf, rowId } from './row-records.js';

/** Between this many rows and twice as many are assumed to be still in memory. Their pages take a few megabytes. */
const RECENT_ROWS = 512;

export class ColdRows {
  #newer = new Set<string>();
  #older = new Set<string>();

  constructor(private readonly prefetcher: Prefetcher | undefined) {}

  mayBeCold(key: RowKey): boolean {
    if (this.prefetcher?.isNeeded() !== true) return false;
    const id = rowId(key);
    if (this.#older.has(id)) this.#remember(id);
    return !this.#newer.has(id);
  }

  /** Call this only if `mayBeCold` returns true. */
  load(key: RowKey, loaded: () => void): Cancel {
    const keys = keysOf(key);
    const { start, end } = keys.orderAfter();
    return this.prefetcher!.prefetch([keys.header(), start, end], () => {
      this.#remember(rowId(key));
      loaded();
    });
  }

  #remember(id: string): void {
    if (this.#newer.size >= RECENT_ROWS) [this.#older, this.#newer] = [this.#newer, new Set()];
    this.#newer.add(id);
  }
}
