/**
 * Normalizes titles and queries into search terms, ignoring case, accents and apostrophes. A title also gets terms for
 * alternative spellings: `11` for "Ocean's Eleven", and `spiderman` for "Spider-Man".
 *
 * Chinese, Japanese, Thai and some other languages have no spaces between words, so their terms are the overlapping pairs of
 * characters. A dictionary such as `Intl.Segmenter`'s would split names differently in a title and in a query.
 */

/** Equivalent spellings of each number. */
const NUMBERS = [
  ['1', 'one', 'i'],
  ['2', 'two', 'ii'],
  ['3', 'three', 'iii'],
  ['4', 'four', 'iv'],
  ['5', 'five', 'v'],
  ['6', 'six', 'vi'],
  ['7', 'seven', 'vii'],
  ['8', 'eight', 'viii'],
  ['9', 'nine', 'ix'],
  ['10', 'ten', 'x'],
  ['11', 'eleven', 'xi'],
  ['12', 'twelve', 'xii'],
  ['13', 'thirteen', 'xiii'],
];
const SAME_NUMBER = new Map(NUMBERS.flatMap((names) => names.map((name) => [name, names])));

/** Letters that Unicode normalization does not reduce to ASCII. */
const LETTERS: Readonly<Record<string, string>> = { ß: 'ss', æ: 'ae', œ: 'oe', ø: 'o', ð: 'd', þ: 'th', ł: 'l', đ: 'd', ı: 'i' };

/** Stop words, which users often omit. */
const SMALL_WORDS = new Set(['a', 'an', 'the', 'and', 'of']);

/** Bounds the cost of a search. No title needs more words, or more pairs of characters, to be found. */
const TYPED_WORDS_MAX = 8;
/** The index keeps one bit for each term of a query. */
const TYPED_TERMS_MAX = 30;

/** Includes the kana marks for long vowels and voicing, which belong to no single script. */
const UNSPACED = /(?:[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}]|\u30fc|\u3099|\u309a)+/u;
const UNSPACED_RUNS = new RegExp(UNSPACED, 'gu');
const HIRAGANA_TO_KATAKANA = 0x60;

/** Returns the words of a title in their order, and its distinct terms. */
export function readTitle(title: string): { readonly words: readonly string[]; readonly terms: readonly string[] } {
  const parts = title.split(/\s+/).map(wordsOf);
  const words: string[] = [];
  for (const part of parts) words.push(...part);
  const terms = new Set(words);
  for (const word of words) for (const name of SAME_NUMBER.get(word) ?? []) terms.add(name);
  for (const part of parts) if (part.length > 1) terms.add(part.join(''));
  // Matches queries such as `starwars`.
  terms.add(mainWords(words).slice(0, 2).join(''));
  // Pairs span separators, which users often omit, as in "シン・ゴジラ".
  const unspaced = words.filter((word) => UNSPACED.test(word)).join('');
  for (const term of [...Array.from(unspaced), ...pairsOf(unspaced)]) terms.add(term);
  terms.delete('');
  return { words, terms: [...terms] };
}

/** Initials such as "E.T." are one word, which matches a title with or without the periods. */
export const typedWords = (text: string): string[] =>
  wordsOf(text.replaceAll(APOSTROPHES, '').replaceAll(/(?<=(?:^|[\s.])\p{L})\.(?=\p{L}(?:[\s.]|$))/gu, ''));

/** Returns the distinct terms of a query. Stop words are dropped, unless the query has no other words. */
export function typedTerms(typed: readonly string[]): string[] {
  const words = [...new Set(mainWords(typed))].slice(0, TYPED_WORDS_MAX);
  if (!words.some((word) => UNSPACED.test(word))) return words;
  return [...new Set(words.flatMap((word) => (UNSPACED.test(word) ? pairsOf(word) : word)))].slice(0, TYPED_TERMS_MAX);
}

/** A single character is returned as it is. */
function pairsOf(text: string): string[] {
  const characters = Array.from(text);
  return characters.length < 2 ? characters : characters.slice(1).map((character, at) => characters[at] + character);
}

function mainWords(words: readonly string[]): readonly string[] {
  const main = words.filter((word) => !SMALL_WORDS.has(word));
  return main.length > 0 ? main : words;
}

const APOSTROPHES = /['’‘`´]/g;

function wordsOf(text: string): string[] {
  if (/^[A-Za-z0-9]+$/.test(text)) return [text.toLowerCase()];
  const plain = text
    .normalize('NFKD')
    .replaceAll(/[\u0300-\u036f]/g, '')
    .toLowerCase()
    .replaceAll(/[ßæœøðþłđı]/g, (letter) => LETTERS[letter]!)
    .replaceAll(/[ぁ-ゖ]/g, (kana) => String.fromCharCode(kana.charCodeAt(0) + HIRAGANA_TO_KATAKANA))
    .replaceAll(UNSPACED_RUNS, (run) => ` ${run.normalize('NFC')} `);
  return plain.split(/[^\p{L}\p{N}\p{M}]+/u).filter((word) => word !== '');
}
