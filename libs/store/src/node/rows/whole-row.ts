/**
 * A consistent snapshot of a row, for listeners that need all of it. A long row is read one slice per event loop iteration, because
 * reading 10,000 items at once blocks the node long enough for its peers to consider it silent.
 */
import type { Item, RowKey } from '@app/contracts';
import type { CausalContext } from '../../core/causality/causal-context.js';
import { knob } from '../../core/knob.js';
import type { Place } from './row-records.js';
import type { RowStore } from './row-store.js';

export interface WholeRowLimits {
  /** Maximum size of one part. Must be well below the frame limit. */
  readonly partBytes: number;
}

const ITEM_OVERHEAD_BYTES = 384;
export const SLICE_ITEMS = 256;
/** After this many attempts to read a changing row in slices, it is read all at once. */
const ATTEMPTS_IN_SLICES = 5;

export class WholeRow {
  parts: Item[][] = [];
  isRead = false;
  #last: Place | undefined;
  #lastPartBytes = 0;
  #attempts = 1;

  constructor(
    private readonly rows: Pick<RowStore, 'header' | 'page'>,
    private readonly key: RowKey,
    /** The context of the state being read. */
    public context: CausalContext,
    private readonly limits: WholeRowLimits,
  ) {}

  /**
   * Reads the next slice, restarting from the beginning if the row has changed.
   * @returns the number of items read
   * @throws STORE_ROW_DAMAGED
   */
  readOn(): number {
    const { context } = this.rows.header(this.key);
    if (context !== this.context) this.#beginAgain(context);
    const { items, more } = this.rows.page(
      this.key,
      this.#attempts > ATTEMPTS_IN_SLICES ? Infinity : knob(SLICE_ITEMS),
      this.#last,
    );
    this.#addParts(items);
    this.#last = items.at(-1);
    this.isRead = !more;
    return items.length;
  }

  #beginAgain(context: CausalContext): void {
    this.context = context;
    this.parts = [];
    this.#last = undefined;
    this.#attempts++;
  }

  /** Always creates at least one part, even for an empty row. */
  #addParts(items: readonly Item[]): void {
    const { partBytes } = this.limits;
    if (this.parts.length === 0) this.#beginPart();
    for (const item of items) {
      const bytes = ITEM_OVERHEAD_BYTES + item.value.length;
      if (this.#lastPartBytes + bytes > partBytes && this.#lastPartBytes > 0) this.#beginPart();
      this.parts.at(-1)!.push(item);
      this.#lastPartBytes += bytes;
    }
  }

  #beginPart(): void {
    this.parts.push([]);
    this.#lastPartBytes = 0;
  }
}
