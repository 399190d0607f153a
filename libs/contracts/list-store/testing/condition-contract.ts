/** The ListStore contract for conditional writes. */
import { catchError, concatMap, forkJoin, map, type Observable, of } from 'rxjs';
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES, type Item, type Operation, type TriptychError } from '@app/contracts';
import type { PendingWrite, WriteFailure, WriteReply } from '../list-store.js';
import type { Clause } from './contract-clause.js';
import { objectIn, setOf, updateOf, upsertOf } from './field-operations.js';
import type { ListStoreDriver } from './list-store-driver.js';

type Condition = (current: Item | null) => boolean;

const REMOVE = { kind: 'remove' } as const;
const isAbsent: Condition = (current) => current === null;
const countIn = (item: Item | null): number | null => (objectIn(item) as { count: number } | null)?.count ?? null;
const hasCount =
  (count: number | null): Condition =>
  (current) =>
    countIn(current) === count;

function writeIf(
  list: ListStoreDriver,
  condition: Condition,
  operation: Operation,
  { item = 'rice', pending }: { readonly item?: string; readonly pending?: PendingWrite } = {},
): Observable<WriteReply> {
  const { options } = list;
  list.options = { ...options, condition };
  const write$ = list.write(item, operation, pending);
  list.options = options;
  return write$;
}

const outcomeOf = (write$: Observable<unknown>): Observable<string> =>
  write$.pipe(
    map(() => 'ok'),
    catchError((error: TriptychError) => of(error.code)),
  );

