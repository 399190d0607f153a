import { describe, expect, it } from 'vitest';
import type { Operation, ReadOperation } from './history.js';
import { checkPositions } from './position-rules.js';
import { read, write } from './testing/histories.js';

const added = write('add', 0, 1, { position: 'old' });
const placed = write('add', 10, 11, { hasPlacement: true, position: 'new' });
const shows = (position: string, startMs = 20, more: Partial<ReadOperation> = {}) =>
  read(startMs, startMs + 1, ['x'], { positions: { x: position }, ...more });
const lost = { outcome: 'unknown' } as const;

describe('a read that shows an older position', () => {
  it.each<[string, Operation[]]>([
    ['an add with a placement', [added, placed]],
    ['a move', [added, write('move', 10, 11)]],
    [
      'a move of a film that only a read has shown',
      [write('add', 0, 1, { ...lost, position: 'other' }), shows('old', 2), placed],
    ],
    ['a move and a later add', [added, placed, write('add', 12, 13, { position: 'old' })]],
    ['a move, even if an earlier removal is pending', [added, write('remove', 2, 3, lost), placed]],
  ])('is a violation after %s', (_, history) => {
    expect(checkPositions([...history, shows('old')]).map(({ rule }) => rule)).toEqual(['position-ignored']);
  });

  it.each<[string, Operation[]]>([
    ['the add had no placement', [added, write('add', 10, 11, { position: 'new' }), shows('old')]],
    ['the move may have failed', [added, { ...placed, ...lost }, shows('old')]],
    ['the move was at ONE', [added, { ...placed, level: 'ONE' }, shows('old')]],
    ['the read was at ONE', [added, placed, shows('old', 20, { level: 'ONE' })]],
    ['the read overlaps the move', [added, placed, shows('old', 10.5)]],
    ['the older write overlaps the move', [{ ...added, endMs: 10.5 }, placed, shows('old')]],
    ['a late add may have written it again', [added, write('add', 2, 3, { ...lost, position: 'old' }), placed, shows('old')]],
    ['a later write at ONE may have replaced the move', [added, placed, write('remove', 12, 13, { level: 'ONE' }), shows('old')]],
  ])('is allowed if %s', (_, history) => expect(checkPositions(history)).toEqual([]));
});
