import type { Item } from '@app/contracts';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { listDifference, type ListStep } from './list-difference.js';

const item = (name: string, value = 0): Item => ({ item: name, position: '', value: Uint8Array.of(value), writtenAtMs: 1_000 });
const items = (names: string): Item[] => names.split('').map((name) => item(name));

/** Carries out the steps as a store would. */
function applied(list: readonly Item[], steps: readonly ListStep[]): Item[] {
  const result = [...list];
  for (const step of steps) {
    const name = typeof step.item === 'string' ? step.item : step.item.item;
    const at = result.findIndex((one) => one.item === name);
    const [found] = at < 0 ? [] : result.splice(at, 1);
    if (step.kind === 'remove') continue;
    const put = step.kind === 'add' ? step.item : found!;
    result.splice(step.after === null ? 0 : result.findIndex((one) => one.item === step.after) + 1, 0, put);
  }
  return result;
}

describe('the difference of two lists', () => {
  it('names what is missing, extra, changed and misplaced', () => {
    const difference = listDifference(
      [item('a'), item('b', 1), item('c'), item('d'), item('e')],
      [item('c'), item('b'), item('a'), item('d'), item('x')],
    );
    expect(difference).toMatchObject({ missing: ['e'], extra: ['x'], changed: ['b'], misplaced: ['a'] });
    expect(difference.steps.map(({ kind }) => kind)).toEqual(['remove', 'remove', 'move', 'add', 'add']);
    expect(listDifference(items('abc'), items('abc')).steps).toEqual([]);
  });

  it('moves as few items as possible', () => {
    expect(listDifference(items('abcdefg'), items('gabcdef')).steps).toEqual([{ kind: 'move', item: 'g', after: 'f' }]);
    expect(listDifference(items('abcdefg'), items('bcdefga')).steps).toEqual([{ kind: 'move', item: 'a', after: null }]);
  });

  it('makes any list equal to any other', async () => {
    const list = fc
      .uniqueArray(fc.tuple(fc.constantFrom(...'abcdefghijkl'.split('')), fc.integer({ min: 0, max: 1 })), {
        selector: ([name]) => name,
      })
      .map((all) => all.map(([name, value]) => item(name, value)));
    await fc.assert(
      fc.property(list, list, (wanted, present) => {
        const { steps } = listDifference(wanted, present);
        expect(applied(present, steps)).toEqual(wanted);
        expect(listDifference(wanted, applied(present, steps)).steps).toEqual([]);
      }),
      { seed: 25, numRuns: 1_000 },
    );
  });
});
