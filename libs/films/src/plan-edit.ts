/** Decides what an edit writes, and rejects an invalid edit before anything is written. */
import { ID_PATTERN, type NewItem, type RowKey, TriptychError } from '@app/contracts';
import { ALL_FILMS, encodeFilm, genreRow, shardOf, TOP_RATED } from './catalog-rows.js';
import type { FilmCollection } from './film-collection.js';
import { checkFilm, type Film } from './film.js';
import { genreKeyOf } from './genre-ids.js';
import type { StoredCatalog } from './stored-catalog.js';

/** Every gateway holds the catalog in memory, which is why its size is limited. */
export const CATALOG_FILMS_MAX = 200_000;
/** The limit for all films together, as JSON. */
export const CATALOG_BYTES_MAX = 256 * 2 ** 20;
const ROW_ITEMS_MAX = 10_000;

/** The effect of an edit, as film ids. */
export interface CatalogChanges {
  readonly added: readonly string[];
  readonly changed: readonly string[];
  readonly unchanged: readonly string[];
  readonly removed: readonly string[];
  /** The ids in `remove` that were not in the catalog. */
  readonly absent: readonly string[];
  /** Number of films in the catalog after the edit. */
  readonly total: number;
}

export interface CheckedEdit {
  readonly put: ReadonlyMap<string, Film>;
  readonly remove: readonly string[] | 'others';
}

export interface RowWrite {
  readonly row: RowKey;
  readonly add: readonly NewItem[];
  readonly remove: readonly string[];
}

export interface EditPlan {
  readonly changes: CatalogChanges;
  /** A stage starts when the one before it is complete. It writes each row at most once. */
  readonly stages: readonly (readonly RowWrite[])[];
}

/** @throws TriptychError REQUEST_INVALID, or LIST_FULL if the edit alone has more films than the limit */
export function checkEdit(films: readonly Film[], remove: CheckedEdit['remove']): CheckedEdit {
  if (films.length > CATALOG_FILMS_MAX) throw tooMany(films.length);
  const put = new Map<string, Film>();
  for (const input of films) {
    const { film, problems } = checkFilm(input);
    if (film === undefined) throw invalid(input.id, `${problems[0]!.field} ${problems[0]!.message}`);
    if (put.has(film.id)) throw invalid(film.id, 'the id occurs twice');
    put.set(film.id, film);
  }
  if (remove === 'others') return { put, remove };
  for (const id of remove) {
    if (!ID_PATTERN.test(id)) throw invalid(id, 'the id is invalid');
    if (put.has(id)) throw invalid(id, 'it cannot be both stored and removed');
  }
  return { put, remove: [...new Set(remove)] };
}

/**
 * New films are written before others are removed, so that a catalog is not empty while it is being replaced. A film leaves the
 * legacy rows before it leaves its shard, so that an interrupted removal does not uncover an older version.
 * @throws TriptychError LIST_FULL if the edit makes the catalog grow beyond a limit
 */
