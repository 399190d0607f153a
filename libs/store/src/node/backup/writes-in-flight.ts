/** The value that a generator yields while it waits for pending writes. */
export type Waiting = 'waiting';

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

  *untilAtMost(count: number): Generator<Waiting> {
    while (this.#count > count && this.#failure === null) yield 'waiting';
    if (this.#failure !== null) throw this.#failure;
  }
}
