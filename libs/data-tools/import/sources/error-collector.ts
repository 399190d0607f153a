/** Collects the errors in a source, so that the user can fix several at once. */
import { SourceError } from './source-error.js';

export class ErrorCollector {
  readonly #messages: string[] = [];
  #all: SourceError | null = null;

  /** @param shown validation stops after this many errors */
  constructor(private readonly shown = 5) {}

  /**
   * Calls `read`. If it throws a SourceError, records the error and returns undefined.
   * @throws SourceError with all messages, once the limit is reached
   */
  collect<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof SourceError) || error === this.#all) throw error;
      this.#messages.push(error.message);
      if (this.#messages.length < this.shown) return undefined;
      this.#all = new SourceError([...this.#messages, 'The rest was not checked.'].join('\n'));
      throw this.#all;
    }
  }

  /** @throws SourceError with all messages, if any have been recorded */
  raise(): void {
    if (this.#messages.length > 0) throw new SourceError(this.#messages.join('\n'));
  }
}
