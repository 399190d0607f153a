/** Collects what is refused in a source, so that the user can correct several places at once. */
import { SourceError } from './source-error.js';

/** After so many the rest is not read. */
const SHOWN = 5;

export class Refusals {
  readonly #messages: string[] = [];
  #all: SourceError | null = null;

  /** @returns undefined if `read` is rejected   @throws SourceError with all messages, once there are enough */
  collect<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof SourceError) || error === this.#all) throw error;
      this.#messages.push(error.message);
      if (this.#messages.length < SHOWN) return undefined;
      this.#all = new SourceError([...this.#messages, 'The rest was not checked.'].join('\n'));
      throw this.#all;
    }
  }

  /** @throws SourceError if there are any */
  raise(): void {
    if (this.#messages.length > 0) throw new SourceError(this.#messages.join('\n'));
  }
}
