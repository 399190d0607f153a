/** docs/SECURITY.md names the tests that hold each risk. This checks that they exist. */
import { expect, it } from 'vitest';
import { filesBelow, readSource } from './source-tree.js';

const named = [...readSource('docs/SECURITY.md').text.matchAll(/`([\w.-]+\.spec\.ts): ([^`]+)`/g)].map(([, file, words]) => ({
  file: file!,
  words: words!,
}));
const specs = filesBelow().filter((at) => at.endsWith('.spec.ts'));

/** Lines with a title: `it('...'`, or the last line of a table, `])('...'`. */
const titlesOf = (at: string): string[] =>
  readSource(at)
    .text.split('\n')
    .filter((line) => /^\s*(?:it\b|\]\)\().*['"`]/.test(line));

it('docs/SECURITY.md names existing tests by their file and words of their title', () => {
  expect(named.length).toBeGreaterThan(15);
  const isThere = ({ file, words }: (typeof named)[number]) =>
    specs.some((at) => at.endsWith(`/${file}`) && titlesOf(at).some((title) => title.includes(words)));
  expect(named.filter((test) => !isThere(test))).toEqual([]);
});
