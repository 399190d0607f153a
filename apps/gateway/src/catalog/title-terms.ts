/**
 * Normalizes titles and queries into search terms, ignoring case, accents and apostrophes. A title also gets terms for
 * alternative spellings: `11` for "Ocean's Eleven", and `spiderman` for "Spider-Man".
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

/** Returns the distinct terms of a title. */
export function termsOfTitle(title: string): string[] {
  const parts = title.split(/\s+/).map(wordsOf);
  const words: string[] = [];
  for (const part of parts) words.push(...part);
  const terms = new Set(words);
  for (const word of words) for (const name of SAME_NUMBER.get(word) ?? []) terms.add(name);
  for (const part of parts) if (part.length > 1) terms.add(part.join(''));
  // Matches queries such as `starwars`.
  terms.add(mainWords(words).slice(0, 2).join(''));
  terms.delete('');
  return [...terms];
}

/** Returns the distinct terms of a query. Stop words are dropped, unless the query has no other words. */
export const typedTerms = (text: string): string[] => [...new Set(mainWords(wordsOf(text.replaceAll(APOSTROPHES, ''))))];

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
    .replaceAll(/[ßæœøðþłđı]/g, (letter) => LETTERS[letter]!);
  return plain.split(/[^\p{L}\p{N}\p{M}]+/u).filter((word) => word !== '');
}
