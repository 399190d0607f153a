/**
 * Turns a valid input into an extreme one, by replacing a few of its parts. The replacements depend only on the type of each part,
 * and know nothing about the input's meaning or its limits.
 */
import type { SeededRandom } from '@app/time';

/** A part that travels in another form, such as bytes. Its fields are changed before they are encoded, so it stays well formed. */
class Encoded {
  constructor(
    readonly fields: unknown,
    readonly encode: (fields: never) => unknown,
  ) {}
}

export const encoded = (fields: unknown, encode: (fields: never) => unknown): unknown => new Encoded(fields, encode);

const LENGTHS = [0, 1, 2, 127, 128, 129, 200, 256, 257, 500, 900, 1_000, 1_024, 2_000, 4_000, 5_000, 8_192, 8_193, 70_000];
const POWERS = [8, 12, 16, 31, 32, 45, 48, 52, 53].flatMap((bits) => [2 ** bits - 1, 2 ** bits]);
const NUMBERS = [0, 0, 0, 0, 1, 2, -1, 0.5, NaN, Infinity, 1e300, 2 ** 53 - 1, 2 ** 53 - 2, ...POWERS];
const CHARACTERS = ['\0', '\x01', '0', 'z', '.', '*', ':', '@', '/', '\n', '\xff', '\u0100', '\ud800', '😀'];
const WORDS = ['__proto__', 'constructor', `${'['.repeat(4_000)}${']'.repeat(4_000)}`];
const OTHER_TYPES: unknown[] = [undefined, undefined, null, true, 1, 'a', [], {}, { toString: 1 }, new Uint8Array(1)];

/**
 * Returns `sample` with `changeCount` parts replaced, and with its encoded parts encoded.
 * @param onChange receives the path and the new value of each replaced part
 * @throws the error of an encoder that cannot represent a replacement
 */
export function extremeOf(
  sample: unknown,
  changeCount: number,
  random: SeededRandom,
  onChange: (path: string, value: unknown) => void = () => {},
): unknown {
  const paths: string[] = [];
  rebuild(sample, '', (part, path) => (paths.push(path), part));
  // The last path is the sample itself.
  const chosen = new Set(Array.from({ length: changeCount }, () => paths[random.below(Math.max(1, paths.length - 1))]));
  return rebuild(sample, '', (part, path) => {
    if (!chosen.has(path)) return part;
    const replacement = replace(part, random);
    onChange(path, replacement);
    return replacement;
  });
}

function rebuild(part: unknown, path: string, visit: (part: unknown, path: string) => unknown): unknown {
  if (part instanceof Encoded) return visit(part.encode(rebuild(part.fields, `${path}*`, visit) as never), path);
  if (!Array.isArray(part) && !isPlain(part)) return visit(part, path);
  const members = Object.entries(part).map(([name, member]) => [name, rebuild(member, `${path}.${name}`, visit)] as const);
  return visit(Array.isArray(part) ? members.map(([, member]) => member) : Object.fromEntries(members), path);
}

const isPlain = (part: unknown): part is object =>
  typeof part === 'object' && part !== null && Object.getPrototypeOf(part) === Object.prototype;

function replace(part: unknown, random: SeededRandom): unknown {
  const length = random.pick(LENGTHS);
  if (random.below(8) === 0) return random.pick(OTHER_TYPES);
  if (typeof part === 'number') return random.pick(NUMBERS);
  if (typeof part === 'boolean') return !part;
  if (typeof part === 'string') {
    const character = random.pick(CHARACTERS);
    return random.pick([
      'a'.repeat(length),
      part.padStart(length, 'a'),
      character.repeat(length),
      part + character,
      random.pick(WORDS),
    ]);
  }
  if (part instanceof Uint8Array) {
    const at = random.below(part.length + 1);
    const byte = random.pick([0, 1, 0x7f, 0xff]);
    return random.pick([new Uint8Array(length).fill(byte), part.subarray(0, at), Uint8Array.from(part).fill(byte, at, at + 1)]);
  }
  if (!Array.isArray(part) || part.length === 0) return random.pick(OTHER_TYPES);
  if (random.below(4) === 0) return Array.from({ length: Math.min(length, 5_000) }).reduce((inner) => [inner], part);
  const step = random.below(3);
  // A message that is larger than a frame cannot arrive.
  const count = Math.min(length, Math.floor(4_000_000 / (JSON.stringify(part[0])?.length ?? 1)));
  return Array.from({ length: count }, (_, index) => varied(part[0], index * step));
}

/** Makes the copies of a list's element distinct. Actors keep their length, which is fixed. */
function varied(part: unknown, index: number): unknown {
  if (typeof part === 'number') return part + index;
  if (typeof part === 'string') return part.slice(0, -6) + String(index).padStart(6, '0');
  return isPlain(part) ? Object.fromEntries(Object.entries(part).map(([name, member]) => [name, varied(member, index)])) : part;
}
