/** A catalog in memory, with its lists by genre and director. The lists are updated with each change, and not rebuilt. */
import { BoundedCache, heapBytesOf } from '@app/time';
import type { Film } from './film.js';
import { genreIdOf, genresOf } from './genre-ids.js';
import { SortedLists } from './sorted-lists.js';
import { topRated } from './top-rated.js';

export interface CatalogEntry {
  readonly id: string;
  readonly film: Film;
  /** Entries are sorted by order, and then by id. */
  readonly order: number;
  /** A 32-bit checksum of the stored film. */
  readonly checksum: number;
  /** The size of the stored film. */
  readonly bytes: number;
}

export interface KnownGenre {
  /** The value for `?genre=`, such as `romantic-comedy`. */
  readonly id: string;
  readonly name: string;
  readonly count: number;
}

type Placed = Pick<CatalogEntry, 'id' | 'order'>;

export const byOrder = (a: Placed, b: Placed): number => a.order - b.order || (a.id < b.id ? -1 : Number(a.id > b.id));

const ONLY = [''];
const SELECTIONS = { maxBytes: 4 * 2 ** 20 };
const GENRE_IDS = { maxBytes: 4 * 2 ** 20 };

export class FilmCollection {
  readonly #byId = new Map<string, CatalogEntry>();
  readonly #all = new SortedLists<CatalogEntry>(() => ONLY, byOrder);
  readonly #byGenre = new SortedLists<CatalogEntry>(({ film }) => this.genreIdsOf(film), byOrder);
  readonly #byDirector = new SortedLists<CatalogEntry>(({ film }) => (film.director ? [film.director] : []), byOrder);
  readonly #genreIds = new BoundedCache<string, readonly string[]>(GENRE_IDS);
  readonly #filmLists = new WeakMap<readonly CatalogEntry[], readonly Film[]>();
  readonly #selections = new BoundedCache<string, readonly string[]>(SELECTIONS);
  #genreNames: ReadonlySet<string> | null = null;
  #genres: readonly KnownGenre[] | null = null;
  #topRated: readonly Film[] | null = null;
  #checksums = 0;

  /** @param ranking the top-rated films, if the source of the catalog has its own ranking */
  constructor(private readonly ranking?: readonly Film[]) {}

  get size(): number {
    return this.#byId.size;
  }

  /** Changes whenever any film changes. It depends only on the content, so all readers of a catalog agree on it. */
  get version(): string {
    return `${this.size}-${this.#checksums.toString(36)}`;
  }

  entry(id: string): CatalogEntry | undefined {
    return this.#byId.get(id);
  }

  film(id: string): Film | null {
    return this.#byId.get(id)?.film ?? null;
  }

  /** Returns all entries, or those of the genre with this id, in catalog order. Later changes do not affect the array. */
  entries(genre?: string): readonly CatalogEntry[] {
    return genre === undefined ? this.#all.get('') : this.#byGenre.get(genre);
  }

  /** Like `entries`. Returns the same array until one of its films changes. */
  films(genre?: string): readonly Film[] {
    const entries = this.entries(genre);
    let films = this.#filmLists.get(entries);
    if (films === undefined) this.#filmLists.set(entries, (films = entries.map(({ film }) => film)));
    return films;
  }

  directedBy(director: string): readonly CatalogEntry[] {
    return this.#byDirector.get(director);
  }

  topRated(): readonly Film[] {
    return (this.#topRated ??= this.ranking ?? topRated(this.films()));
  }

  /** Returns the genres, largest first. A genre has the spelling of its first film. */
  genres(): readonly KnownGenre[] {
    this.#genres ??= Array.from(this.#byGenre.entries(), ([id, entries]) => ({
      id,
      name: genresOf(entries[0]!.film).find((name) => this.#idOf(name)[0] === id)!,
      count: entries.length,
    })).sort((a, b) => b.count - a.count || (a.id < b.id ? -1 : 1));
    return this.#genres;
  }

  /** @internal Returns the film ids that `select` chooses, and keeps them under `key` until the catalog changes. Null is not kept. */
  selection(key: string, select: () => readonly string[] | null): readonly string[] | null {
    const known = this.#selections.get(key);
    if (known !== undefined) return known;
    const ids = select();
    if (ids === null) return null;
    this.#selections.set(key, ids, heapBytesOf(ids));
    return ids;
  }

  /** @internal Like `genreIdOf(film) !== null`, without computing the id again. */
  hasMainGenre({ genre }: Film): boolean {
    return typeof genre === 'string' && this.#idOf(genre).length > 0;
  }

  /** Returns whether a film has a genre with exactly this name. */
  hasGenreNamed(name: string): boolean {
    this.#genreNames ??= new Set([...this.#byId.values()].flatMap(({ film }) => genresOf(film)));
    return this.#genreNames.has(name);
  }

  /** Returns the distinct ids of a film's genres, starting with the main genre. */
  genreIdsOf(film: Film): readonly string[] {
    if (film.genres === undefined) return typeof film.genre === 'string' ? this.#idOf(film.genre) : [];
    return [...new Set(genresOf(film).flatMap((name) => this.#idOf(name)))];
  }

  /** Sets each id to its new entry, or removes it if the entry is null. */
  update(changes: ReadonlyMap<string, CatalogEntry | null>): void {
    if (changes.size === 0) return;
    const removed = new Set<CatalogEntry>();
    const added: CatalogEntry[] = [];
    for (const [id, entry] of changes) {
      const before = this.#byId.get(id);
      this.#checksums += (entry?.checksum ?? 0) - (before?.checksum ?? 0);
      if (before !== undefined) removed.add(before);
      if (entry === null) this.#byId.delete(id);
      else {
        this.#byId.set(id, entry);
        added.push(entry);
      }
    }
    added.sort(byOrder);
    for (const lists of [this.#all, this.#byGenre, this.#byDirector]) lists.update(removed, added);
    this.#genres = this.#genreNames = this.#topRated = null;
    this.#selections.clear();
  }

  /** Returns the id in an array, which is empty if the name has no id. */
  #idOf(genre: string): readonly string[] {
    let ids = this.#genreIds.peek(genre);
    if (ids === undefined) {
      const id = genreIdOf({ genre });
      ids = id === null ? [] : [id];
      this.#genreIds.set(genre, ids, heapBytesOf(ids));
    }
    return ids;
  }
}
