import { expect, it } from 'vitest';
import { type ItemCall, unexplainedCall, type Value } from './conditional-history.js';

const read = (startMs: number, value: Value): ItemCall => ({ startMs, endMs: startMs + 2, outcome: 'read', value });
const write = (startMs: number, expected: Value, value: Value, outcome: 'acknowledged' | 'false' | 'unknown' = 'acknowledged') =>
  ({ startMs, endMs: startMs + 2, outcome, expected, value }) satisfies ItemCall;

it.each([
  ['one winner of two', true, [write(0, null, 'a', 'false'), write(1, null, 'b'), read(5, 'b')]],
  ['a late effect of an unknown write', true, [write(0, null, 'a', 'unknown'), read(5, null), read(10, 'a')]],
  ['two winners', false, [write(0, null, 'a'), write(1, null, 'b')]],
  ['no winner', false, [write(0, null, 'a', 'false'), write(1, null, 'b', 'false')]],
  ['a stale read', false, [write(0, null, 'a'), read(5, null)]],
  ['an effect of a false condition', false, [write(0, null, 'a'), write(5, 'x', 'b', 'false'), read(10, 'b')]],
  ['an unknown write after a later one', false, [write(0, null, 'a', 'unknown'), write(5, null, null), read(10, 'a')]],
])('a history with %s is linearizable: %s', (_, isLinearizable, calls) => {
  expect(unexplainedCall(calls) === null).toBe(isLinearizable);
});
