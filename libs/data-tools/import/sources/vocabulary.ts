/** Maps the columns of a table to fields, using common column names or the names given with `--column`. */
import { quoted, SourceError } from './source-error.js';

/** The index of each field's column. */
export type ColumnsOf<F extends string> = Partial<Record<F, number>>;
/** The column name that the user has given for each field. */
export type NamesOf<F extends string> = Partial<Record<F, string>>;

/** Converts "Added_At " to "addedat". Letters of every script are kept. */
export const plainName = (name: string): string =>
  name
    .normalize('NFKD')
    .replaceAll(/[^\p{L}\p{N}]/gu, '')
    .toLowerCase();

export class Vocabulary<F extends string> {
  readonly #fields: readonly F[];
  readonly #meanings = new Map<string, { readonly field: F; readonly rank: number }>();

  /**
   * @param names the common column names of each field, in the form that `plainName` returns, separated by spaces. The names
   *   after a `>` count only if the table has none of the names before it.
   */
  constructor(names: Readonly<Record<F, string>>) {
    this.#fields = Object.keys(names) as F[];
    for (const field of this.#fields) {
      for (const [rank, group] of names[field].split(' > ').entries()) {
        for (const name of group.split(' ')) this.#meanings.set(name, { field, rank });
      }
    }
  }

  /**
   * Returns null unless `isEnough` accepts the fields that have a column.
   * @throws SourceError if two columns match the same field
   */
  columnsOf(names: readonly string[], named: NamesOf<F>, isEnough: (has: (field: F) => boolean) => boolean): ColumnsOf<F> | null {
    const plain = names.map(plainName);
    const found = new Map<F, readonly number[]>();
    for (const field of this.#fields) {
      const name = named[field];
      if (name !== undefined) found.set(field, placesOf(name, names, plain));
    }
    const taken = new Set([...found.values()].flat());
    const meanings = plain.map((name, at) => (taken.has(at) ? undefined : this.#meanings.get(name)));
    for (const field of this.#fields.filter((one) => !found.has(one))) {
      const places = [...meanings.keys()].filter((at) => meanings[at]?.field === field);
      const best = Math.min(...places.map((at) => meanings[at]!.rank));
      found.set(
        field,
        places.filter((at) => meanings[at]!.rank === best),
      );
    }
    if (!isEnough((field) => found.get(field)!.length > 0)) return null;
    const columns: ColumnsOf<F> = {};
    for (const [field, places] of found) {
      const candidates = places.map((at) => names[at]!);
      if (places.length > 1) throw unclear(field, candidates);
      if (places.length === 1) columns[field] = places[0]!;
    }
    return columns;
  }
}

/** Returns the exact matches or, if there are none, the matches that ignore case and punctuation. */
export function placesOf(name: string, names: readonly string[], plain: readonly string[]): number[] {
  const where = (all: readonly string[], wanted: string): number[] =>
    all.flatMap((one, at) => (one.trim() === wanted ? [at] : []));
  const exact = where(names, name.trim());
  return exact.length > 0 || plainName(name) === '' ? exact : where(plain, plainName(name));
}

export function unclear(field: string, names: readonly string[]): SourceError {
  const help = new Set(names).size === 1 ? 'rename one of them' : `choose one with --column ${field}=NAME`;
  return new SourceError(`the columns ${names.map(quoted).join(' and ')} could both be the ${field}: ${help}`);
}
