/** Collects the errors in a source, so that the user can fix several at once. */
import { SourceError } from './source-error.js';

export class ErrorCollector {
  readonly #messages: string[] = [];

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
      return this.add(error);
    }
  }

  /** Like `collect`, for an error that the caller has caught. */
  add(error: unknown): undefined {
    if (!(error instanceof SourceError) || this.#messages.length >= this.shown) throw error;
    if (this.#messages.push(error.message) < this.shown) return;
    throw new SourceError([...this.#messages, 'The rest was not checked.'].join('\n'));
  }

  /** @throws SourceError with all messages, if any have been recorded */
  raise(): void {
    if (this.#messages.length > 0) throw new SourceError(this.#messages.join('\n'));
  }
}
