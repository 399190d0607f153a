/** Parses a collection, a tuple or a user-defined type as cqlsh prints it, such as `{'gift', 'red, large'}` or `{size: 2}`. */
import { JsonNumber } from '../sources/json-records.js';
import { RECORD_MAX_DEPTH } from '../sources/record-limits.js';

const CLOSERS: Readonly<Record<string, string>> = { '[': ']', '(': ')', '{': '}' };
/** A quoted text, a bare word such as a number or a UUID, or nothing, which stands for null. */
const SCALAR = /'((?:[^']|'')*)'|(?:\d\d:\d\d:)?[\w.+-]*/y;

/** Returns the literal as a JSON value, with an array for a set, or undefined if the text is not such a literal. */
export function cqlLiteral(text: string): unknown {
  let at = 0;
  const skips = (mark: string): boolean => text.startsWith(mark, at) && (at += mark.length) > 0;
  function scalar(): unknown {
    SCALAR.lastIndex = at;
    const [word, inQuotes] = SCALAR.exec(text)!;
    at += word.length;
    if (inQuotes !== undefined) return inQuotes.replaceAll("''", "'");
    if (word === 'True' || word === 'False') return word === 'True';
    if (word === '' || word === 'null') return null;
    return /^-?\d+(?:\.\d+)?(?:e[+-]\d+)?$/i.test(word) ? new JsonNumber(word) : word;
  }
  function value(depth: number): unknown {
    const closer = CLOSERS[text[at]!];
    if (closer === undefined) return scalar();
    at++;
    if (skips(closer)) return [];
    if (depth === RECORD_MAX_DEPTH) return undefined;
    const entries: unknown[][] = [];
    do {
      const first = value(depth + 1);
      entries.push(
        closer === '}' && skips(': ') ? [first instanceof JsonNumber ? first.source : first, value(depth + 1)] : [first],
      );
      if (entries.at(-1)!.includes(undefined)) return undefined;
    } while (skips(', '));
    if (!skips(closer)) return undefined;
    if (entries.every(({ length }) => length === 1)) return entries.map(([one]) => one);
    return entries.every((entry) => entry.length === 2 && typeof entry[0] !== 'object') ? Object.fromEntries(entries) : undefined;
  }
  const parsed = text[0]! in CLOSERS ? value(0) : undefined;
  return at === text.length ? parsed : undefined;
}
