/** docs/ARCHITECTURE.md names a test for each difference from the papers. This checks that those tests exist. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

const HERE = new URL('.', import.meta.url);
const read = (name: string): string => readFileSync(new URL(name, HERE), 'utf8');
const named = [...read('../../docs/ARCHITECTURE.md').matchAll(/`([\w-]+\.spec\.ts): ([^`]+)`/g)].map(([, file, words]) => ({
  file: file!,
  words: words!,
}));
/** The lines of a file that contain test titles. */
const titlesOf = (file: string): string[] =>
  read(file)
    .split('\n')
    .filter((line) => /^\s*it(\.each\(.*\)|\.fails)?\(/.test(line));

describe('docs/ARCHITECTURE.md', () => {
  it('names existing tests by their file and words of their title', () => {
    expect(named.length).toBeGreaterThan(10);
    expect(named.filter(({ file, words }) => !titlesOf(file).some((title) => title.includes(words)))).toEqual([]);
  });
});
