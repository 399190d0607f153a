/** Limits memory use. RowStore's own limit on pending writes is far higher. */
const WRITES_AT_ONCE = 1_000;

/** Lets a generator wait for the writes that it has started. A wait throws the first write error. */
export class WritesInFlight {
  #count = 0;
  #failure: Error | null = null;

  /** Counts a write, and returns the callback that ends it. */
  begin(): (error?: Error) => void {
    this.#count++;
    return (error) => {
      this.#count--;
      this.#failure ??= error ?? null;
    };
  }

  untilFew(): Generator<void> {
    return this.#untilAtMost(WRITES_AT_ONCE);
  }

  untilNone(): Generator<void> {
    return this.#untilAtMost(0);
  }

  *#untilAtMost(count: number): Generator<void> {
    while (this.#count > count && this.#failure === null) yield;
    if (this.#failure !== null) throw this.#failure;
  }
}
