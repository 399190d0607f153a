/** The ListStore contract for updates of fields. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES } from '@app/contracts';
import type { Clause } from './contract-clause.js';
import { objectIn, setOf, updateOf } from './field-operations.js';
import type { ListStoreDriver } from './list-store-driver.js';

export function updateContract(declare: Clause): void {
  const clause = (title: string, test: (list: ListStoreDriver, rice: () => unknown) => void): void =>
    declare(
      title,
      (list) => {
        list.table = DECLARED_LIST_TABLES.map;
        // An engine may activate the table and then updates on their first use, and reject those requests.
        for (let turn = 0; turn < 2; turn++) {
          list.endingOf(list.write('rice', updateOf({ count: 0 })));
          list.rest();
        }
        list.answer(list.write('rice', setOf({ count: 1, unit: 'kg' })));
        test(list, () => objectIn(list.found('rice')));
      },
      'updates fields',
    );

  clause('changes, adds and deletes only the named fields, and keeps them through a move', (list, rice) => {
    list.added('tea');
    list.answer(list.write('rice', updateOf({ note: null, done: true })));
    const { item } = list.answer(list.write('rice', updateOf({ count: 2, done: undefined })));
    expect(list.itemsInFull()[0]).toEqual(item);
    list.answer(list.write('rice', { kind: 'move', placement: 'last' }));
    expect([list.items(), rice()]).toEqual([['tea', 'rice'], { count: 2, unit: 'kg', note: null }]);
  });

  clause('keeps an update that arrives after an update of another field, or before a late move', (list, rice) => {
    const late = [
      list.lose('rice', updateOf({ count: 2 }), false),
      list.lose('rice', { kind: 'move', placement: 'last' }, false),
    ];
    list.answer(list.write('rice', updateOf({ done: true }), late[0]));
    for (const pending of late) list.answer(list.write('rice', pending.operation, pending));
    expect(rice()).toEqual({ count: 2, unit: 'kg', done: true });
  });

  for (const applied of [true, false]) {
    clause(`does not let a retried update (applied: ${applied}) undo a later one`, (list, rice) => {
      const pending = list.lose('rice', updateOf({ count: 2, done: true }), applied);
      list.answer(list.write('rice', updateOf({ count: 3 }), pending));
      list.answer(list.write('rice', pending.operation, pending));
      expect(rice()).toEqual({ count: 3, unit: 'kg', done: true });
    });

    clause(`applies a late update (applied: ${applied}) neither to a removed item nor to its successor`, (list, rice) => {
      const [first, second] = [list.lose('rice', updateOf({ a: 1 }), applied), list.lose('rice', updateOf({ b: 1 }), applied)];
      list.answer(list.write('rice', { kind: 'remove' }));
      list.answer(list.write('rice', first.operation, first));
      expect(list.failure(list.write('rice', updateOf({ count: 3 }))).code).toBe('ITEM_NOT_FOUND');
      list.answer(list.write('rice', setOf({ count: 5 })));
      list.answer(list.write('rice', second.operation, second));
      expect(rice()).toEqual({ count: 5 });
    });
  }

  clause("keeps a session's update if its earlier add arrives late", (list, rice) => {
    const { pending, seen } = list.lost('rice', setOf({ count: 7 }), false);
    list.options = { level: 'QUORUM', seen: seen! };
    list.answer(list.write('rice', updateOf({ done: true })));
    list.answer(list.write('rice', pending!.operation, pending));
    expect(rice()).toEqual({ count: 7, done: true });
  });

  clause("keeps all fields of another device's later update if that add arrives late", (list, rice) => {
    const { pending, seen } = list.lost('rice', setOf({ a: 'set', b: 'set', c: 'set' }), false);
    list.options = { level: 'QUORUM', seen: seen! };
    list.answer(list.write('rice', updateOf({ a: 'phone' })));
    list.options = { level: 'QUORUM' };
    list.answer(list.write('rice', updateOf({ a: 'tv', b: 'tv' })));
    list.answer(list.write('rice', pending!.operation, pending));
    expect(rice()).toEqual({ a: 'tv', b: 'tv', c: 'set' });
  });

  clause('streams each update as the whole new item', (list) => {
    const watching = list.watch();
    for (const count of [2, 3]) {
      list.answer(list.write('rice', updateOf({ count })));
      list.settle();
      expect(watching.items).toEqual(list.itemsInFull());
    }
    expect(watching.take()).toEqual(['full rice', 'added rice', 'added rice']);
    watching.subscription.unsubscribe();
  });

  clause('rejects an update that is empty, is not JSON, makes the value too large or names another table', (list) => {
    list.answer(list.write('rice', updateOf({ a: 'x'.repeat(600) })));
    expect(list.failure(list.write('rice', updateOf({ b: 'x'.repeat(600) }))).code).toBe('STORE_VALUE_TOO_LARGE');
    for (const fields of [[], [{ name: 'a', json: '1,"b":2' }]])
      expect(list.failure(list.write('rice', { kind: 'update', fields })).code).toBe('REQUEST_INVALID');
    list.table = 'ratings';
    expect(list.failure(list.write('rice', updateOf({ a: 1 }))).code).toBe('REQUEST_INVALID');
  });
}
