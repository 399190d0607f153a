/**
 * An in-memory index for typo-tolerant title search. Titles that match as a whole come first (whole-title.ts). Among equals,
 * matches are ranked by BM25+ (Lv and Zhai, CIKM 2011) and by popularity.
 *
 * Scores are summed in arrays that all searches share, and only the best films are kept. General-purpose search libraries create
 * an object for every match, which makes a common word in a large catalog cost many milliseconds.
 */
import { BoundedCache, heapBytesOf } from '@app/time';
import { ID_PATTERN } from '@app/contracts';
import { type Film, firstWhere, originalTitlesOf } from '../index.js';
import { bitCount } from './letter-sets.js';
import { type Term, TermDictionary } from './term-dictionary.js';
import { readTitle, typedTerms, typedWords } from './title-terms.js';
import { CLOSENESS, closenessOf, lengthsOf, spellingsOf } from './whole-title.js';

/** If at most this many films match the earlier words, the next word is compared with their terms and not with all terms. */
const NARROWED_FILMS_MAX = 200;
const COSTLY = { filmsMin: 500, maxBytes: 4 * 2 ** 20 };
const BM25 = { k: 1.2, b: 0.7, delta: 0.5 };
/** The weight of an inexact match, relative to an exact one. */
const WEIGHTS = { prefix: 0.375, typo: 0.45, swap: 0.3 };
/** The score for each step of CLOSENESS. It exceeds any score of words. */
const CLOSENESS_STEP = 1e6;

/** The offsets of a film's numbers in its record. They are adjacent, because a search of a large catalog mostly waits for memory. */
const SCORE = 0;
const TERM_COUNT = 1;
/** A ranking boost from 1 to about 2, because most searches are for popular films. */
const POPULARITY = 2;
/** The `lengthsOf` the spellings. They rule out most matches without following a pointer. */
const LENGTHS = 3;
const RECORD_LENGTH = 4;

/**
 * The first pass requires every word, as a prefix or with up to two wrong letters. The lenient pass is the fallback: it accepts a
 * match of any word, and allows more typos in long words.
 */
type Pass = 'careful' | 'lenient';

interface Query {
  /** In lower case. */
  readonly text: string;
  readonly words: readonly string[];
}

interface Match {
  readonly term: Term;
  readonly weight: number;
}

interface Ranked {
  readonly slot: number;
  readonly score: number;
}

export class FilmIndex {
  readonly #dictionary = new TermDictionary();
  /** Each film has a slot, which is its index in the arrays below. */
  readonly #slots = new Map<string, number>();
  readonly #freeSlots: number[] = [];
  readonly #films: (Film | null)[] = [];
  readonly #orders: number[] = [];
  readonly #terms: (readonly Term[])[] = [];
  /** Joined by spaces, because an array for each film would take more memory than its text. */
  readonly #spellings: string[] = [];
  #records = new Float64Array(0);
  /** Bit n is set if the film matches the nth typed term. It is not in the record, because most matches of later words need no more. */
  #matched = new Int32Array(0);
  /** The results of searches that matched many films. There are few such queries, but they are frequent, such as "the". */
  readonly #costlyResults = new BoundedCache<string, readonly string[]>({ maxBytes: COSTLY.maxBytes });
  #scored = 0;
  #termCountSum = 0;

  /** The number of films that all searches have scored. */
  get scored(): number {
    return this.#scored;
  }

  get size(): number {
    return this.#slots.size;
  }

  ids(): IteratorObject<string> {
    return this.#slots.keys();
  }

