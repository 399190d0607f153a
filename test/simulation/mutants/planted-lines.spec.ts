/** Planted bugs quote lines of the source. This fails as soon as such a line changes, long before the bugs are planted. */
import { existsSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BROKEN_RULES } from './broken-rules.js';
import { MUTANTS } from './mutants.js';

it('the line of every planted bug occurs exactly once, and its test exists', () => {
  const wrong = MUTANTS.flatMap(({ name, file, find, foundBy, test = '' }) => {
    const times = readFileSync(file, 'utf8').split(find).length - 1;
    const hasTest = existsSync(foundBy) && readFileSync(foundBy, 'utf8').includes(test);
    return times === 1 && hasTest ? [] : [`${name}: the line occurs ${times} times in ${file}; test: ${foundBy} ${test}`];
  });
  expect(wrong).toEqual([]);
});

it('planted bugs have unique names', () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

it('every bug that the simulator must find exists', () => {
  const planted = MUTANTS.map(({ name }) => name);
  expect(Object.values(BROKEN_RULES).filter((name) => !planted.includes(name))).toEqual([]);
});
