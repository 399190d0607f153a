import { beforeEach, expect, it } from 'vitest';
import { ListStoreDriver, objectIn, setOf, updateOf } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore, LosingCells, MemoryCells } from './testing/index.js';

/** Two gateways, of which one has a clock that is an hour ahead. */
let right: ListStoreDriver;
let ahead: ListStoreDriver;
const rice = (): unknown => objectIn(right.found('rice'));

beforeEach(() => {
  const [clock, cells] = [new SimClock(), new LosingCells(new MemoryCells())];
  const gateway = (skewMs: number): ListStoreDriver => {
    const store = new CassandraListStore({ cells, clock: clock.at(() => skewMs), random: new SeededRandom(skewMs) });
    const harness = { store, clock, loseNextReply: (applied: boolean) => cells.lost.push(applied), forgetSteps: () => {} };
    return Object.assign(new ListStoreDriver(harness, []), { table: 'user-maps' });
  };
  [right, ahead] = [gateway(0), gateway(3_600_000)];
  right.answer(right.write('rice', setOf({ a: 0 })));
});

it('an update wins over an acknowledged one from a clock that is ahead', () => {
  ahead.answer(ahead.write('rice', updateOf({ a: 9 })));
  right.answer(right.write('rice', updateOf({ a: 1 })));
  expect(rice()).toEqual({ a: 1 });
});

it('a late update from a clock that is ahead does not apply to a newer value', () => {
  const pending = ahead.lose('rice', updateOf({ b: 1 }), false);
  right.answer(right.write('rice', setOf({ a: 1 })));
  ahead.answer(ahead.write('rice', pending.operation, pending));
  expect(rice()).toEqual({ a: 1 });
});

it("a move that overrides its session's lost write keeps a concurrent update", () => {
  right.added('tea');
  ahead.terms = { seen: ahead.lost('salt', { kind: 'remove' }, false).seen! };
  const pending = ahead.lose('rice', { kind: 'move', placement: 'last' }, false);
  right.answer(right.write('rice', updateOf({ a: 1 })));
  ahead.answer(ahead.write('rice', pending.operation, pending));
  expect([right.items(), rice()]).toEqual([['tea', 'rice'], { a: 1 }]);
});

it('a field can have any name', () => {
  const fields = JSON.parse('{"value": "a b", "position": "", "": null, "__proto__": 1, "c:a": 2}') as object;
  right.answer(right.write('rice', updateOf(fields)));
  expect(rice()).toEqual({ a: 0, ...fields });
});

it('deleted fields cannot pile up without a limit', () => {
  const deleting = (at: number) => right.endingOf(right.write('rice', updateOf({ [`${at}`.repeat(9_000)]: undefined })))[0];
  expect([1, 2, 3, 4].map(deleting)).toEqual(['value', 'value', 'value', 'STORE_VALUE_TOO_LARGE']);
  right.answer(right.write('rice', setOf({})));
  expect(deleting(4)).toBe('value');
});