  /**
   * Adds or updates a film, and returns whether its titles had to be indexed.
   * @param order the film's position in the catalog, which breaks ties between matches
   */
  put(film: Film, order = this.size): boolean {
    let slot = this.#slots.get(film.id);
    const titles = titlesOf(film);
    const hasNewTitle = slot === undefined || titlesOf(this.#films[slot]!).join('\n') !== titles.join('\n');
    if (slot === undefined || hasNewTitle) {
      // Search results are looked up in one batch, and one invalid id would fail the whole batch.
      if (typeof film.id !== 'string' || !ID_PATTERN.test(film.id)) return false;
      this.remove(film.id);
      slot = this.#freeSlots.pop() ?? this.#films.length;
      this.#slots.set(film.id, slot);
      const read = titles.map(readTitle);
      const texts = read.length === 1 ? read[0]!.terms : [...new Set(read.flatMap((title) => title.terms))];
      const terms = (this.#terms[slot] = texts.map((text) => this.#dictionary.add(text, slot!)));
      const spellings = read.length === 1 ? spellingsOf(read[0]!.words) : read.flatMap(({ words }) => spellingsOf(words));
      const joined = spellings.join(' ');
      // A short title is one of its own terms, whose text it can share.
      this.#spellings[slot] = terms.find(({ text }) => text === joined)?.text ?? joined;
      const record = RECORD_LENGTH * slot;
      if (record === this.#records.length) {
        this.#matched = new Int32Array(Math.ceil(1.25 * slot + 1));
        const larger = new Float64Array(RECORD_LENGTH * this.#matched.length);
        larger.set(this.#records);
        this.#records = larger;
      }
      this.#records[record + LENGTHS] = lengthsOf(spellings);
      this.#termCountSum += this.#records[record + TERM_COUNT] = terms.length;
    }
    this.#forgetResults();
    this.#films[slot] = film;
    this.#orders[slot] = order;
    this.#records[RECORD_LENGTH * slot + POPULARITY] = 1 + (Math.log10(1 + Number(textOf(film.imdbVotes))) / 6 || 0);
    return hasNewTitle;
  }

  remove(film: string): void {
    const slot = this.#slots.get(film);
    if (slot === undefined) return;
    for (const term of this.#terms[slot]!) this.#dictionary.remove(term, slot);
    this.#termCountSum -= this.#terms[slot]!.length;
    this.#terms[slot] = [];
    this.#spellings[slot] = '';
    this.#forgetResults();
    this.#films[slot] = null;
    this.#slots.delete(film);
    this.#freeSlots.push(slot);
  }

  /** Returns the ids of the wanted films, best match first. */
  search(text: string, limit: number, isWanted?: (film: Film) => boolean): readonly string[] {
    if (isWanted !== undefined) return this.#search(text, limit, isWanted);
    const key = `${limit} ${text.trim().toLowerCase()}`;
    const scoredBefore = this.#scored;
    const found = this.#costlyResults.get(key) ?? this.#search(text, limit, () => true);
    if (this.#scored - scoredBefore >= COSTLY.filmsMin) this.#costlyResults.set(key, found, heapBytesOf(found));
    return found;
  }

  #search(text: string, limit: number, isWanted: (film: Film) => boolean): string[] {
    const query = { text: text.trim().toLowerCase(), words: typedWords(text) };
    if (query.words.length === 0) return [];
    const found = this.#find(query, 'careful', limit, isWanted);
    if (found.length > 0) return found;
    // In a query such as "Heat 1995", the year is not part of the title, so try it as a filter.
    const year = query.words.find((word) => /^(18|19|20)\d\d$/.test(word));
    const others = { ...query, words: query.words.filter((word) => word !== year) };
    if (year !== undefined && others.words.length > 0) {
      const ofYear = this.#find(others, 'careful', limit, (film) => film.year === Number(year) && isWanted(film));
      if (ofYear.length > 0) return ofYear;
    }
    return this.#find(query, 'lenient', limit, isWanted);
  }

  #find(query: Query, pass: Pass, limit: number, isWanted: (film: Film) => boolean): string[] {
    const matched = this.#matched;
    const touched: number[] = [];
    let required = 0;
    // Long words tend to be rare, which leaves few films for the others to score.
    for (const [at, word] of typedTerms(query.words)
      .sort((a, b) => b.length - a.length)
      .entries()) {
      let hasMatch = false;
      const left = required === 0 ? null : touched.filter((slot) => matched[slot] === required);
      const among = left !== null && left.length <= NARROWED_FILMS_MAX ? this.#termsOf(left) : undefined;
      for (const match of this.#matchesOf(word, pass, among))
        hasMatch = this.#score(match, 1 << at, required, touched) || hasMatch;
      if (pass === 'lenient') continue;
      required |= 1 << at;
      if (!hasMatch) break;
    }
    this.#scored += touched.length;
    return this.#bestOf(touched, required, query, limit, isWanted).map(({ slot }) => this.#films[slot]!.id);
  }

  /** Ranks the touched films that have the `required` words, and resets the records of all. */
  #bestOf(
    touched: readonly number[],
    required: number,
    query: Query,
    limit: number,
    isWanted: (film: Film) => boolean,
  ): Ranked[] {
    const records = this.#records;
    const matched = this.#matched;
    const orders = this.#orders;
    const typed = spellingsOf(query.words);
    // A single word that titles contain is more likely the start of a title than a typo: "star" does not mean "Stay".
    const mayHaveTypo = query.words.length > 1 || this.#dictionary.get(query.words[0]!) === undefined;
    const lengths = lengthsOf(typed) | (mayHaveTypo ? lengthsOf(typed, -1) | lengthsOf(typed, 1) : 0);
    const best: Ranked[] = [];
    for (const slot of touched) {
      const record = RECORD_LENGTH * slot;
      const words = matched[slot]!;
      let score = records[record + SCORE]! * records[record + POPULARITY]! * bitCount(words);
      records[record + SCORE] = matched[slot] = 0;
      if ((words & required) !== required) continue;
      if ((records[record + LENGTHS]! & lengths) !== 0) {
        const closeness = closenessOf(typed, this.#spellings[slot]!, mayHaveTypo);
        const isSameText = closeness === CLOSENESS.sameLetters && textOf(this.#films[slot]!.title).toLowerCase() === query.text;
        score += CLOSENESS_STEP * (isSameText ? CLOSENESS.sameText : closeness);
      }
      if (best.length === limit && score < best[limit - 1]!.score) continue;
      const place = placeIn(best, { slot, score }, orders);
      if (place === limit || !isWanted(this.#films[slot]!)) continue;
      for (let at = Math.min(best.length, limit - 1); at > place; at--) best[at] = best[at - 1]!;
      best[place] = { slot, score };
    }
    return best;
  }

  /** Adds a match to the score of each of its films that has the `required` words. Returns whether there is such a film. */
  #score({ term: { films }, weight }: Match, word: number, required: number, touched: number[]): boolean {
    const { k, b, delta } = BM25;
    const records = this.#records;
    const matched = this.#matched;
    const meanTermCount = this.#termCountSum / this.size;
    const rarity = Math.log(1 + (this.size - films.length + 0.5) / (films.length + 0.5));
    let hasMatch = false;
    for (const slot of films) {
      if ((matched[slot]! & required) !== required) continue;
      if (matched[slot] === 0) touched.push(slot);
      matched[slot]! |= word;
      const record = RECORD_LENGTH * slot;
      records[record + SCORE]! +=
        weight * rarity * (delta + (k + 1) / (1 + k * (1 - b + (b * records[record + TERM_COUNT]!) / meanTermCount)));
      hasMatch = true;
    }
    return hasMatch;
  }

  #termsOf(slots: readonly number[]): Term[] {
    const terms = new Set<Term>();
    for (const slot of slots) for (const term of this.#terms[slot]!) terms.add(term);
    return [...terms];
  }

  #forgetResults(): void {
    this.#costlyResults.clear();
  }

  #matchesOf(word: string, pass: Pass, among: readonly Term[] | undefined): Match[] {
    const matches: Match[] = [];
    const add = (term: Term | undefined, weight: number): void => {
      if (term) matches.push({ term, weight });
    };
    add(this.#dictionary.get(word), 1);
    if (/^\d+$/.test(word)) return matches;
    const isPrefix = pass === 'careful' && word.length > 1;
    for (const term of isPrefix ? this.#dictionary.extending(word, among) : [])
      add(term, (WEIGHTS.prefix * term.text.length) / (term.text.length + 0.3 * (term.text.length - word.length)));
    const typosMax = word.length < 4 ? 0 : pass === 'lenient' ? Math.round(word.length / 3) : word.length < 6 ? 1 : 2;
    for (const { term, distance } of this.#dictionary.near(word, typosMax, among))
      if (!(isPrefix && term.text.startsWith(word))) add(term, (WEIGHTS.typo * term.text.length) / (term.text.length + distance));
    // Swapping two adjacent letters counts as two edits, which is more than a short word is allowed.
    if (word.length >= 3 && word.length <= 5)
      for (let at = 1; at < word.length; at++)
        add(this.#dictionary.get(word.slice(0, at - 1) + word[at] + word[at - 1] + word.slice(at + 1)), WEIGHTS.swap);
    return matches;
  }
}

/** This is not in the loop that calls it, where its closure would make every iteration allocate. */
const placeIn = (best: readonly Ranked[], { slot, score }: Ranked, orders: readonly number[]): number =>
  firstWhere(best, (other) => (score === other.score ? orders[slot]! < orders[other.slot]! : score > other.score));

/** A hosted films service may return anything in a field, and an error here would stop every gateway. */
const textOf = (field: unknown): string => (typeof field === 'string' || typeof field === 'number' ? String(field) : '');
const titlesOf = (film: Film): string[] => [textOf(film.title), ...originalTitlesOf(film)];