export function conditionContract(declare: Clause): void {
  const clause: Clause = (title, test, promise) =>
    declare(
      title,
      (list) => {
        list.table = 'ratings';
        test(list);
      },
      promise ?? 'checks conditions',
    );

  clause('checks a condition on the item as a read shows it, and changes nothing if it is false', (list) => {
    const { item } = list.answer(writeIf(list, isAbsent, setOf({ count: 1 })));
    for (const operation of [setOf({ count: 2 }), REMOVE, { kind: 'move', placement: 'first' } as const]) {
      const given: unknown[] = [];
      const never: Condition = (current) => given.push([countIn(current), current?.writtenAtMs]) < 0;
      expect(list.endingOf(writeIf(list, never, operation))).toEqual(['PRECONDITION_FAILED']);
      // An engine may first ask whether the condition would hold for an absent item.
      const current = [1, item!.writtenAtMs];
      expect([[current], [[null, undefined], current]]).toContainEqual(given);
    }
    list.rest();
    expect(list.itemsInFull()).toEqual([item]);
    list.answer(writeIf(list, hasCount(1), REMOVE));
    expect(list.items()).toEqual([]);
  });

  clause('reports a false condition rather than a missing item', (list) => {
    const move = { kind: 'move', placement: 'first' } as const;
    expect(list.endingOf(writeIf(list, hasCount(1), move))).toEqual(['PRECONDITION_FAILED']);
    expect(list.endingOf(writeIf(list, isAbsent, move))).toEqual(['ITEM_NOT_FOUND']);
  });

  clause(
    'applies conditional updates and upserts',
    (list) => {
      list.table = DECLARED_LIST_TABLES.map;
      // An engine may activate the table and then upserts on their first use, and reject those requests.
      for (let attempt = 0; attempt < 2; attempt++) {
        list.endingOf(list.write('probe', upsertOf({ count: 0 }, {})));
        list.rest();
      }
      list.answer(writeIf(list, isAbsent, upsertOf({ count: 1 }, { unit: 'kg' })));
      list.answer(writeIf(list, hasCount(1), updateOf({ count: 2 })));
      expect(list.endingOf(writeIf(list, hasCount(1), updateOf({ count: 3 })))).toEqual(['PRECONDITION_FAILED']);
      expect(objectIn(list.found('rice'))).toEqual({ count: 2, unit: 'kg' });
    },
    'upserts',
  );

  clause('lets exactly one of several simultaneous writes with the same condition succeed', (list) => {
    list.answer(list.write('rice', setOf({ count: 0 })));
    const writes = [1, 2, 3, 4, 5].map((count) => outcomeOf(writeIf(list, hasCount(0), setOf({ count }))));
    const outcomes = list.answer(forkJoin(writes).pipe(map((all) => ({ all })))).all;
    expect(outcomes.toSorted()).toEqual([...Array<string>(4).fill('PRECONDITION_FAILED'), 'ok']);
    expect(countIn(list.found('rice'))).toBe(outcomes.indexOf('ok') + 1);
  });

  clause('lets simultaneous writes wait for each other while their conditions hold', (list) => {
    const writes = [1, 2, 3, 4, 5].flatMap((count) => [
      outcomeOf(writeIf(list, () => true, setOf({ count }))),
      outcomeOf(writeIf(list, isAbsent, setOf({ count }), { item: `item-${count}` })),
    ]);
    expect(list.answer(forkJoin(writes).pipe(map((all) => ({ all })))).all).toEqual(Array(10).fill('ok'));
    expect(list.items()).toHaveLength(6);
  });

  clause('uses at least a quorum for a conditional write', (list) => {
    list.options = { level: 'ONE' };
    expect(list.answer(writeIf(list, isAbsent, setOf({ count: 1 }))).achieved.level).toBe('QUORUM');
  });

  clause('succeeds with a conditional write that changes nothing', (list) => {
    list.table = 'favorites';
    expect(list.answer(writeIf(list, isAbsent, REMOVE)).item).toBeNull();
    const { item } = list.answer(writeIf(list, isAbsent, list.add()));
    expect(list.answer(writeIf(list, () => true, list.add())).item).toEqual(item);
    expect(list.itemsInFull()).toEqual([item]);
  });

  clause(
    'streams a conditional write like any other',
    (list) => {
      const watching = list.watch();
      watching.take();
      list.answer(
        writeIf(list, isAbsent, setOf({ count: 1 })).pipe(concatMap(() => writeIf(list, () => true, REMOVE, { item: 'tea' }))),
      );
      list.settle();
      expect(watching.take().filter(Boolean)).toEqual(['added rice']);
      watching.subscription.unsubscribe();
    },
    'watches',
  );

  const lose = (list: ListStoreDriver, operation: Operation, applied: boolean): WriteFailure => {
    const { options } = list;
    list.options = { ...options, condition: isAbsent };
    const failure = list.lost('rice', operation, applied);
    list.options = options;
    return failure;
  };

  clause(
    'acknowledges the retry of a conditional write that has taken effect, without repeating it',
    (list) => {
      const set = setOf({ count: 1 });
      const { pending } = lose(list, set, true);
      expect(countIn(list.answer(writeIf(list, isAbsent, set, { pending })).item)).toBe(1);
      list.answer(writeIf(list, hasCount(1), setOf({ count: 2 })));
      list.answer(writeIf(list, isAbsent, set, { pending }));
      expect(countIn(list.found('rice'))).toBe(2);
    },
    'decides conditions',
  );

  for (const later of [[setOf({ count: 2 })], [setOf({ count: 2 }), REMOVE], [REMOVE]])
    clause(
      `never lets a conditional write of unknown outcome follow a later ${later.map(({ kind }) => kind).join(' and ')}`,
      (list) => {
        const set = setOf({ count: 1 });
        const { pending } = lose(list, set, false);
        for (const operation of later) list.answer(writeIf(list, () => true, operation));
        const before = list.itemsInFull();
        list.endingOf(list.write('rice', set, pending));
        list.rest();
        expect(list.itemsInFull()).toEqual(before);
      },
      'decides conditions',
    );

  clause(
    'tells the retry of a conditional write whether it has taken effect',
    (list) => {
      const set = setOf({ count: 1 });
      const { pending } = lose(list, set, false);
      const outcomes = [0, 1].map(
        () => list.answer(outcomeOf(list.write('rice', set, pending)).pipe(map((code) => ({ code })))).code,
      );
      list.rest();
      expect(outcomes).toEqual(Array(2).fill(list.found('rice') === null ? 'RETRY_TOKEN_INVALID' : 'ok'));
    },
    'decides conditions',
  );

  for (const applied of [true, false])
    clause(
      `overrides a conditional write whose reply was lost (applied: ${applied}) with a plain removal`,
      (list) => {
        const set = setOf({ count: 1 });
        const { pending } = lose(list, set, applied);
        list.answer(list.write('rice', REMOVE, pending));
        list.endingOf(list.write('rice', set, pending));
        expect(list.items()).toEqual([]);
      },
      'decides conditions',
    );
}