export function planEdit({ put, remove }: CheckedEdit, films: FilmCollection, rows: Pick<StoredCatalog, 'entriesIn'>): EditPlan {
  const unwanted = remove === 'others' ? films.entries().flatMap(({ id }) => (put.has(id) ? [] : [id])) : remove;
  const removed = unwanted.filter((id) => films.entry(id) !== undefined);
  const [added, changed, unchanged]: [string[], string[], string[]] = [[], [], []];
  const items: NewItem[] = [];
  const firstOrder = firstOrderOf([...put.keys()], films);
  for (const [at, film] of [...put.values()].entries()) {
    const stored = films.entry(film.id);
    const outcome = stored === undefined ? added : JSON.stringify(stored.film) === JSON.stringify(film) ? unchanged : changed;
    outcome.push(film.id);
    if (outcome !== unchanged) items.push({ item: film.id, value: encodeFilm(film, stored?.order ?? firstOrder + at) });
  }

  const total = films.size + added.length - removed.length;
  if (total > Math.max(CATALOG_FILMS_MAX, films.size)) throw tooMany(total);
  const bytesBefore = sumOf(films.entries(), ({ bytes }) => bytes);
  const freedBytes = sumOf([...changed, ...removed], (id) => films.entry(id)!.bytes);
  const bytes = bytesBefore - freedBytes + sumOf(items, ({ value }) => value.length);
  if (bytes > Math.max(CATALOG_BYTES_MAX, bytesBefore))
    throw tooLarge(
      `take ${Math.ceil(bytes / 2 ** 20)} MiB, but the limit is ${CATALOG_BYTES_MAX / 2 ** 20} MiB`,
      CATALOG_BYTES_MAX,
    );
  const puts = Array.from(
    Map.groupBy(items, ({ item }) => shardOf(item)),
    ([row, add]) => ({ row, add, remove: [] }),
  );
  for (const { row, add } of puts) {
    const stored = rows.entriesIn(row);
    if (stored.size + add.filter(({ item }) => !stored.has(item)).length > ROW_ITEMS_MAX)
      throw tooLarge(`have more than ${count(ROW_ITEMS_MAX)} films in the row ${row.row}; remove films first`, ROW_ITEMS_MAX);
  }

  const legacy = removed.flatMap((id) => rows.entriesIn(ALL_FILMS).get(id) ?? []);
  const ofGenre = legacy.filter(({ film }) => genreKeyOf(film) !== null);
  const removal = (row: RowKey, from: readonly { id: string }[]): RowWrite => ({
    row,
    add: [],
    remove: from.map(({ id }) => id),
  });
  const copies = Array.from(
    Map.groupBy(ofGenre, ({ film }) => genreKeyOf(film)!),
    ([genre, from]) => removal(genreRow(genre), from),
  );
  const removals = Array.from(Map.groupBy(removed, shardOf), ([row, ids]) => ({ row, add: [], remove: ids }));
  return {
    changes: { added, changed, unchanged, removed, absent: unwanted.filter((id) => films.entry(id) === undefined), total },
    stages: [puts, [...copies, removal(TOP_RATED, legacy)], [removal(ALL_FILMS, legacy)], removals],
  };
}

/**
 * A new film gets this order plus its index in the edit, which normally puts it after all stored films. Shards are written one
 * after another, so an interrupted edit leaves gaps throughout its range. A repeated edit recognizes the range and fills them.
 */
function firstOrderOf(ids: readonly string[], films: FilmCollection): number {
  const entries = films.entries();
  const lastEntry = entries.at(-1);
  if (lastEntry === undefined || lastEntry.order < 0) return 0;
  const lastStored = ids.findLastIndex((id) => films.entry(id) !== undefined);
  const resumed = lastStored < 0 ? -1 : films.entry(ids[lastStored]!)!.order - lastStored;
  const firstNew = resumed + ids.findIndex((id) => films.entry(id) === undefined);
  const isRangeFree = entries.every(({ id, order }) => order < firstNew || ids[order - resumed] === id);
  return resumed >= 0 && isRangeFree ? resumed : lastEntry.order + 1;
}

const sumOf = <T>(all: readonly T[], amountOf: (one: T) => number): number => all.reduce((sum, one) => sum + amountOf(one), 0);

const count = (number: number): string => number.toLocaleString('en-US');

const invalid = (id: string, problem: string): TriptychError =>
  new TriptychError('REQUEST_INVALID', `film ${JSON.stringify(id)}: ${problem}`);

const tooMany = (films: number): TriptychError =>
  tooLarge(`have ${count(films)} films, but the limit is ${count(CATALOG_FILMS_MAX)}`, CATALOG_FILMS_MAX);

const tooLarge = (problem: string, max: number): TriptychError =>
  new TriptychError('LIST_FULL', `the catalog would ${problem}`, { max });
