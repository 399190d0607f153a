/** Maps the keys of JSON objects to fields. Imports of lists, of the catalog and of a personal list all use this reader. */
import type { CsvOptions } from './dialects.js';
import type { JsonObject } from './json-records.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';
import type { ColumnsOf, NamesOf } from './vocabulary.js';

export const isJson = (file: TextFile): boolean => /[[{]/.test(file.firstCharacter);

/** @throws SourceError if a CSV-only option is given */
export function rejectCsvOptions(file: TextFile, options: CsvOptions): void {
  const misplaced = (['header', 'dialect', 'escapes'] as const).find((name) => options[name] !== undefined);
  if (misplaced !== undefined) throw new SourceError(`--${misplaced} applies only to CSV, but ${file.name} is JSON`);
}

const LAYOUTS_CACHED = 1_000;
/** The limit on the total length of the cached sets of keys, in characters. */
const CACHED_LENGTH_MAX = 10_000_000;

/** Objects with the same keys share one layout, of the type `L`. */
export class JsonReader<F extends string, L extends { readonly columns: ColumnsOf<F> }> {
  /** The keys in `named` that have occurred in at least one object. */
  readonly matched = new Set<string>();
  readonly #layouts = new Map<string, L>();
  #cachedLength = 0;
  /** The column names that may be paths to nested keys. */
  readonly #paths: readonly string[];

  /** @param newLayout may throw a SourceError to reject a set of keys */
  constructor(
    private readonly named: NamesOf<F>,
    private readonly newLayout: (keys: readonly string[]) => L,
  ) {
    this.#paths = (Object.values(named) as string[]).filter((name) => name.includes('.'));
  }

  /** Returns the object with a top-level key for each path in `named`, such as `meta.added`. */
  withNamedPaths(object: JsonObject): JsonObject {
    return this.#paths.reduce(withNestedKey, object);
  }

  layoutOf(keys: readonly string[]): L {
    const shape = JSON.stringify(keys);
    const known = this.#layouts.get(shape);
    if (known !== undefined) return known;
    const layout = this.newLayout(keys);
    for (const [field, key] of Object.entries(this.named)) if (field in layout.columns) this.matched.add(key as string);
    if (this.#layouts.size === LAYOUTS_CACHED || this.#cachedLength > CACHED_LENGTH_MAX) {
      this.#layouts.clear();
      this.#cachedLength = 0;
    }
    this.#layouts.set(shape, layout);
    this.#cachedLength += shape.length;
    return layout;
  }
}

interface Matches {
  readonly matched: ReadonlySet<string>;
}

/** Describes a `--column` key that has not appeared in any object yet, or returns null if there is none. */
export function missingKey(named: NamesOf<string>, readers: readonly Matches[]): string | null {
  const missing = Object.entries(named).find(([, key]) => !readers.some(({ matched }) => matched.has(key!)));
  return missing === undefined ? null : `the key ${quoted(missing[1]!)} of --column ${missing[0]}`;
}

/** @throws SourceError if a `--column` key has not appeared in any object of the file */
export function requireNamedKeys(file: TextFile, named: NamesOf<string>, reader: Matches): void {
  const missing = missingKey(named, [reader]);
  if (missing !== null) throw new SourceError(`no record of ${file.name} has ${missing}`);
}

export const isNested = (value: unknown): value is JsonObject => typeof value === 'object' && value !== null;

/** Copies the value at a path such as `meta.added` to a top-level key of that name. */
function withNestedKey(object: JsonObject, path: string): JsonObject {
  const child = (parent: unknown, key: string): unknown =>
    isNested(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
  const value = path.split('.').reduce(child, object);
  return value === undefined ? object : { [path]: value, ...object };
}
