/** The pattern of the keys that hold lists, such as `favorites:{user}`. */
import { SourceError } from './source-error.js';

const USER = '{user}';

export class KeyPattern {
  readonly #before: string;
  readonly #after: string;

  /** @throws SourceError unless the pattern contains `{user}` exactly once */
  constructor(pattern: string) {
    const [before, after, ...more] = pattern.split(USER);
    if (before === undefined || after === undefined || more.length > 0)
      throw new SourceError('--key-pattern must contain {user} exactly once, for example --key-pattern favorites:{user}');
    [this.#before, this.#after] = [before, after];
  }

  /** The pattern in the syntax of SCAN's MATCH option. */
  get glob(): string {
    const literal = (text: string): string => text.replaceAll(/[*?[\]\\^]/g, String.raw`\$&`);
    return `${literal(this.#before)}*${literal(this.#after)}`;
  }

  keyOf(user: string): string {
    return this.#before + user + this.#after;
  }

  userOf(key: string): string {
    return key.slice(this.#before.length, key.length - this.#after.length);
  }
}
