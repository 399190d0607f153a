/**
 * The terms of all titles, each with the films that contain it. Terms are found exactly, by prefix, and by edit distance.
 *
 * A search by distance considers only the terms of a similar length, and rules out nearly all of them by the sets of their letters.
 * That is several times faster than walking a trie, and needs far less memory.
 */
import { firstWhere } from '../index.js';
import { LetterSets, lettersOf } from './letter-sets.js';

export interface Term {
  readonly text: string;
  /** The slots of the films, in no particular order. */
  films: number[];
}

/**
 * The terms of one length. Their characters are stored contiguously, because following a pointer per term costs more than comparing
 * it.
 */
class SameLength {
  readonly terms: Term[] = [];
  readonly letters = new LetterSets();
  characters = new Uint16Array(0);

  add(term: Term): void {
    const { text } = term;
    const start = this.terms.length * text.length;
    if (start === this.characters.length) {
      const larger = new Uint16Array(2 * start + text.length);
      larger.set(this.characters);
      this.characters = larger;
    }
    for (let at = 0; at < text.length; at++) this.characters[start + at] = text.charCodeAt(at);
    this.terms.push(term);
    this.letters.push(lettersOf(text));
  }

  remove(term: Term): void {
    const { length } = term.text;
    const at = remove(this.terms, term);
    this.letters.removeAt(at);
    this.characters.copyWithin(at * length, this.terms.length * length, (this.terms.length + 1) * length);
  }
}

/** The bit-parallel distance handles words of up to this length. Longer words must match exactly or as a prefix. */
const FUZZY_LENGTH_MAX = 32;
/** Most terms have fewer films than this. Their arrays are copied, because `push` would reserve room for 16 more. */
const FEW_FILMS = 16;

export class TermDictionary {
  readonly #terms = new Map<string, Term>();
  /** Keyed by the first two characters, and then by the third. Shorter terms extend no prefix, and are left out. */
  readonly #byStart = new Map<string, Map<string, Term[]>>();
  /** The arrays of `#byStart` that have changed since they were sorted. A search sorts the one that it needs. */
  readonly #unsorted = new Set<Term[]>();
  readonly #byLength = new Map<number, SameLength>();

  get(text: string): Term | undefined {
    return this.#terms.get(text);
  }

  add(text: string, film: number): Term {
    let term = this.#terms.get(text);
    if (term !== undefined) {
      if (term.films.length < FEW_FILMS) term.films = term.films.concat(film);
      else term.films.push(film);
      return term;
    }
    this.#terms.set(text, (term = { text, films: [film] }));
    this.#changeSameStart(text)?.push(term);
    entryOf(this.#byLength, text.length, () => new SameLength()).add(term);
    return term;
  }

  /** The film must have been added with this term. */
  remove(term: Term, film: number): void {
    remove(term.films, film);
    if (term.films.length > 0) return;
    this.#terms.delete(term.text);
    const sameStart = this.#changeSameStart(term.text);
    if (sameStart !== null) remove(sameStart, term);
    this.#byLength.get(term.text.length)!.remove(term);
  }

  /**
   * Returns the terms that start with `prefix` and are longer. The prefix must have at least two characters.
   * @param among the only terms to consider
   */
  extending(prefix: string, among?: readonly Term[]): readonly Term[] {
    if (among !== undefined) return among.filter(({ text }) => text.length > prefix.length && text.startsWith(prefix));
    const byThird = this.#byStart.get(prefix.slice(0, 2));
    if (prefix.length === 2) return ([] as Term[]).concat(...(byThird?.values() ?? []));
    const terms = byThird?.get(prefix[2]!) ?? [];
    if (this.#unsorted.delete(terms)) terms.sort((a, b) => (a.text < b.text ? -1 : 1));
    const first = firstWhere(terms, ({ text }) => text > prefix);
    const end = firstWhere(terms, ({ text }) => !text.startsWith(prefix), first);
    return terms.slice(first, end);
  }

  /**
   * Returns the terms at a Levenshtein distance from 1 to `distanceMax`.
   * @param among the only terms to consider
   */
  near(word: string, distanceMax: number, among?: readonly Term[]): { readonly term: Term; readonly distance: number }[] {
    const found: ReturnType<TermDictionary['near']> = [];
    if (distanceMax === 0 || word.length > FUZZY_LENGTH_MAX) return found;
    for (let at = 0; at < word.length; at++) PLACES[word.charCodeAt(at)]! |= 1 << at;
    for (const term of among ?? []) {
      const { text } = term;
      if (Math.abs(text.length - word.length) > distanceMax) continue;
      for (let at = 0; at < text.length; at++) CHARACTERS[at] = text.charCodeAt(at);
      const distance = distanceTo(CHARACTERS, 0, text.length, word.length, distanceMax);
      if (distance > 0) found.push({ term, distance });
    }
    for (let extra = -distanceMax; among === undefined && extra <= distanceMax; extra++) {
      const length = word.length + extra;
      const { terms, letters, characters } = this.#byLength.get(length) ?? NO_TERMS;
      // Each letter that occurs in only one of the two words costs an edit, as does each character of difference in length.
      for (const at of letters.similar(lettersOf(word), distanceMax - Math.max(0, extra), distanceMax + Math.min(0, extra))) {
        const distance = distanceTo(characters, at * length, length, word.length, distanceMax);
        if (distance > 0) found.push({ term: terms[at]!, distance });
      }
    }
    for (let at = 0; at < word.length; at++) PLACES[word.charCodeAt(at)] = 0;
    return found;
  }

  /** Returns the term's array in `#byStart`, for the caller to change. */
  #changeSameStart(text: string): Term[] | null {
    if (text.length < 3) return null;
    const terms = entryOf(
      entryOf(this.#byStart, text.slice(0, 2), () => new Map<string, Term[]>()),
      text[2]!,
      () => [],
    );
    this.#unsorted.add(terms);
    return terms;
  }
}

const NO_TERMS = new SameLength();
/** Holds the term that is being compared. */
const CHARACTERS = new Uint16Array(2 * FUZZY_LENGTH_MAX);
/** For each character, a bit mask of its positions in the search word. All zero between searches. */
const PLACES = new Int32Array(2 ** 16);

/**
 * Returns the Levenshtein distance between a term's characters and the word in PLACES, or -1 if it exceeds `distanceMax`.
 * Source: Myers, "A fast bit-vector algorithm for approximate string matching based on dynamic programming" (JACM 1999).
 */
function distanceTo(characters: Uint16Array, start: number, length: number, wordLength: number, distanceMax: number): number {
  const lastBit = 1 << (wordLength - 1);
  let distance = wordLength;
  let up = -1;
  let down = 0;
  for (let at = 0; at < length; at++) {
    const equal = PLACES[characters[start + at]!]!;
    const diagonal = (((equal & up) + up) ^ up) | equal | down;
    const grows = down | ~(diagonal | up);
    const shrinks = up & diagonal;
    if (grows & lastBit) distance++;
    else if (shrinks & lastBit) distance--;
    // Each remaining character lowers the distance by at most one.
    if (distance - (length - at - 1) > distanceMax) return -1;
    const carried = (grows << 1) | 1;
    up = (shrinks << 1) | ~(diagonal | carried);
    down = carried & diagonal;
  }
  return distance;
}

function entryOf<K, V>(map: Map<K, V>, key: K, create: () => NoInfer<V>): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, (value = create()));
  return value;
}

/** Moves the last member into the place of the removed one, and returns that place. */
function remove<T>(list: T[], member: T): number {
  const at = list.indexOf(member);
  list[at] = list.at(-1)!;
  list.pop();
  return at;
}
