/**
 * Compares a query with a title as a whole. Scores of single words cannot tell "Alien" from "Alien: Resurrection", and a viewer who
 * has typed a whole title wants that film, however popular its sequels are.
 */

/** From the worst to the best. */
export const CLOSENESS = { none: 0, oneTypo: 1, otherSpelling: 2, sameLetters: 3, sameText: 4 } as const;

const ARTICLES = new Set(['a', 'an', 'the']);

/** Returns the letters and digits of the words, and then those without the leading article, if there is one. */
export function spellingsOf(words: readonly string[]): string[] {
  return words.length > 1 && ARTICLES.has(words[0]!) ? [words.join(''), words.slice(1).join('')] : [words.join('')];
}

/** Returns a bit for the length of each spelling, modulo 32. */
export const lengthsOf = (spellings: readonly string[], extra = 0): number =>
  spellings.reduce((bits, { length }) => bits | (1 << (length + extra)), 0);

/**
 * Both lists start with the full spelling of the main title.
 * @param spellings those of a film's titles, joined by spaces
 */
export function closenessOf(typed: readonly string[], spellings: string, mayHaveTypo: boolean): number {
  const title = spellings.includes(' ') ? spellings.split(' ') : [spellings];
  if (typed[0] === title[0]) return CLOSENESS.sameLetters;
  let closeness: number = CLOSENESS.none;
  for (const one of typed)
    for (const other of title) {
      if (one === other) return CLOSENESS.otherSpelling;
      if (mayHaveTypo && isOneTypoApart(one, other)) closeness = CLOSENESS.oneTypo;
    }
  return closeness;
}

/** A typo is a wrong, missing or extra character, or two swapped neighbors. The texts must differ. */
function isOneTypoApart(one: string, other: string): boolean {
  if (Math.abs(one.length - other.length) > 1) return false;
  let start = 0;
  while (one[start] === other[start]) start++;
  let [oneEnd, otherEnd] = [one.length - 1, other.length - 1];
  for (; oneEnd >= start && otherEnd >= start && one[oneEnd] === other[otherEnd]; oneEnd--) otherEnd--;
  if (Math.max(oneEnd, otherEnd) <= start) return true;
  return oneEnd === start + 1 && otherEnd === oneEnd && one[start] === other[oneEnd] && one[oneEnd] === other[start];
}
