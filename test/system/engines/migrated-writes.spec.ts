import { forkJoin } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { objectIn, setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { migrationFrom } from './both-engines.js';

describe.each(['triptych', 'cassandra'] as const)('a migration from %s', (from) => {
  let migration: ReturnType<typeof migrationFrom>;
  let list: (typeof migration)['list'];
  const rice = (): unknown => objectIn(list.found('rice'));
  beforeEach(() => {
    ({ list } = migration = migrationFrom(from));
    for (const item of ['rice', 'tea']) list.answer(list.write(item, setOf({ a: 0 })));
  });
  afterEach(() => {
    const [old, next] = migration.contents();
    expect(next).toEqual(old);
  });

  it('keeps concurrent updates, and the order of the list, through a cutover and a rollback', () => {
    for (const [round, serving] of (['new', 'new', 'old', 'old', 'new'] as const).entries()) {
      const fields = Array.from('abcdefgh', (name) => ({ [name]: round }));
      list.answer(forkJoin(fields.map((field) => list.write('rice', updateOf(field)))));
      migration.change({ serving });
      expect([list.items(), rice()]).toEqual([['rice', 'tea'], Object.assign({}, ...fields)]);
    }
  });

  it('merges concurrent upserts of a new item, and completes a lost one after the cutover', () => {
    const upsert = (name: string) => upsertOf({ [name]: 1 }, { a: 0, b: 0, c: 0, d: 0 });
    list.answer(forkJoin(['a', 'b'].map((name) => list.write('salt', upsert(name)))));
    const pending = migration.lose('oil', upsert('a'), false);
    migration.change({ serving: 'new' });
    list.answer(list.write('oil', pending.operation, pending));
    list.answer(list.write('salt', upsert('c')));
    expect(list.itemsInFull().slice(2).map(objectIn)).toEqual([
      { a: 1, b: 1, c: 1, d: 0 },
      { a: 1, b: 0, c: 0, d: 0 },
    ]);
  });

  it('refreshes the items of a set in place', () => {
    list.table = 'user-sets';
    list.options.forLimits = true;
    list.added('a', 'b', 'c');
    const later = (ms: number): void => void (list.options.refreshAtMs = list.clock.wallMs() + ms);
    list.answer(forkJoin([1, 2, 3, 4, 5, 6].map((ms) => (later(ms), list.write('a', list.add())))));
    list.answer(list.writeAll({ add: ['b'] }));
    migration.change({ serving: 'new' });
    const writtenAtMs = list.options.refreshAtMs;
    expect(list.itemsInFull()).toMatchObject([{ item: 'a', writtenAtMs }, { item: 'b', writtenAtMs }, { item: 'c' }]);
  });

  it.each(['old', 'new'] as const)('evicts what was not refreshed from both stores, while the %s one serves', (serving) => {
    const { items, seen } = list.answer(list.page({ limit: 9 }));
    list.options.refreshAtMs = list.clock.wallMs();
    list.answer(list.write('tea', setOf({ a: 0 })));
    migration.change({ serving });
    list.answer(list.evict(items, seen));
    expect(list.items()).toEqual(['tea']);
  });

  it('gives a shadow update its original date', () => {
    migration.change({ writesBoth: false, shadowWrites: 1 });
    list.answer(list.write('rice', updateOf({ b: 1 })));
    list.rest();
    expect(rice()).toEqual({ a: 0, b: 1 });
  });

  it.each(['old', 'new'] as const)('completes a lost update while the %s store serves', (serving) => {
    const pending = migration.lose('rice', updateOf({ b: 1 }), false);
    migration.change({ serving });
    list.answer(list.write('rice', pending.operation, pending));
    expect(rice()).toEqual({ a: 0, b: 1 });
  });

  it('rejects the retry of an update that another has overtaken since the cutover', () => {
    const pending = migration.lose('rice', updateOf({ a: 1, b: 1 }), false);
    migration.change({ serving: 'new' });
    list.answer(list.write('rice', updateOf({ a: 2 })));
    expect([list.endingOf(list.write('rice', pending.operation, pending)), rice()]).toEqual([['RETRY_TOKEN_INVALID'], { a: 2 }]);
  });

  it('does not let a set that is retried after the cutover undo a later update', () => {
    const pending = migration.lose('rice', setOf({ a: 1 }), true);
    list.answer(list.write('rice', updateOf({ a: 2 })));
    migration.change({ serving: 'new' });
    list.answer(list.write('rice', pending.operation, pending));
    expect(rice()).toEqual({ a: 2 });
  });
});
