/** The watches that have something to send. Their lists share each event loop iteration, so a list with many listeners delays only those. */
import type { Cancel, Clock } from '@app/time';

/** Maximum number of items read or sent per event loop iteration (a few milliseconds). */
const ITEMS_PER_ITERATION = 512;
/** An event costs as much as this many items, even if it is empty. */
const ITEMS_PER_EVENT = 8;

export class DueWatches<Watch extends { readonly list: string }> {
  readonly #lists = new Map<string, Set<Watch>>();
  #cancelServing: Cancel | null = null;

  /** @param deliver returns the number of items read or sent */
  constructor(
    private readonly clock: Clock,
    private readonly deliver: (watch: Watch) => number,
  ) {}

  /** Never delivers at once, because records can be ahead of the header during a write callback. */
  add(watch: Watch): void {
    this.#lists.set(watch.list, (this.#lists.get(watch.list) ?? new Set<Watch>()).add(watch));
    this.#cancelServing ??= this.clock.after(0, () => this.#serveSome());
  }

  delete(watch: Watch): void {
    this.#lists.get(watch.list)?.delete(watch);
  }

  clear(): void {
    this.#cancelServing?.();
    this.#cancelServing = null;
    this.#lists.clear();
  }

  #serveSome(): void {
    this.#cancelServing = null;
    const share = ITEMS_PER_ITERATION / this.#lists.size;
    for (const watches of [...this.#lists.values()]) {
      let [itemsLeft, watchesLeft] = [share, watches.size];
      for (const watch of watches) {
        // A watch that becomes due again waits for the next iteration.
        if (itemsLeft <= 0 || watchesLeft-- === 0) break;
        watches.delete(watch);
        itemsLeft -= Math.max(ITEMS_PER_EVENT, this.deliver(watch));
      }
    }
    for (const [list, { size }] of this.#lists) if (size === 0) this.#lists.delete(list);
    if (this.#lists.size > 0) this.#cancelServing ??= this.clock.after(0, () => this.#serveSome());
  }
}
