/**
 * An in-memory index for typo-tolerant title search and for genres. It uses about 1 kB per film. MiniSearch builds an inverted
 * index, so a search does not scan every title.
 */
import MiniSearch, { type Query, type SearchOptions } from 'minisearch';
import { ID_PATTERN } from '@app/contracts';
import { type Film, genreIdOf } from '@app/films';
import { termsOfTitle, typedTerms } from './title-terms.js';

export interface KnownGenre {
  /** The value for `?genre=`, such as `romantic-comedy`. */
  readonly id: string;
  readonly name: string;
  readonly count: number;
}

interface IndexedFilm extends Pick<Film, 'id' | 'title' | 'year' | 'genre' | 'imdbVotes'> {
  /** Sequence number of the last catalog scan that contained the film. */
  reading: number;
  /** A ranking boost from 1 to about 2, because most searches are for popular films. */
  readonly weight: number;
}

/** Films beyond this number are not indexed. */
export const INDEXED_FILMS_MAX = 100_000;
/** Bounds the cost of a search. No title needs more terms to be found. */
const TYPED_TERMS_MAX = 8;

export class FilmIndex {
  readonly #titles = new MiniSearch<IndexedFilm>({ fields: ['title'], tokenize: termsOfTitle, processTerm: (term) => term });
  readonly #films = new Map<string, IndexedFilm>();
  readonly #genres = new Map<string, { readonly name: string; count: number }>();
  #sortedGenres: readonly KnownGenre[] | null = null;
  #reading = 0;

  get size(): number {
    return this.#films.size;
  }

  /** Returns the film's genre id, null if it has no genre, or undefined if the film is not indexed. */
  genreOf(film: string): string | null | undefined {
    const known = this.#films.get(film);
    return known && genreIdOf(known);
  }

  /** Returns undefined if the film is not indexed. */
  titleOf(film: string): string | undefined {
    return this.#films.get(film)?.title;
  }

  beginReading(): void {
    this.#reading++;
  }

  /** Adds or updates a film, and returns whether the index changed. */
  put(film: Film): boolean {
    const { id, title, year, genre, imdbVotes } = film;
    // Skip a film with an invalid id. Search results are looked up in one batch, and one invalid id would fail the whole batch.
    if (!ID_PATTERN.test(id)) return false;
    const known = this.#films.get(id);
    if (known !== undefined) {
      known.reading = this.#reading;
      if (known.title === String(title ?? '') && known.year === year && known.genre === genre && known.imdbVotes === imdbVotes)
        return false;
      this.#remove(known);
    } else if (this.#films.size >= INDEXED_FILMS_MAX) return false;
    const indexed = {
      id,
      title: String(title ?? ''),
      year,
      genre,
      imdbVotes,
      reading: this.#reading,
      weight: 1 + Math.log10(1 + (imdbVotes ?? 0)) / 6,
    };
    this.#films.set(id, indexed);
    this.#titles.add(indexed);
    this.#count(genre, 1);
    return true;
  }

  /** Removes the films that were not passed to `put` since `beginReading`, and returns whether any were removed. */
  endReading(): boolean {
    const gone = [...this.#films.values()].filter(({ reading }) => reading !== this.#reading);
    for (const film of gone) this.#remove(film);
    return gone.length > 0;
  }

  /** Returns the genres, largest first. */
  genres(): readonly KnownGenre[] {
    this.#sortedGenres ??= [...this.#genres]
      .map(([id, { name, count }]) => ({ id, name, count }))
      .toSorted((a, b) => b.count - a.count || (a.id < b.id ? -1 : 1));
    return this.#sortedGenres;
  }

  /**
   * Returns film ids, best match first.
   * @param genre a genre id to filter by
   */
  search(text: string, limit: number, genre?: string): string[] {
    const terms = typedTerms(text).slice(0, TYPED_TERMS_MAX);
    const isOfGenre = (film: IndexedFilm): boolean => genre === undefined || genreIdOf(film) === genre;
    const find = (wanted: readonly string[], options: SearchOptions, isWanted = isOfGenre): string[] => {
      const found = this.#titles.search(
        { ...options, queries: wanted.map(orSwapped) },
        {
          boostDocument: (id) => this.#films.get(id as string)!.weight,
          filter: ({ id }) => isWanted(this.#films.get(id as string)!),
        },
      );
      return found.slice(0, limit).map(({ id }) => id as string);
    };
    if (terms.length === 0) return [];
    const found = find(terms, CAREFUL);
    if (found.length > 0) return found;
    // In a query such as "Heat 1995", the year is not part of the title, so try it as a filter.
    const year = terms.find((term) => /^(18|19|20)\d\d$/.test(term));
    const others = terms.filter((term) => term !== year);
    if (year !== undefined && others.length > 0) {
      const ofYear = find(others, CAREFUL, (film) => isOfGenre(film) && film.year === Number(year));
      if (ofYear.length > 0) return ofYear;
    }
    return find(terms, LENIENT);
  }

  #remove(film: IndexedFilm): void {
    this.#films.delete(film.id);
    this.#titles.discard(film.id);
    this.#count(film.genre, -1);
  }

  #count(genre: string | null, change: 1 | -1): void {
    const id = genreIdOf({ genre });
    if (genre === null || id === null) return;
    this.#sortedGenres = null;
    const known = this.#genres.get(id) ?? { name: genre, count: 0 };
    known.count += change;
    if (known.count > 0) this.#genres.set(id, known);
    else this.#genres.delete(id);
  }
}

const isNumber = (term: string): boolean => /^\d+$/.test(term);
const asIs = { tokenize: (term: string) => [term] };

/** The first pass. Every word must match, as a prefix or with up to two wrong letters. */
const CAREFUL: SearchOptions = {
  ...asIs,
  combineWith: 'AND',
  prefix: (term) => term.length > 1 && !isNumber(term),
  fuzzy: (term) => (isNumber(term) || term.length < 4 ? 0 : term.length < 6 ? 1 : 2),
};
/** The last resort. Any word may match, with more wrong letters. */
const LENIENT: SearchOptions = {
  ...CAREFUL,
  combineWith: 'OR',
  prefix: false,
  fuzzy: (term) => (isNumber(term) || term.length < 4 ? 0 : Math.round(term.length / 3)),
};

/**
 * Extends a short term so that it also matches with two adjacent letters swapped. Fuzzy matching counts a swap as two edits,
 * which is more than it allows for a short term.
 */
function orSwapped(term: string): Query {
  if (isNumber(term) || term.length < 3 || term.length > 5) return term;
  const swapped = Array.from(term.slice(1), (letter, at) => term.slice(0, at) + letter + term[at] + term.slice(at + 2));
  return {
    combineWith: 'OR',
    queries: [term, { ...asIs, queries: swapped, combineWith: 'OR', prefix: false, fuzzy: false, boostTerm: () => 0.3 }],
  };
}
