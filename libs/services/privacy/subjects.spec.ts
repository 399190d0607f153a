import { throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { TriptychError } from '@app/contracts';
import { readList, type UncertainWrite } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { eraseUser } from './erase-user.js';
import { recordNameOf, recordRowOf } from './erasure-rows.js';
import { TestUser } from './testing/test-user.js';

const ROWS = ['ann@cart', 'ann@members', 'ann:cart', 'ann:notes', 'anna@cart'];
const keyOf = (row: string) => ({ table: 'user-sets', row });

it("no user's record can replace that of a group", () => {
  const groups = Array.from({ length: 2_000 }, (_, at) => `@group-${at}`);
  expect(groups.filter((group) => recordRowOf(recordNameOf(group)) === recordRowOf(group))).toEqual([]);
});

describe.each([
  ['@ann', ['ann@cart', 'ann@members']],
  ['@ann/cart', ['ann@cart']],
  ['ann/cart', ['ann:cart']],
  ['ann/user-sets.cart', ['ann:cart']],
])('the erasure of %s', (subject, covered) => {
  const key = keyOf(covered[0]!);
  function start() {
    const clock = new SimClock();
    const memory = new MemoryListStore(clock);
    const ann = new TestUser({ store: memory }, clock);
    for (const row of ROWS) ann.add('old', keyOf(row));
    const erase = (store = ann.store) => ann.run(eraseUser({ store, clock, random: new SeededRandom(1) }, subject, ann.context));
    const itemsOf = (at = key) => ann.run(readList(memory, at, ann.context)).map(({ item }) => item);
    const interrupt = () => {
      const clear = () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum'));
      expect(() => erase({ ...ann.store, clear })).toThrow('no quorum');
    };
    return { ann, memory, erase, interrupt, itemsOf };
  }

  it('is finished by a sweep, and is hidden from the sweeps of earlier releases', () => {
    const { ann, interrupt, itemsOf } = start();
    interrupt();
    expect(Array.from({ length: 16 }, (_, at) => itemsOf({ table: 'catalog', row: `open-erasures.${at}` })).flat()).toEqual([]);
    ann.sweep();
    expect([ROWS.filter((row) => itemsOf(keyOf(row)).length === 0), ann.erasures()]).toMatchObject([
      covered,
      [{ isOpen: false }],
    ]);
  });

  it.each([{}, { writtenAtMs: 1 }])('keeps an item that is added again before the sweep, with %j', (date) => {
    const { ann, interrupt, itemsOf } = start();
    interrupt();
    ann.clock.advance(2_000);
    ann.add('old', { ...key, ...date });
    ann.sweep();
    expect(itemsOf()).toEqual(['old']);
  });

  it('rejects the retry of an earlier add', () => {
    const { ann, memory, erase } = start();
    memory.loseNextReply(false);
    let failure!: UncertainWrite;
    try {
      ann.add('late', key);
    } catch (error) {
      failure = error as UncertainWrite;
    }
    erase();
    expect(() => ann.add('late', { ...key, pending: failure.pending })).toThrow('was erased');
  });
});
