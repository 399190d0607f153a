/**
 * Selects one page from a list that arrives in parts, in list order. It keeps only the best `limit` + 1 items and the ids that it
 * has seen, instead of sorting the whole list.
 */
import type { PageEnd } from '@app/services';
import { comparePlaces, compareValues, type ListOrder, type SortKey } from './list-order.js';

export interface Keyed<T> extends SortKey {
  readonly entry: T;
}

interface Candidate<T> extends Keyed<T> {
  /** The index of arrival. It stands in for the position, whose format changes if a migration cuts over between two parts. */
  readonly arrival: number;
}

export class PageSelection<T> {
  readonly #seen = new Set<string>();
  readonly #sign: 1 | -1;
  /** In page order. */
  #best: Candidate<T>[] = [];

  /** @param after the key that the page follows */
  constructor(
    private readonly order: ListOrder,
    private readonly limit: number,
    private readonly after: SortKey | undefined,
  ) {
    this.#sign = order.order === 'asc' ? 1 : -1;
  }

  /**
   * Considers the next part of the list. An item that has moved may arrive twice, and counts once.
   * @param place the position of `after` in the format that this part uses, or null if it is not known. Items that tie with `after`
   * are then
   *   repeated, because that is better than skipping them.
   */
  add(part: readonly Keyed<T>[], place: PageEnd | null | undefined = this.after): void {
    const worst = this.#best[this.limit];
    for (const keyed of part) {
      if (this.#seen.has(keyed.item)) continue;
      const candidate = { ...keyed, arrival: this.#seen.add(keyed.item).size };
      if ((worst === undefined || this.#compare(candidate, worst) < 0) && this.#follows(candidate, place))
        this.#best.push(candidate);
    }
    this.#best = this.#best.sort(this.#compare).slice(0, this.limit + 1);
  }

  /** `next` is the key of the last item if more items follow it. */
  result(): { readonly items: T[]; readonly next: SortKey | null; readonly total: number } {
    const page = this.#best.slice(0, this.limit);
    const next = this.#best.length > this.limit ? page.at(-1)! : null;
    return { items: page.map(({ entry }) => entry), next, total: this.#seen.size };
  }

  #follows(key: SortKey, place: PageEnd | null | undefined): boolean {
    if (this.after === undefined) return true;
    const byValue = compareValues(this.order.sort, key.value, this.after.value);
    if (byValue !== 0) return this.#sign * byValue > 0;
    return !place || this.#sign * comparePlaces(key, place) > 0;
  }

  readonly #compare = (a: Candidate<T>, b: Candidate<T>): number =>
    this.#sign *
    (compareValues(this.order.sort, a.value, b.value) || (a.position === '' ? comparePlaces(a, b) : a.arrival - b.arrival));
}
