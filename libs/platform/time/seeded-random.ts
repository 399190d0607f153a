import type { Random } from './random.js';

/** A fast generator (mulberry32) for simulations and tests. It is deterministic across machines and not secure. */
export class SeededRandom implements Random {
  #state: number;

  /** @param seed any integer; only its low 32 bits are used */
  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  fraction(): number {
    return this.uint32() / 4294967296;
  }

  /** Returns an integer in [0, 2^32). */
  uint32(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let t = this.#state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return (t ^ (t >>> 14)) >>> 0;
  }

  /** Returns an integer in [0, bound). */
  below(bound: number): number {
    return Math.floor(this.fraction() * bound);
  }

  /** Returns a random element of `items`, which must not be empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  bytes(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.uint32() & 0xff;
    return bytes;
  }
}
