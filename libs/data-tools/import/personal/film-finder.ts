/**
 * Matches an entry of a person's list to a film in the catalog. A wrong film in a list is worse than a missing one, so only a
 * unique match is accepted. Near matches are reported as candidates for the person to choose from.
 */
import { type Film, originalTitlesOf } from '@app/films';
import { haveOtherIds, idKeys, indexBy, type Kind, kindOfFilm, splitYear, titleKey, wordsOf } from '../records/film-identity.js';
import type { Description } from './personal-list.js';

export type Finding =
  | { readonly status: 'found'; readonly film: Film; readonly by: 'id' | 'title and year' | 'title' }
  /** The candidates of a missing film have a similar title, but another year, kind or external id. */
  | { readonly status: 'missing' | 'ambiguous'; readonly candidates: readonly Film[] };

interface Known {
  readonly film: Film;
  readonly kind: Kind;
  /** The keys of the film's titles. */
  readonly keys: readonly string[];
  /** The keys of the parts of a title such as "Seven (a.k.a. Se7en)". They count only together with the year. */
  readonly aliases: readonly string[];
}

export class FilmFinder {
  readonly #byId: ReadonlyMap<string, Film>;
  readonly #byExternalId: ReadonlyMap<string, readonly Known[]>;
  readonly #byTitle: ReadonlyMap<string, readonly Known[]>;
  readonly #bySimilarTitle: ReadonlyMap<string, readonly Known[]>;

  constructor(catalog: readonly Film[]) {
    const known = catalog.map((film): Known => {
      const kind = kindOfFilm(film);
      const titles = [film.title, ...originalTitlesOf(film)];
      return { film, kind, keys: titles.flatMap((title) => keysOf(title, film.year)), aliases: aliasesOf(film.title) };
    });
    this.#byId = new Map(catalog.map((film) => [film.id, film]));
    this.#byExternalId = indexBy(known, ({ film, kind }) => idKeys(film.externalIds, kind));
    this.#byTitle = indexBy(known, ({ keys, aliases }) => [...keys, ...aliases]);
    this.#bySimilarTitle = indexBy(known, ({ film }) => similarKeysOf(film.title));
  }

  find(given: Description): Finding {
    const { film, title, year } = given;
    const named = this.#byId.get(film);
    if (title === '' && film !== '' && (given.isChosen || given.originalTitle === '')) {
      const fits = named !== undefined && (year ?? named.year) === named.year && (given.isChosen || this.#fitsIds(given, named));
      if (fits) return { status: 'found', film: named, by: 'id' };
      // A column named "film" can hold titles. A number without a year, however, is an id that the catalog lacks.
      const asTitle = year !== null ? { title: film } : /\p{L}/u.test(film) ? splitYear(film) : {};
      return this.#find({ ...given, ...asTitle });
    }
    const finding = this.#find(given);
    const candidates = finding.status === 'found' ? [finding.film] : finding.candidates;
    // A column such as "movieId" may hold the ids of another catalog, so its id counts only if the rest of the row agrees.
    if (named !== undefined && (given.isChosen || candidates.includes(named))) return { status: 'found', film: named, by: 'id' };
    return given.isChosen ? { status: 'missing', candidates } : finding;
  }

  #fitsIds({ externalIds, kind }: Description, film: Film): boolean {
    const identified = lookUp(this.#byExternalId, idKeys(externalIds, kind ?? 'film'));
    return identified.length > 0 ? identified.some((one) => one.film === film) : !haveOtherIds(externalIds, film.externalIds);
  }

  #find({ title, originalTitle, year, kind, externalIds }: Description): Finding {
    const identified = lookUp(this.#byExternalId, idKeys(externalIds, kind ?? 'film'));
    if (identified.length > 0) return oneOf(identified, 'id');
    const titles = [title, originalTitle].filter((one) => one !== '');
    const keys = titles.flatMap((one) => keysOf(one, year));
    const sameTitle = lookUp(this.#byTitle, keys);
    const fitting = sameTitle.filter(
      (one) =>
        (year === null || one.film.year === year) &&
        (kind === null || one.kind === kind) &&
        !haveOtherIds(externalIds, one.film.externalIds),
    );
    const isByAlias = year === null && fitting.length === 1 && !fitting[0]!.keys.some((key) => keys.includes(key));
    if (fitting.length > 0 && !isByAlias) return oneOf(fitting, year === null ? 'title' : 'title and year');
    const similar = lookUp(this.#bySimilarTitle, titles.flatMap(similarKeysOf)).filter(
      ({ film }) => year === null || Math.abs((film.year ?? year) - year) <= 1,
    );
    return { status: 'missing', candidates: [...new Set([...sameTitle, ...similar])].map(({ film }) => film) };
  }
}

const lookUp = (index: ReadonlyMap<string, readonly Known[]>, keys: readonly string[]): Known[] => [
  ...new Set([...new Set(keys)].flatMap((key) => index.get(key) ?? [])),
];

const oneOf = (fitting: readonly Known[], by: 'id' | 'title and year' | 'title'): Finding =>
  fitting.length === 1
    ? { status: 'found', film: fitting[0]!.film, by }
    : { status: 'ambiguous', candidates: fitting.map(({ film }) => film) };

/** "King Kong (1933)" has the title "King Kong" if the film is from 1933. In "Die, Mommie, Die", the last word is not an article. */
function keysOf(text: string, year: number | null): string[] {
  const split = splitYear(text);
  const title = split.year === year ? split.title : text;
  return title.includes(',') ? [titleKey(title), titleKey(title, false)] : [titleKey(title)];
}

function aliasesOf(title: string): string[] {
  if (!title.endsWith(')')) return [];
  const parts = title.split(/[()]/).map((part) => part.replace(/^a\.k\.a\. /, '').trim());
  return parts.filter((part, at) => part !== '' && (at === 0 || !/^\d{4}$/.test(part))).map((part) => titleKey(part));
}

/** Returns the keys of a title and of its parts around a colon, without a leading article. */
function similarKeysOf(title: string): string[] {
  const parts = new Set([title, ...title.split(/[:(]| - /, 2)]);
  return [...parts]
    .map((part) =>
      wordsOf(part.trim())
        .filter((word, at) => at > 0 || !/^(?:the|an?)$/.test(word))
        .join(''),
    )
    .filter((key) => key !== '');
}
