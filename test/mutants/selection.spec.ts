import { describe, expect, it } from 'vitest';
import type { Mutant } from './mutant.js';
import { dayOfYear, selectMutants } from './selection.js';

const mutant = (number: number): Mutant => ({
  name: `bug-${number}`,
  breaks: 'a promise',
  file: `source-${number}.ts`,
  find: 'a',
  replace: 'b',
  foundBy: `source-${number}.spec.ts`,
});
const ALL = Array.from({ length: 9 }, (_, number) => mutant(number));
const namesOn = (day: number, ...files: string[]): string[] =>
  selectMutants(ALL, { since: 'abc1234', files }, day).mutants.map(({ name }) => name);

describe('the planted bugs of one run', () => {
  it('are a third of all if no file changed, and every bug within three days', () => {
    expect(namesOn(1)).toEqual(['bug-1', 'bug-4', 'bug-7']);
    expect([...namesOn(364), ...namesOn(365), ...namesOn(366)].toSorted()).toEqual(ALL.map(({ name }) => name));
  });

  it('always include those whose source or test changed', () => {
    expect(namesOn(1, 'source-0.ts', 'source-5.spec.ts', 'README.md')).toEqual(['bug-0', 'bug-1', 'bug-4', 'bug-5', 'bug-7']);
  });

  it('are all of them if the changed files are unknown', () => {
    expect(selectMutants(ALL, null, 1).mutants).toEqual(ALL);
  });

  it('are counted and explained', () => {
    const { summary } = selectMutants(ALL, { since: 'abc1234', files: ['source-0.ts', 'source-1.ts'] }, 1);
    expect(summary).toBe(
      'planting 4 of 9 bugs: 2 in files changed since abc1234, and 2 of the others, a third by the day of the year (1)',
    );
  });
});

it('days of the year are counted from 1, in UTC', () => {
  expect(dayOfYear(new Date('2026-01-01T00:00:00Z'))).toBe(1);
  expect(dayOfYear(new Date('2028-12-31T23:59:59Z'))).toBe(366);
});
