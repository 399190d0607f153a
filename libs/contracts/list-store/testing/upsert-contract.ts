/** The ListStore contract for updates that create their item. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES, type Operation } from '@app/contracts';
import type { PendingWrite } from '../list-store.js';
import type { Clause } from './contract-clause.js';
import { objectIn, setOf, updateOf, upsertOf } from './field-operations.js';
import type { ListStoreDriver } from './list-store-driver.js';

const DEFAULTS = { count: 1, done: false };
const REMOVE = { kind: 'remove' } as const;
const upsert = (fields: object): Operation => upsertOf(fields, DEFAULTS);

/** The operations on one item, which is absent at first. */
interface Rice {
  readonly write: (operation: Operation, pending?: PendingWrite) => unknown;
  /** Begins a write that reaches no replica until it is retried. */
  readonly delay: (operation: Operation) => PendingWrite;
  readonly retry: (pending: PendingWrite) => unknown;
  readonly value: () => unknown;
}

export function upsertContract(declare: Clause): void {
  const clause = (title: string, test: (rice: Rice, list: ListStoreDriver) => void): void =>
    declare(
      title,
      (list) => {
        list.table = DECLARED_LIST_TABLES.map;
        // An engine may activate the table and then upserts on their first use, and reject those requests.
        for (let turn = 0; turn < 2; turn++) {
          list.endingOf(list.write('probe', upsert({ count: 0 })));
          list.rest();
        }
        list.answer(list.write('probe', REMOVE));
        const write: Rice['write'] = (operation, pending) => objectIn(list.answer(list.write('rice', operation, pending)).item);
        const rice: Rice = {
          write,
          delay: (operation) => list.lose('rice', operation, false),
          retry: (pending) => write(pending.operation, pending),
          value: () => objectIn(list.found('rice')),
        };
        test(rice, list);
      },
      'upserts',
    );

  clause('appends an absent item with the defaults of an upsert, and then changes only the named fields', (rice, list) => {
    list.added('tea');
    expect(rice.write(upsert({ count: 2 }))).toEqual({ count: 2, done: false });
    list.added('oil');
    const { item } = list.answer(list.write('rice', upsert({ done: true })));
    expect(list.itemsInFull()[1]).toEqual(item);
    expect(rice.value()).toEqual({ count: 2, done: true });
  });

  clause('adds no defaults to a value that was set', (rice) => {
    rice.write(setOf({ unit: 'kg' }));
    rice.write(upsert({ done: true }));
    expect(rice.value()).toEqual({ unit: 'kg', done: true });
  });

  for (const order of ['in order', 'in reverse'])
    clause(`merges concurrent upserts that arrive ${order}, and streams the result`, (rice, list) => {
      const watching = list.watch();
      const late = [rice.delay(upsert({ count: 2 })), rice.delay(upsert({ done: true }))];
      if (order === 'in reverse') late.reverse();
      rice.retry(late[0]!);
      rice.write(updateOf({ note: 'brown' }));
      rice.retry(late[1]!);
      list.settle();
      expect([list.items(), rice.value()]).toEqual([['rice'], { count: 2, done: true, note: 'brown' }]);
      expect(watching.items).toEqual(list.itemsInFull());
      watching.subscription.unsubscribe();
    });

  clause('lets no default of an upsert overwrite a concurrent set', (rice, list) => {
    const set = rice.delay(setOf({ count: 7 }));
    list.rest();
    rice.write(upsert({ note: 'brown' }));
    rice.retry(set);
    expect(rice.value()).toMatchObject({ count: 7, note: 'brown' });
  });

  clause('undoes upserts with a removal, even if they are retried with other defaults', (rice, list) => {
    const first = list.lose('rice', upsert({ count: 2 }), true);
    rice.retry(first);
    rice.write(upsert({ note: 'brown' }));
    rice.write(REMOVE);
    rice.write(upsertOf({ count: 2 }, { done: true }), first);
    expect(rice.value()).toBeNull();
    rice.write(upsert({ done: true }));
    expect(rice.value()).toEqual({ count: 1, done: true });
  });

  clause('brings back no removed field with an upsert that is concurrent with the removal', (rice) => {
    rice.write(upsert({ count: 2 }));
    rice.write(upsert({ note: 'brown' }));
    const late = rice.delay(upsert({ done: true }));
    rice.write(REMOVE);
    rice.retry(late);
    expect([null, { count: 1, done: true }]).toContainEqual(rice.value());
  });

  for (const [name, earlier, expected] of [
    ['removal', REMOVE, { done: true }],
    ['set', setOf({ count: 7, done: false }), { count: 7, done: true }],
    ['upsert', upsert({ count: 7, done: false }), { count: 7, done: true }],
  ] as const)
    clause(`keeps an upsert if the caller's earlier ${name} arrives late`, (rice) => {
      if (earlier === REMOVE) rice.write(setOf({ count: 5 }));
      const pending = rice.delay(earlier);
      rice.write(upsert({ done: true }), pending);
      rice.retry(pending);
      expect(rice.value()).toEqual({ count: expect.any(Number), ...expected });
    });

  clause("cancels the caller's pending upsert with a removal", (rice) => {
    const pending = rice.delay(upsert({ count: 2 }));
    rice.write(REMOVE, pending);
    rice.retry(pending);
    expect(rice.value()).toBeNull();
  });

  clause('rejects an upsert that is empty, or too large together with its defaults', (rice, list) => {
    const large = upsertOf({ a: 'x'.repeat(600) }, { b: 'x'.repeat(600) });
    expect(list.failure(list.write('rice', large)).code).toBe('STORE_VALUE_TOO_LARGE');
    expect(list.failure(list.write('rice', upsert({}))).code).toBe('REQUEST_INVALID');
    expect(rice.value()).toBeNull();
  });
}
