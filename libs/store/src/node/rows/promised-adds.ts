/**
 * Tracks adds that this node has prepared but that have not reached the row yet. They count towards the list's size limit,
 * because concurrent adds would otherwise all claim the same remaining room.
 *
 * Each replica knows only the adds that it prepared, so concurrent adds through several zones can exceed the limit. At worst,
 * every replica accepts enough adds to fill the list. An exact limit would require consensus on every add.
 */
import type { RowKey } from '@app/contracts';
import { BoundedCache, type Clock } from '@app/time';
import type { Dot } from '../../core/causality/dot.js';
import { hasSeen } from '../../core/row/causal-map.js';
import { rowId } from './row-records.js';
import type { RowStore } from './row-store.js';

/** An add that has not arrived within this time was probably abandoned or committed at another replica. */
const PROMISED_FOR_MS = 2_000;
/** Adds are tracked only when a list has room for at most this many items. A list never has more adds than this in flight. */
const NEAR_LIMIT_ITEMS = 5_000;
const BOUNDS = { maxBytes: 8 * 2 ** 20, maxEntries: 1_000, hasOwnKeys: true };
/** With the longest item name. */
const ADD_BYTES = 400;

interface PromisedAdd {
  readonly dot: Dot;
  readonly untilMs: number;
  /** For a conditional write. Once the row has this decree, the add has arrived or never will. */
  decree?: Dot;
}

export class PromisedAdds {
  /** Keyed by row, then by item. */
  readonly #rows = new BoundedCache<string, Map<string, PromisedAdd>>(BOUNDS);

  constructor(
    private readonly rows: Pick<RowStore, 'latestHeader'>,
    private readonly clock: Clock,
  ) {}

  /** @param room the number of items that still fit in the list */
  add(key: RowKey, item: string, dot: Dot, room: number): void {
    if (room > NEAR_LIMIT_ITEMS) return;
    const id = rowId(key);
    const promised = this.#rows.get(id) ?? new Map<string, PromisedAdd>();
    promised.set(item, { dot, untilMs: this.clock.monotonicMs() + PROMISED_FOR_MS });
    this.#rows.set(id, promised, ADD_BYTES * promised.size);
  }

  /** Ties the add with this dot, if there is one, to the decree for which it contends. */
  endWith(key: RowKey, item: string, dot: Dot, decree: Dot): void {
    const add = this.#rows.get(rowId(key))?.get(item);
    if (add?.dot === dot) add.decree = decree;
  }

  /**
   * Returns the number of adds still expected, excluding those for the items in `except`. An add that has arrived does not count,
   * even if its item has since been removed.
   */
  count(key: RowKey, except: readonly string[]): number {
    const promised = this.#rows.get(rowId(key));
    if (promised === undefined) return 0;
    const row = this.rows.latestHeader(key);
    const excepted = new Set(except);
    const nowMs = this.clock.monotonicMs();
    let count = 0;
    for (const [item, { dot, untilMs, decree }] of promised) {
      if (untilMs <= nowMs || row.context.has(dot) || (decree && hasSeen(row, decree))) promised.delete(item);
      else if (!excepted.has(item)) count++;
    }
    if (promised.size === 0) this.#rows.delete(rowId(key));
    return count;
  }
}
