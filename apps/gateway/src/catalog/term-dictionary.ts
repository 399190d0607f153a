/**
 * The terms of all titles, each with the films that contain it. Terms are found exactly, by prefix, and by edit distance.
 *
 * A search by distance considers only the terms of a similar length, and rules out nearly all of them by the sets of their letters.
 * That is several times faster than walking a trie, and needs far less memory.
 */
import { LetterSets, lettersOf } from './letter-sets.js';

export interface Term {
  readonly text: string;
  /** The slots of the films, in no particular order. */
  readonly films: number[];
}

/** The bit-parallel distance handles words of up to this length. Longer words must match exactly or as a prefix. */
const FUZZY_LENGTH_MAX = 32;

export class TermDictionary {
  readonly #terms = new Map<string, Term>();
  /** Keyed by the first two characters, and then by the third. Shorter terms extend no prefix, and are left out. */
  readonly #byStart = new Map<string, Map<string, Term[]>>();
  readonly #byLength = new Map<number, { readonly terms: Term[]; readonly letters: LetterSets }>();

  get(text: string): Term | undefined {
    return this.#terms.get(text);
  }

  add(text: string, film: number): void {
    const known = this.#terms.get(text);
    if (known !== undefined) return void known.films.push(film);
    const term = { text, films: [film] };
    this.#terms.set(text, term);
    this.#sameStart(text)?.push(term);
    const { terms, letters } = entryOf(this.#byLength, text.length, () => ({ terms: [], letters: new LetterSets() }));
    terms.push(term);
    letters.push(lettersOf(text));
  }

  /** The film must have been added with this term. */
  remove(text: string, film: number): void {
    const term = this.#terms.get(text)!;
    remove(term.films, film);
    if (term.films.length > 0) return;
    this.#terms.delete(text);
    const sameStart = this.#sameStart(text);
    if (sameStart !== null) remove(sameStart, term);
    const { terms, letters } = this.#byLength.get(text.length)!;
    letters.removeAt(remove(terms, term));
  }

  /** Returns the terms that start with `prefix` and are longer. The prefix must have at least two characters. */
  extending(prefix: string): readonly Term[] {
    const byThird = this.#byStart.get(prefix.slice(0, 2));
    if (prefix.length === 2) return ([] as Term[]).concat(...(byThird?.values() ?? []));
    return byThird?.get(prefix[2]!)?.filter(({ text }) => text.length > prefix.length && text.startsWith(prefix)) ?? [];
  }

  /** Returns the terms at a Levenshtein distance from 1 to `distanceMax`. */
  near(word: string, distanceMax: number): { readonly term: Term; readonly distance: number }[] {
    const found: ReturnType<TermDictionary['near']> = [];
    if (distanceMax === 0 || word.length > FUZZY_LENGTH_MAX) return found;
    const own = lettersOf(word);
    for (let at = 0; at < word.length; at++) PLACES[word.charCodeAt(at)]! |= 1 << at;
    for (let extra = -distanceMax; extra <= distanceMax; extra++) {
      const sameLength = this.#byLength.get(word.length + extra);
      if (sameLength === undefined) continue;
      // Each letter that only one of the two has takes an edit, and so does each character of the difference in length.
      for (const at of sameLength.letters.similar(own, distanceMax - Math.max(0, extra), distanceMax + Math.min(0, extra))) {
        const term = sameLength.terms[at]!;
        const distance = distanceTo(term.text, word.length);
        if (distance > 0 && distance <= distanceMax) found.push({ term, distance });
      }
    }
    for (let at = 0; at < word.length; at++) PLACES[word.charCodeAt(at)] = 0;
    return found;
  }

  #sameStart(text: string): Term[] | null {
    if (text.length < 3) return null;
    return entryOf(
      entryOf(this.#byStart, text.slice(0, 2), () => new Map<string, Term[]>()),
      text[2]!,
      () => [],
    );
  }
}

/** For each character, the places at which the searched word has it, as bits. All zero between searches. */
const PLACES = new Int32Array(2 ** 16);

/**
 * Returns the Levenshtein distance between `text` and the word in PLACES.
 * Source: Myers, "A fast bit-vector algorithm for approximate string matching based on dynamic programming" (JACM 1999).
 */
function distanceTo(text: string, wordLength: number): number {
  const lastBit = 1 << (wordLength - 1);
  let distance = wordLength;
  let up = -1;
  let down = 0;
  for (let at = 0; at < text.length; at++) {
    const equal = PLACES[text.charCodeAt(at)]!;
    const diagonal = (((equal & up) + up) ^ up) | equal | down;
    const grows = down | ~(diagonal | up);
    const shrinks = up & diagonal;
    if (grows & lastBit) distance++;
    else if (shrinks & lastBit) distance--;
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
