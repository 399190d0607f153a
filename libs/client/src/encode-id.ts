import { ID_PATTERN } from './check.js';
import { mistake } from './client-error.js';

/**
 * Returns the id of a user, group or item for any text, such as `auth0|123` or a URL. A valid id is unchanged, unless it is `me` or
 * `anonymous`, or begins with `sha256~`. Any other text becomes `sha256~` and its hash, so encode a text only once.
 * @throws ClientError REQUEST_INVALID if the text is empty or has a lone surrogate
 */
export function encodeId(text: string): string {
  if (typeof text !== 'string' || !/^[^\ud800-\udfff]+$/u.test(text))
    throw mistake('an id needs well-formed text that is not empty');
  return ID_PATTERN.test(text) && !/^(me$|anonymous$|sha256~)/.test(text) ? text : `sha256~${sha256(text)}`;
}

const rotated = (word: number, bits: number): number => (word >>> bits) | (word << (32 - bits));

/** Web Crypto is asynchronous, and absent from pages that are not served over HTTPS. Source: FIPS 180-4, 6.2. */
function sha256(text: string): string {
  const primes: number[] = [];
  for (let number = 2; primes.length < 64; number++) if (primes.every((prime) => number % prime)) primes.push(number);
  /** The first 32 bits of the fraction of a prime's root. */
  const constant = (at: number, root: number): number => (primes[at]! ** (1 / root) * 2 ** 32) | 0;

  const bytes = `${encodeURIComponent(text)}%80`
    .match(/%..|./g)!
    .map((one) => (one[1] ? parseInt(one.slice(1), 16) : one.charCodeAt(0)));
  const words: number[] = Array(16 * Math.ceil((bytes.length + 8) / 64)).fill(0);
  bytes.forEach((byte, at) => (words[at >> 2]! |= byte << (24 - 8 * (at % 4))));
  words[words.length - 1] = 8 * (bytes.length - 1);

  let hash = primes.slice(0, 8).map((_, at) => constant(at, 2));
  while (words.length > 0) {
    const schedule = words.splice(0, 16);
    let state = hash;
    for (let at = 0; at < 64; at++) {
      const [x, y] = [schedule[at + 1]!, schedule[at + 14]!];
      schedule.push(
        (schedule[at]! +
          (rotated(x, 7) ^ rotated(x, 18) ^ (x >>> 3)) +
          schedule[at + 9]! +
          (rotated(y, 17) ^ rotated(y, 19) ^ (y >>> 10))) |
          0,
      );
      const [a, b, c, d, e, f, g, h] = state as [number, number, number, number, number, number, number, number];
      const first =
        h + (rotated(e, 6) ^ rotated(e, 11) ^ rotated(e, 25)) + ((e & f) ^ (~e & g)) + constant(at, 3) + schedule[at]!;
      const second = (rotated(a, 2) ^ rotated(a, 13) ^ rotated(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
      state = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
    }
    hash = hash.map((word, at) => (word + state[at]!) >>> 0);
  }
  return hash.map((word) => word.toString(16).padStart(8, '0')).join('');
}
