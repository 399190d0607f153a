import { expect, it } from 'vitest';
import { checkHistory } from './checkers.js';
import type { Operation, WriteOperation } from './history.js';
import { read, write } from './testing/histories.js';

const update = (startMs: number, endMs: number, fields: Record<string, string>, more: Partial<WriteOperation> = {}) =>
  write('update', startMs, endMs, { fields, appliedTo: 'v1', ...more });
const shows = (fields: Record<string, string>, value = 'v1') =>
  read(90, 91, ['x'], { values: { x: value }, fields: { x: fields } });
const [first, lost] = [update(2, 5, { a: '1' }), update(2, 5, { a: '1' }, { outcome: 'unknown' })];
const again = [write('remove', 6, 7), write('add', 8, 9, { value: 'v2' })];

it.each<[string, Operation[], string[]]>([
  ['concurrent updates that both survive', [first, update(3, 4, { b: '2' }), shows({ a: '1', b: '2' })], []],
  ['the loss of one of them', [first, update(3, 4, { b: '2' }), shows({ a: '1' })], ['update-lost']],
  ['an update of an outdated value', [{ ...first, appliedTo: 'v0' }, shows({})], ['update-lost']],
  ['either of two concurrent values', [first, update(3, 7, { a: '2' }), shows({ a: '1' })], []],
  ['an older value', [first, update(6, 7, { a: '2' }), shows({ a: '1' })], ['older-update-won']],
  ['a late value of unknown outcome', [lost, update(6, 7, { a: '2' }), shows({ a: '1' })], []],
  ['the same within a session', [lost, update(6, 7, { a: '2' }, { keptToken: true }), shows({ a: '1' })], ['older-update-won']],
  ['an abandoned value', [{ ...lost, settledByMs: 7 }, update(8, 9, { a: '2' }), shows({ a: '1' })], ['older-update-won']],
  ['an item that starts afresh', [first, ...again, shows({}, 'v2')], []],
  ['one that does not', [first, ...again, shows({ a: '1' }, 'v2')], ['field-outlived-item']],
  [
    'a revived item',
    [first, write('remove', 3, 4), shows({ a: '1' })],
    ['removed-came-back', 'removed-came-back', 'overwritten-came-back'],
  ],
  ['an invented value', [shows({ a: '9' })], ['from-nowhere']],
])('judges %s', (_, operations, rules) => {
  expect(checkHistory([write('add', 0, 1, { value: 'v1' }), ...operations]).map(({ rule }) => rule)).toEqual(rules);
});
