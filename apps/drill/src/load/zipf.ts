/** Draws from a Zipf distribution, in which the n-th item has weight 1 / n^exponent. */
import type { Random } from '@app/time';

export class Zipf {
  readonly #cumulative: readonly number[];

  /**
   * @param count number of items, >= 1
   * @param exponent 0 for a uniform distribution, 1 for the classic Zipf's law
   */
  constructor(count: number, exponent: number) {
    let sum = 0;
    this.#cumulative = Array.from({ length: count }, (_, index) => (sum += 1 / (index + 1) ** exponent));
  }

  /** Returns an index in [0, count). */
  draw(random: Random): number {
    const wanted = random.fraction() * this.#cumulative.at(-1)!;
    let low = 0;
    let high = this.#cumulative.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#cumulative[middle]! > wanted) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
