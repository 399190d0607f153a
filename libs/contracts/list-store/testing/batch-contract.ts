/** The ListStore contract for `writeAll`, `clear` and `total`. */
import { expect } from 'vitest';
import type { WriteAllReply } from '../list-store.js';
import type { Clause } from './contract-clause.js';

const names = (count: number, prefix = 'film'): string[] => Array.from({ length: count }, (_, at) => `${prefix}-${count - at}`);
const summary = ({ results }: WriteAllReply): string[] =>
  results.map((each) => (each.result === 'rejected' ? each.error.code : each.result));
const itemsOf = ({ results }: WriteAllReply): unknown[] => results.map((each) => ('item' in each ? each.item : null));
const REMOVE = { kind: 'remove' } as const;

/** @param maxItems the size limit of the harness's lists */
export function batchContract(clause: Clause, maxItems: number): void {
  clause('removes and appends items in one batch, with a result for each', (list) => {
    list.added('a', 'b', 'c');
    const [a, b] = list.itemsInFull();
    const reply = list.answer(list.writeAll({ add: ['z', 'b', 'y'], remove: ['x', 'a'] }));
    expect(summary(reply)).toEqual(['added', 'present', 'added', 'absent', 'removed']);
    expect(itemsOf(reply)).toEqual([list.found('z'), b, list.found('y'), null, a]);
    expect(list.items()).toEqual(['b', 'c', 'z', 'y']);
    expect(list.found('b')).toEqual(b);
  });

  clause('keeps the order of a batch, with short positions, between earlier and later adds', (list) => {
    const wanted = names(maxItems - 2);
    list.added('first');
    const { seen } = list.answer(list.writeAll({ add: wanted }));
    list.options = { ...list.options, seen };
    list.added('last');
    expect(list.items()).toEqual(['first', ...wanted, 'last']);
    expect(Math.max(...list.itemsInFull().map(({ position }) => position.length))).toBeLessThanOrEqual(40);
  });

  clause('writes a batch and a clear at every level, and shows them to the session', (list) => {
    for (const level of list.levels) {
      list.options = { level, fallback: 'ONE' };
      const written = list.answer(list.writeAll({ add: ['a', 'b'] }));
      expect(written.achieved).toMatchObject({ level, fallback: false });
      list.options = { level, seen: written.seen };
      expect(list.items()).toEqual(['a', 'b']);
      const cleared = list.answer(list.clear());
      expect(cleared).toMatchObject({ removed: 2, achieved: { level, fallback: false } });
      list.options = { level, seen: cleared.seen };
      expect(list.items()).toEqual([]);
      list.rest();
    }
  });

  clause('replaces values in place in a batch on a last-write-wins table', (list) => {
    list.table = 'ratings';
    list.added('a', 'b', 'c');
    const [a, , c] = list.itemsInFull();
    const reply = list.answer(list.writeAll({ add: ['d', 'a'], remove: ['c'] }));
    expect(summary(reply)).toEqual(['added', 'present', 'removed']);
    expect(itemsOf(reply)).toEqual([list.found('d'), list.found('a'), c]);
    expect(list.items()).toEqual(['a', 'b', 'd']);
    expect(list.found('a')!.value).not.toEqual(a!.value);
  });

  clause('takes 500 items in a batch, and rejects a batch that is empty, larger or names an item twice', (list) => {
    list.added('a');
    for (const wanted of [{}, { add: ['b', 'b'] }, { add: ['a'], remove: ['a'] }, { add: ['b'], remove: ['a', ...names(499)] }])
      expect(list.endingOf(list.writeAll(wanted))).toEqual(['REQUEST_INVALID']);
    expect(list.items()).toEqual(['a']);
    expect(list.answer(list.writeAll({ add: ['b'], remove: [...names(498), 'a'] })).results).toHaveLength(500);
    expect(list.items()).toEqual(['b']);
  });

  clause('rejects only the item of a batch whose value is too large', (list) => {
    const reply = list.answer(list.writeAll({ add: ['a', { item: 'b', value: new Uint8Array(8 * 1024 + 1) }, 'c'] }));
    expect(summary(reply)).toEqual(['added', 'STORE_VALUE_TOO_LARGE', 'added']);
    expect(list.items()).toEqual(['a', 'c']);
  });

  clause(
    'rejects only the adds of a batch that do not fit after its removals',
    (list) => {
      list.answer(list.writeAll({ add: names(maxItems - 1) }));
      const reply = list.answer(list.writeAll({ add: ['a', 'b', 'c', 'film-2'], remove: ['film-1', 'x'] }));
      expect(summary(reply)).toEqual(['added', 'added', 'LIST_FULL', 'present', 'removed', 'absent']);
      expect(list.items().slice(-3)).toEqual(['film-2', 'a', 'b']);
      list.options = { ...list.options, isCopy: true };
      expect(summary(list.answer(list.writeAll({ add: ['copy'] })))).toEqual(['added']);
    },
    'limits lists',
  );

  clause(
    'limits a clear to the writes that earlier replies record',
    (list) => {
      const { seen } = list.answer(list.writeAll({ add: ['a', 'b'] }));
      list.answer(list.write('b', REMOVE));
      list.added('b', 'c');
      list.answer(list.clear(undefined, []));
      expect(list.items()).toEqual(['a', 'b', 'c']);
      list.answer(list.clear(undefined, [seen]));
      expect(list.items()).toEqual(['b', 'c']);
      expect(list.answer(list.clear(undefined, [seen])).removed).toBe(0);
    },
    'overrides batches by session',
  );

  clause('clears one row, counts the items, and accepts them again afterwards', (list) => {
    list.added('kept');
    const { row } = list;
    list.row = 'user-8';
    for (const table of ['ratings', 'favorites']) {
      list.table = table;
      expect(list.answer(list.clear()).removed).toBe(0);
      list.added('a', 'b', 'c');
      list.answer(list.write('c', { kind: 'move', placement: 'first' }));
      expect(list.answer(list.clear()).removed).toBe(3);
      expect(list.items()).toEqual([]);
      list.added('b', 'c');
      expect(list.items()).toEqual(['b', 'c']);
    }
    list.row = row;
    expect(list.items()).toEqual(['kept']);
  });

  clause('reports the number of items in the row with any page, on request', (list) => {
    const total = (after?: string): unknown =>
      list.answer(list.page({ limit: 2, withTotal: true, ...(after && { after: list.found(after)! }) })).total;
    expect(total()).toBe(0);
    list.added('a', 'b', 'c', 'd');
    list.answer(list.write('b', REMOVE));
    expect([total(), total('c'), total('d')]).toEqual([3, 3, 3]);
  });

  clause(
    'shows a batch and a clear to a watcher',
    (list) => {
      list.added('a', 'b');
      const watching = list.watch();
      list.answer(list.writeAll({ add: ['d', 'c'], remove: ['a'] }));
      list.settle();
      expect(watching.items).toEqual(list.itemsInFull());
      list.answer(list.clear());
      list.settle();
      expect(watching.items).toEqual([]);
      watching.subscription.unsubscribe();
    },
    'watches',
  );

  for (const applied of [true, false]) retryContract(clause, applied);
}

