import { existsSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { currentGroup, ROTATING_FILES, seedsOf, shareOf, skippedFiles } from './rotation.js';

const groupOf = (counter: string) => currentGroup({ TRIPTYCH_ROTATE: '1', TRIPTYCH_GROUP: counter });
const GROUPS = ['7', '8', '9', '10', '11'].map(groupOf);

describe('a rotating file', () => {
  const files = ROTATING_FILES.flat();

  it('runs in exactly one of any five consecutive runs', () => {
    const run = GROUPS.flatMap((group) => files.filter((file) => !skippedFiles(group).includes(file)));
    expect(run.toSorted()).toEqual([...new Set(files)].toSorted());
  });

  it('is never skipped silently, because an invalid counter throws', () => {
    for (const counter of ['next', '-1', '0.5']) expect(() => groupOf(counter)).toThrow(RangeError);
  });

  it('exists', () => {
    expect(files.filter((file) => !existsSync(file))).toEqual([]);
  });

  it('does not check a history against the guarantees, because such a test must run every time', () => {
    const checksHistory = /@app\/history|(recorded|remote)-devices\.js|promises\.addsLost/;
    const exceptions = [
      // This file loses adds on purpose, in order to test the drill.
      'test/system/drill/broken-applications.long-spec.ts',
      // These follow the manual, for minutes. Their faults also occur in test/system/faults and in the test of membership.
      'test/system/applications/book-shop.long-spec.ts',
      'test/system/operations/operators-year.long-spec.ts',
    ];
    const others = files.filter((file) => !exceptions.includes(file));
    expect(others.filter((file) => checksHistory.test(readFileSync(file, 'utf8')))).toEqual([]);
  });
});

it('a rotating case runs in exactly one of any five consecutive runs', () => {
  const cases = 'abcdefghij'.split('');
  expect(GROUPS.flatMap((group) => shareOf(cases, group)).toSorted()).toEqual(cases);
  expect(shareOf(cases, null)).toEqual(cases);
});

it('nothing is skipped in a release, or in a file that is run by name', () => {
  for (const variables of [{}, { TRIPTYCH_ROTATE: '0', TRIPTYCH_GROUP: '1' }]) expect(currentGroup(variables)).toBeNull();
  expect(skippedFiles(null)).toEqual([]);
});

it.each([1, 2, 6, 28, 60])('the groups together run all %i seeds of a series, and no others', (count) => {
  const all = ({ from, count: length }: ReturnType<typeof seedsOf>) => Array.from({ length }, (_, at) => from + at);
  const series = { from: 61, count };
  const shares = ROTATING_FILES.map((_, group) => all(seedsOf(series, group)));
  expect([...new Set(shares.flat())]).toEqual(all(series));
  expect(seedsOf(series, null)).toEqual(series);
});
