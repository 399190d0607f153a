import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { TermDictionary } from './term-dictionary.js';

function levenshtein(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, row[j]! + Number(a[i] !== b[j])));
    row = next;
  }
  return row[b.length]!;
}

it('finds the same terms as a comparison with every term, also after removals', async () => {
  const words = (minLength: number, maxLength: number) =>
    fc.string({ unit: fc.constantFrom('a', 'b', 'c', 'д', '侍'), minLength, maxLength });
  const word = fc.oneof(words(2, 6), words(30, 32));
  await fc.assert(
    fc.property(fc.uniqueArray(word, { minLength: 30 }), word, fc.constantFrom(1, 2, 3, 20), (all, typed, distanceMax) => {
      const dictionary = new TermDictionary();
      const terms = all.map((text, film) => dictionary.add(text, film));
      for (const text of all) dictionary.extending(text);
      terms.slice(0, 10).forEach((term, film) => dictionary.remove(term, film));
      const kept = all.slice(10);
      const near = kept.map((text) => [text, levenshtein(typed, text)] as const).filter(([, d]) => d > 0 && d <= distanceMax);
      expect(new Map(dictionary.near(typed, distanceMax).map(({ term, distance }) => [term.text, distance]))).toEqual(
        new Map(near),
      );
      expect(dictionary.near(typed, distanceMax, terms.slice(10)).map(({ term, distance }) => [term.text, distance])).toEqual(
        near,
      );
      for (const start of [typed, ...all].flatMap((text) => [2, 3, 4].map((length) => text.slice(0, length))))
        expect(
          dictionary
            .extending(start)
            .map(({ text }) => text)
            .sort(),
        ).toEqual(kept.filter((text) => text !== start && text.startsWith(start)).sort());
    }),
    { seed: 1, numRuns: 100 },
  );
});
