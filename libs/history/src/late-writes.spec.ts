import { describe, expect, it } from 'vitest';
import { checkHistory } from './checkers.js';
import type { Operation, WriteOperation } from './history.js';
import { checkRegionHistory } from './region-rules.js';
import { read, write } from './testing/histories.js';

const rules = (...history: Operation[]): string[] => [...new Set(checkHistory(history).map(({ rule }) => rule))];
/** A write that is abandoned at 3, with a request timeout of 7. */
const abandoned = (kind: WriteOperation['kind'], more: Partial<WriteOperation> = {}) =>
  write(kind, 2, 3, { outcome: 'unknown', settledByMs: 10, ...more });
const shown = (startMs: number, value: string) => read(startMs, startMs + 1, ['x'], { values: { x: value } });

describe('an abandoned write', () => {
  it('must not bring back a film that was removed a request timeout later', () =>
    expect(rules(abandoned('add'), write('remove', 11, 12), read(13, 14, ['x']))).toEqual(['late-write']));
  it('must not remove a film that was added a request timeout later', () =>
    expect(rules(write('add', 0, 1), abandoned('remove'), write('add', 11, 12), read(13, 14, []))).toEqual(['late-write']));
  it('must not replace a value that was set a request timeout later', () => {
    const history = [abandoned('add', { value: 'old' }), write('add', 11, 12, { value: 'new' })];
    expect(rules(...history, shown(13, 'old'))).toEqual(['late-write']);
    expect(rules(...history, shown(11, 'old'), shown(13, 'new'))).toEqual([]);
  });
  it('may undo a write that began sooner', () => {
    expect(rules(abandoned('add'), write('remove', 9, 12), read(13, 14, ['x']))).toEqual([]);
    expect(rules(abandoned('add', { value: 'old' }), write('add', 9, 12, { value: 'new' }), shown(13, 'old'))).toEqual([]);
  });
  it('need not take effect', () => expect(rules(abandoned('add'), read(13, 14, []))).toEqual([]));
  it('may take effect at any time if it is below a quorum, or has no `settledByMs`', () => {
    for (const more of [{ level: 'ONE' }, { settledByMs: undefined }] as const)
      expect(rules(abandoned('add', more), write('remove', 11, 12), read(13, 14, ['x']))).toEqual([]);
  });
  it('is not blamed for a violation that it cannot explain', () =>
    expect(rules(abandoned('add'), write('add', 11, 12), read(13, 14, []))).toEqual(['add-lost']));
  it('is checked only in its own region', () => {
    const inRegions = (first: string) =>
      checkRegionHistory(
        [
          abandoned('add', { regions: [first] }),
          write('remove', 11, 12, { regions: ['eu'] }),
          read(13, 14, ['x'], { regions: ['eu'] }),
        ],
        [],
      ).map(({ rule }) => rule);
    expect([inRegions('eu'), inRegions('us')]).toEqual([['late-write'], []]);
  });
});
