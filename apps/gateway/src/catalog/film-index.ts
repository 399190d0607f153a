/**
 * Finds films by title although the title is mistyped, and knows the genres. It is kept in memory: about 1 kB a film. minisearch has a true
 * index, so a search does not compare the text with every title.
 */
import MiniSearch, { type Query, type SearchOptions } from 'minisearch';
import { ID_PATTERN } from '@app/contracts';
import { type Film, genreIdOf } from '@app/films';
import { termsOfTitle, typedTerms } from './title-terms.js';

export interface KnownGenre {
  /** For `?genre=`: `romantic-comedy`. */
  readonly id: string;
  readonly name: string;
  /** Number of films. */
  readonly count: number;
}

interface IndexedFilm extends Pick<Film, 'id' | 'title' | 'year' | 'genre' | 'imdbVotes'> {
  /** The reading of the catalog that saw the film last. */
  reading: number;
  /** 1 to about 2: films that many have seen are what most people look for. */
  readonly weight: number;
}

/** Films beyond this many are not found. */
export const INDEXED_FILMS_MAX = 100_000;
/** Each term costs time. No title needs more to be found. */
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

  /** The id of the film's genre, null if it has none; undefined if the film is not known. */
  genreOf(film: string): string | null | undefined {
    const known = this.#films.get(film);
    return known && genreIdOf(known);
  }

  beginReading(): void {
    this.#reading++;
  }

  /** @returns whether this changes anything */
  put(film: Film): boolean {
    const { id, title, year, genre, imdbVotes } = film;
    // The films found are looked up together, which one invalid id would fail.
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

  /** Forgets the films that were not put since `beginReading`. @returns whether there were any */
  endReading(): boolean {
    const gone = [...this.#films.values()].filter(({ reading }) => reading !== this.#reading);
    for (const film of gone) this.#remove(film);
    return gone.length > 0;
  }

  /** Most films first. */
  genres(): readonly KnownGenre[] {
    this.#sortedGenres ??= [...this.#genres]
      .map(([id, { name, count }]) => ({ id, name, count }))
      .toSorted((a, b) => b.count - a.count || (a.id < b.id ? -1 : 1));
    return this.#sortedGenres;
  }

  /** Ids of films, the best match first. @param genre the id of a genre: only films of it */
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
    // "Heat 1995": the year is not part of the title.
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

/** All words must be there, with one or two wrong letters; the end of a word may be missing. */
const CAREFUL: SearchOptions = {
  ...asIs,
  combineWith: 'AND',
  prefix: (term) => term.length > 1 && !isNumber(term),
  fuzzy: (term) => (isNumber(term) || term.length < 4 ? 0 : term.length < 6 ? 1 : 2),
};
/** When nothing else is found: some of the words, with more wrong letters. */
const LENIENT: SearchOptions = {
  ...CAREFUL,
  combineWith: 'OR',
  prefix: false,
  fuzzy: (term) => (isNumber(term) || term.length < 4 ? 0 : Math.round(term.length / 3)),
};

/** Two neighbouring letters in the wrong order count as two wrong letters, which is too many for a short word. */
function orSwapped(term: string): Query {
  if (isNumber(term) || term.length < 3 || term.length > 5) return term;
  const swapped = Array.from(term.slice(1), (letter, at) => term.slice(0, at) + letter + term[at] + term.slice(at + 2));
  return {
    combineWith: 'OR',
    queries: [term, { ...asIs, queries: swapped, combineWith: 'OR', prefix: false, fuzzy: false, boostTerm: () => 0.3 }],
  };
}