function retryContract(clause: Clause, applied: boolean): void {
  const batch = { add: ['z', 'b', 'y'], remove: ['a', 'x'] };

  clause(
    `resumes a batch whose reply was lost (applied: ${applied}) as the same operations, however often`,
    (list) => {
      list.added('a', 'b');
      const [a, b] = list.itemsInFull();
      const { pending } = list.lostBatch(list.writeAll(batch), applied);
      const reply = list.answer(list.writeAll(batch, pending));
      expect(summary(reply)).toEqual(['added', 'present', 'added', 'removed', 'absent']);
      expect(itemsOf(reply)).toEqual([list.found('z'), b, list.found('y'), a, null]);
      expect(list.items()).toEqual(['b', 'z', 'y']);
      for (const item of ['z', 'b']) list.answer(list.write(item, REMOVE));
      list.added('a', 'x');
      expect(list.answer(list.writeAll(batch, pending)).results).toEqual(reply.results);
      expect(list.items()).toEqual(['y', 'a', 'x']);
    },
    'continues batches',
  );

  clause(
    `does not remove an item that was added again before the retry of a batch (applied: ${applied})`,
    (list) => {
      list.added('a', 'b');
      const { pending } = list.lostBatch(list.writeAll(batch), applied);
      list.answer(list.write('a', REMOVE));
      list.added('a');
      list.answer(list.writeAll(batch, pending));
      expect(list.items().sort()).toEqual(['a', 'b', 'y', 'z']);
    },
    'continues batches',
  );

  clause(
    `resumes a clear (applied: ${applied}) without removing what was added or set in the meantime`,
    (list) => {
      for (const table of ['favorites', 'ratings']) {
        list.table = table;
        list.added('a', 'b', 'c');
        const { pending } = list.lostBatch(list.clear(), applied);
        if (table === 'favorites') list.answer(list.write('b', REMOVE));
        list.added('b', 'd');
        expect(list.answer(list.clear(pending)).removed).toBe(3);
        expect(list.items()).toEqual(['b', 'd']);
        list.added('a');
        expect(list.answer(list.clear(pending)).removed).toBe(3);
        expect(list.items()).toEqual(['b', 'd', 'a']);
      }
    },
    'continues batches',
  );

  clause(
    `rejects the pending batch (applied: ${applied}) of another request`,
    (list) => {
      list.added('a');
      const { pending } = list.lostBatch(list.writeAll(batch), applied);
      expect(list.endingOf(list.writeAll({ ...batch, add: ['z', 'y', 'b'] }, pending))).toEqual(['RETRY_TOKEN_INVALID']);
      expect(list.endingOf(list.clear(pending))).toEqual(['RETRY_TOKEN_INVALID']);
      list.row = 'user-8';
      expect(list.endingOf(list.writeAll(batch, pending))).toEqual(['RETRY_TOKEN_INVALID']);
    },
    'continues batches',
  );

  clause(
    `lets a session override items of its batch with an unknown outcome (applied: ${applied})`,
    (list) => {
      list.added('a', 'b');
      const { pending, seen } = list.lostBatch(list.writeAll(batch), applied);
      list.options = { level: 'QUORUM', seen: seen! };
      list.options = { level: 'QUORUM', seen: list.answer(list.write('z', REMOVE)).seen };
      list.options = { level: 'QUORUM', seen: list.answer(list.write('a', list.add())).seen };
      list.answer(list.writeAll(batch, pending));
      expect(list.items().sort()).toEqual(['a', 'b', 'y']);
    },
    'overrides batches by session',
  );

  clause(
    `lets a batch or a clear override the session's write with an unknown outcome (applied: ${applied})`,
    (list) => {
      for (const override of [() => list.writeAll({ remove: ['a'] }), () => list.clear()]) {
        const add = list.add();
        const { pending, seen } = list.lost('a', add, applied);
        list.options = { level: 'QUORUM', seen: seen! };
        list.options = { level: 'QUORUM', seen: list.answer<{ seen: Uint8Array }>(override()).seen };
        list.answer(list.write('a', add, pending));
        expect(list.items()).toEqual([]);
      }
    },
    'overrides batches by session',
  );
}
