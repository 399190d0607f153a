/**
 * Tracks writes that this node coordinated but that failed to reach a quorum. During a partition, this node may hold their only
 * copy. The set is in memory and bounded. If an entry is evicted, a session may see that write before a quorum has it. The same
 * can already happen on any other replica.
 */
import type { RowKey } from '@app/contracts';
import { CausalContext } from '../../core/causality/causal-context.js';
import type { Dot } from '../../core/causality/dot.js';
import { rowId } from './row-records.js';

const ROWS_MAX = 10_000;

export class UnacknowledgedWrites {
  readonly #dots = new Map<string, CausalContext>();

  has(key: RowKey): boolean {
    return this.#dots.size > 0 && this.#dots.has(rowId(key));
  }

  add(key: RowKey, dot: Dot): void {
    const id = rowId(key);
    this.#dots.set(id, (this.#dots.get(id) ?? CausalContext.EMPTY).with(dot));
    if (this.#dots.size > ROWS_MAX) this.#dots.delete(this.#dots.keys().next().value!);
  }

  onQuorum(key: RowKey, context: CausalContext): void {
    if (this.#dots.size === 0) return;
    const id = rowId(key);
    const dots = this.#dots.get(id);
    if (dots !== undefined && context.covers(dots)) this.#dots.delete(id);
  }
}
