import { expect, it } from 'vitest';
import { actorIdFrom } from '../../core/causality/dot.js';
import { type Delta, encodeDelta, decodeDelta } from '../../core/row/delta.js';
import { RecentDeltas } from './recent-deltas.js';

const dot = (counter: number) => ({ actor: actorIdFrom(new Uint8Array(8)), counter });
const add = (counter: number, value = Buffer.from(`value ${counter}`)): Delta => ({
  item: 'x',
  dot: dot(counter),
  hlc: 1,
  supersedes: [],
  version: { facet: 'cell', position: 'a', value },
});
const removal = (counter: number): Delta => ({ item: 'x', dot: dot(counter), hlc: 1, supersedes: [dot(1)], version: null });
const counters = (deltas: readonly Delta[]) => deltas.map((delta) => delta.dot.counter);

it('recent deltas are copies, and do not keep whole socket buffers in memory', () => {
  const read = Buffer.from(encodeDelta(add(1)));
  const recent = new RecentDeltas();
  recent.add('ann', [decodeDelta(read)]);
  read.fill(0);
  expect(recent.find('ann', [dot(1)])).toEqual([add(1)]);
});

it('finds the deltas of one row in the order asked for, or none if one is missing', () => {
  const recent = new RecentDeltas();
  recent.add('ann', [add(1)]);
  recent.add('bob', [add(3)]);
  recent.add('ann', [removal(2), add(4)]);
  expect(recent.of('ann')).toEqual([add(1), removal(2), add(4)]);
  expect(recent.find('ann', [dot(1), dot(2)])).toEqual([add(1), removal(2)]);
  expect(recent.find('ann', [dot(2), dot(3)])).toBeNull();
  expect(recent.find('cy', [dot(1)])).toBeNull();
});

it('knows the last 64 of a row', () => {
  const recent = new RecentDeltas();
  for (let counter = 1; counter <= 100; counter++) recent.add('ann', [add(counter)]);
  expect(counters(recent.of('ann'))).toEqual(Array.from({ length: 64 }, (_, index) => 37 + index));
  expect(recent.find('ann', [dot(36)])).toBeNull();
});

it('keeps at least the last 2 MB and at most 4, and forgets a row in all of them', () => {
  const recent = new RecentDeltas();
  const write = (megabytes: number) => {
    for (let count = 0; count < megabytes * 125; count++) recent.add('other', [add(count + 1, Buffer.alloc(8_000))]);
  };
  for (const row of ['ann', 'bob']) recent.add(row, [add(1)]);
  write(3);
  for (const row of ['ann', 'bob']) recent.add(row, [add(2)]);
  recent.forget('bob');
  expect([counters(recent.of('ann')), recent.of('bob')]).toEqual([[1, 2], []]);
  write(1.5);
  expect(counters(recent.of('ann'))).toEqual([2]);
});
