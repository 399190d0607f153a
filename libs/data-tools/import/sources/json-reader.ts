/** Maps the keys of JSON objects to fields. Imports of lists, of the catalog and of a personal list all use this reader. */
import type { CsvOptions } from './dialects.js';
import { type JsonObject, type JsonRecord, jsonRecords } from './json-records.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';
import type { ColumnsOf, NamesOf } from './vocabulary.js';

export const isJson = (file: TextFile): boolean => /[[{]/.test(file.firstCharacter);

const LAYOUTS_CACHED = 1_000;
/** The limit on the total length of the cached sets of keys, in characters. */
const CACHED_LENGTH_MAX = 10_000_000;

/** Objects with the same keys share one layout, of the type `L`. */
export class JsonReader<F extends string, L extends { readonly columns: ColumnsOf<F> }> {
  /** The keys in `named` that have occurred in at least one object. */
  readonly #matched = new Set<unknown>();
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
    for (const field in layout.columns) this.#matched.add(this.named[field as F]);
    if (this.#layouts.size === LAYOUTS_CACHED || this.#cachedLength > CACHED_LENGTH_MAX) {
      this.#layouts.clear();
      this.#cachedLength = 0;
    }
    this.#layouts.set(shape, layout);
    this.#cachedLength += shape.length;
    return layout;
  }

  /** Describes a `--column` key that no object has had yet, here or in `other`. Returns null if there is none. */
  missingKey(named: NamesOf<string> = this.named, other: JsonReader<F, L> = this): string | null {
    const missing = Object.entries(named).find(([, key]) => !this.#matched.has(key) && !other.#matched.has(key));
    return missing === undefined ? null : `the key ${quoted(missing[1]!)} of --column ${missing[0]}`;
  }

  /** Like `jsonRecords`, but also throws if a `--column` key appears in no object. */
  async *records(file: TextFile, options: CsvOptions, opensEnvelopes = false): AsyncGenerator<JsonRecord> {
    yield* jsonRecords(file, options, opensEnvelopes);
    if (this.missingKey() !== null) throw new SourceError(`no record of ${file.name} has ${this.missingKey()}`);
  }
}

export const isNested = (value: unknown): value is JsonObject => typeof value === 'object' && value !== null;

/** Copies the value at a path such as `meta.added` to a top-level key of that name. */
function withNestedKey(object: JsonObject, path: string): JsonObject {
  const child = (parent: unknown, key: string): unknown =>
    isNested(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
  const value = path.split('.').reduce(child, object);
  return value === undefined ? object : { [path]: value, ...object };
}
