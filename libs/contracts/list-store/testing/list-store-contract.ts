/**
 * The contract suite that every ListStore must pass. It runs in virtual time, advancing the harness's SimClock until each call
 * completes. An engine declares the guarantees that it cannot provide in `ContractLimits`. Those tests are skipped and reported
 * with the reason.
 */
import * as fc from 'fast-check';
import type { Observable, Subscription } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { ConsistencyLevel, Item, Operation, Placement } from '@app/contracts';
import { SeededRandom } from '@app/time';
import { addAllContract } from './add-all-contract.js';
import { batchContract } from './batch-contract.js';
import { conditionContract } from './condition-contract.js';
import type { Clause, OptionalPromise } from './contract-clause.js';
import { declaredListsContract } from './declared-lists-contract.js';
import { getContract } from './get-contract.js';
import { ListStoreDriver, type ListStoreHarness } from './list-store-driver.js';
import { hintsContract } from './hints-contract.js';
import { ownerIndexContract } from './owner-index-contract.js';
import { retentionContract } from './retention-contract.js';
import { setContract } from './set-contract.js';
import { updateContract } from './update-contract.js';
import { upsertContract } from './upsert-contract.js';
import { watchContract } from './watch-contract.js';

export interface ListStoreHarnessOptions {
  /** Maximum number of items in a list. */
  readonly maxItems: number;
}

/** The guarantees that an engine does not provide, each with a reason. */
export interface ContractLimits {
  readonly notKept?: Readonly<Partial<Record<OptionalPromise, string>>>;
  /** Consistency levels that the engine rejects. */
  readonly levelsRefused?: Readonly<Partial<Record<ConsistencyLevel, string>>>;
}

const LEVELS: readonly ConsistencyLevel[] = ['ONE', 'SESSION', 'QUORUM', 'ALL', 'LINEARIZABLE'];
const MAX_ITEMS = 60;
const encoder = new TextEncoder();

export function listStoreContract(
  name: string,
  open: (options: ListStoreHarnessOptions) => ListStoreHarness,
  { notKept = {}, levelsRefused = {} }: ContractLimits = {},
): void {
  const levels = LEVELS.filter((level) => levelsRefused[level] === undefined);
  const expectKept = (test: (list: ListStoreDriver) => void): void => {
    const harness = open({ maxItems: MAX_ITEMS });
    try {
      test(new ListStoreDriver(harness, levels));
    } finally {
      harness.close?.();
    }
  };
  const clause: Clause = (title, test, promise) => {
    const why =
      promise && { upserts: notKept['updates fields'], 'decides conditions': notKept['continues writes'], ...notKept }[promise];
    it.skipIf(why !== undefined)(`${title}${why === undefined ? '' : ` (NOT SUPPORTED: ${why})`}`, () => expectKept(test));
  };

  describe(`${name} satisfies the ListStore contract`, () => {
    const batchClause: typeof clause = (title, test, promise) =>
      clause(title, test, notKept['writes batches'] ? 'writes batches' : promise);
    batchContract(batchClause, MAX_ITEMS);

    clause('does nothing until subscribed', (list) => {
      void list.write('film-1', { kind: 'add', value: encoder.encode('x') });
      list.rest();
      expect(list.items()).toEqual([]);
    });

    clause('emits one value and completes on success', (list) => {
      expect(list.endingOf(list.write('film-1', list.add()))).toEqual(['value', 'complete']);
      expect(list.endingOf(list.write('film-1', { kind: 'remove' }))).toEqual(['value', 'complete']);
      expect(list.endingOf(list.page({ limit: 5 }))).toEqual(['value', 'complete']);
      expect(list.endingOf(list.get('film-1'))).toEqual(['value', 'complete']);
    });

    clause('emits only an error on failure', (list) => {
      expect(list.endingOf(list.write('film-1', { kind: 'move', placement: 'first' }))).toEqual(['ITEM_NOT_FOUND']);
    });

    clause('runs a separate operation for each subscription', (list) => {
      const page$ = list.page({ limit: 5 });
      expect(list.answer(page$).items).toEqual([]);
      list.added('film-1');
      expect(list.answer(page$).items).toHaveLength(1);
    });

    clause('sends nothing to a caller who has unsubscribed', (list) => {
      const calls: Observable<unknown>[] = [list.page({ limit: 5 }), list.get('film-1'), list.write('film-1', list.add())];
      for (const call$ of calls) {
        const heard: string[] = [];
        const left: Subscription = call$.subscribe({ next: () => heard.push('value'), error: () => heard.push('error') });
        const heardBefore = heard.length;
        left.unsubscribe();
        list.rest();
        expect(heard).toHaveLength(heardBefore);
      }
    });

    clause(
      'reports the replicas that a reply is based on',
      (list) => {
        for (const { achieved } of [
          list.answer(list.write('film-1', list.add())),
          list.answer(list.page({ limit: 1 })),
          list.answer(list.get('film-1')),
        ]) {
          expect(achieved.level).toBe('QUORUM');
          expect(achieved.replicas).toContain(achieved.node);
          expect(achieved.zones).toContain(achieved.zone);
          expect(achieved.replicas!.length).toBeGreaterThan(achieved.replicationFactor! / 2);
        }
      },
      'names replicas',
    );

    clause('uses the requested level, or the table’s by default, and reports whether it fell back', (list) => {
      for (const level of list.levels) {
        list.options = { level, fallback: 'ONE' };
        const replies = [
          list.answer(list.write(`film-${level}`, list.add())),
          list.answer(list.page({ limit: 1 })),
          list.answer(list.get('film-1')),
        ];
        for (const { achieved } of replies) {
          expect(achieved).toMatchObject({ level, fallback: false });
          expect([achieved.tokenAhead ?? false, achieved.sloppy ?? false]).toEqual([false, false]);
        }
      }
      list.options = {};
      expect(list.answer(list.page({ limit: 1 })).achieved.level).toBe('QUORUM');
    });

    for (const [level, why] of Object.entries(levelsRefused)) {
      clause(`rejects the level ${level} (NOT SUPPORTED: ${why})`, (list) => {
        list.options = { level: level as ConsistencyLevel };
        for (const call$ of [list.write('film-1', list.add()), list.page({ limit: 1 }), list.get('film-1')]) {
          expect(list.endingOf(call$)).toEqual(['LEVEL_NOT_ALLOWED']);
        }
      });
    }

    clause('returns what a session has seen, and accepts it with any request, at any level', (list) => {
      list.options = { level: list.levels.includes('SESSION') ? 'SESSION' : 'QUORUM' };
      const { level: sessionLevel } = list.options;
      let { seen } = list.answer(list.write('film-1', list.add()));
      for (const level of list.levels) {
        list.options = { level, seen };
        const page = list.answer(list.page({ limit: 5 }));
        expect(page.items.map(({ item }) => item)).toEqual(['film-1']);
        list.options = { level, seen: page.seen };
        const found = list.answer(list.get('film-1'));
        expect([found.items[0]?.item, found.achieved.tokenAhead ?? false]).toEqual(['film-1', false]);
        seen = found.seen;
      }
      list.options = { level: sessionLevel!, seen };
      ({ seen } = list.answer(list.write('film-1', { kind: 'remove' })));
      list.options = { level: sessionLevel!, seen };
      expect(list.items()).toEqual([]);
    });

    clause('returns what was stored, byte for byte, with the position and timestamp of the add', (list) => {
      const value = Uint8Array.from({ length: 256 }, (_, at) => at);
      const beforeMs = list.clock.wallMs();
      const { item } = list.answer(list.write('film-1', { kind: 'add', value }));
      expect(item).toMatchObject({ item: 'film-1', position: expect.any(String) });
      expect(item!.value).toEqual(value);
      expect(item!.writtenAtMs).toBeGreaterThanOrEqual(beforeMs - 1_000);
      expect(item!.writtenAtMs).toBeLessThanOrEqual(list.clock.wallMs() + 1_000);
      expect(list.found('film-1')).toEqual(item);
      expect(list.itemsInFull()).toEqual([item]);
    });

    clause('returns null for a missing item', (list) => {
      list.added('film-1');
      expect(list.found('film-2')).toBeNull();
    });

    clause('isolates rows and tables from each other', (list) => {
      list.added('film-1');
      expect(list.answer(list.page({ limit: 5, row: 'someone-else' })).items).toEqual([]);
      expect(list.answer(list.page({ limit: 5, table: 'catalog' })).items).toEqual([]);
    });

    clause('adds at the end', (list) => {
      list.added('film-3', 'film-1', 'film-2');
      expect(list.items()).toEqual(['film-3', 'film-1', 'film-2']);
    });

    clause('leaves an existing item unchanged when it is added again', (list) => {
      list.added('film-1', 'film-2');
      const before = list.itemsInFull();
      list.rest();
      const { item } = list.answer(list.write('film-1', { kind: 'add', value: encoder.encode('another value') }));
      expect(item).toEqual(before[0]);
      expect(list.itemsInFull()).toEqual(before);
    });

    clause('uses a supplied timestamp unless it is in the future', (list) => {
      const writtenAtMs = list.clock.wallMs() - 86_400_000;
      const { item } = list.answer(list.write('a', list.add(), undefined, writtenAtMs));
      expect(item!.writtenAtMs).toBe(writtenAtMs);
      list.answer(list.write('b', { ...list.add(), placement: 'first' }, undefined, writtenAtMs - 1));
      list.answer(list.write('c', list.add(), undefined, list.clock.wallMs() + 86_400_000));
      expect(list.itemsInFull().map(({ item: name, writtenAtMs: date }) => [name, date])).toEqual([
        ['b', writtenAtMs - 1],
        ['a', writtenAtMs],
        ['c', expect.any(Number)],
      ]);
      expect(list.found('c')!.writtenAtMs).toBeLessThan(list.clock.wallMs() + 1_000);
      list.answer(list.write('a', { kind: 'move', placement: 'last' }));
      expect(list.found('a')).toMatchObject({ value: item!.value, writtenAtMs });
    });

    const placements: [string, Placement, string[]][] = [
      ['first', 'first', ['new', 'a', 'b', 'c']],
      ['last', 'last', ['a', 'b', 'c', 'new']],
      ['before the first', { before: 'a' }, ['new', 'a', 'b', 'c']],
      ['before another', { before: 'c' }, ['a', 'b', 'new', 'c']],
      ['after another', { after: 'a' }, ['a', 'new', 'b', 'c']],
      ['after the last', { after: 'c' }, ['a', 'b', 'c', 'new']],
    ];
    for (const [where, placement, expected] of placements) {
      clause(`adds ${where}`, (list) => {
        list.added('a', 'b', 'c');
        const { item } = list.answer(list.write('new', { ...list.add(), placement }));
        expect(list.items()).toEqual(expected);
        expect(list.found('new')).toEqual(item);
      });
      clause(`moves an item ${where}, keeping its value and timestamp`, (list) => {
        list.added('a', 'b', 'c');
        list.answer(list.write('new', { ...list.add(), placement: { after: 'b' } }));
        const before = list.found('new')!;
        const { item } = list.answer(list.write('new', { kind: 'move', placement }));
        expect(list.items()).toEqual(expected);
        expect(item).toEqual({ ...before, position: item!.position });
        expect(list.found('new')).toEqual(item);
      });
    }

    clause('moves an item that is added again with a placement', (list) => {
      list.added('a', 'b', 'c');
      const before = list.found('c')!;
      const { item } = list.answer(list.write('c', { ...list.add(), placement: 'first' }));
      expect(list.items()).toEqual(['c', 'a', 'b']);
      expect(item).toEqual({ ...before, position: item!.position });
    });

    clause('keeps the order of any series of placements', (list) => {
      const random = new SeededRandom(12);
      let expected: string[] = [];
      for (let turn = 0; turn < 60; turn++) {
        const item = `film-${random.below(20)}`;
        const others = expected.filter((other) => other !== item);
        const neighbour = others.length === 0 ? null : random.pick(others);
        const placement = random.pick<Placement>(
          neighbour === null ? ['first', 'last'] : ['first', 'last', { before: neighbour }, { after: neighbour }],
        );
        list.answer(list.write(item, { ...list.add(), placement }));
        expected = placedIn(others, item, placement);
        expect(list.items()).toEqual(expected);
      }
    });

    clause('rejects a missing neighbour, and changes nothing', (list) => {
      list.added('a', 'b');
      const before = list.itemsInFull();
      for (const placement of [{ before: 'ghost' }, { after: 'ghost' }]) {
        expect(list.failure(list.write('new', { ...list.add(), placement })).code).toBe('NEIGHBOUR_NOT_FOUND');
        expect(list.failure(list.write('a', { kind: 'move', placement })).code).toBe('NEIGHBOUR_NOT_FOUND');
      }
      expect(list.itemsInFull()).toEqual(before);
    });

    clause('rejects a move of a missing item', (list) => {
      list.added('a');
      list.answer(list.write('a', { kind: 'remove' }));
      expect(list.failure(list.write('a', { kind: 'move', placement: 'first' })).code).toBe('ITEM_NOT_FOUND');
      expect(list.items()).toEqual([]);
    });

    clause('removes an item, and succeeds if it is already missing', (list) => {
      list.added('a', 'b');
      expect(list.answer(list.write('a', { kind: 'remove' })).item).toBeNull();
      expect(list.answer(list.write('a', { kind: 'remove' })).item).toBeNull();
      expect(list.answer(list.write('ghost', { kind: 'remove' })).item).toBeNull();
      expect(list.items()).toEqual(['b']);
      expect(list.found('a')).toBeNull();
    });

    clause('adds a removed item again, at the end', (list) => {
      list.added('a', 'b');
      list.answer(list.write('a', { kind: 'remove' }));
      const value = encoder.encode('anew');
      expect(list.answer(list.write('a', { kind: 'add', value })).item!.value).toEqual(value);
      expect(list.items()).toEqual(['b', 'a']);
    });

    clause('returns pages of at most the requested size, and reports whether more items follow', (list) => {
      list.added('a', 'b', 'c');
      const first = list.answer(list.page({ limit: 2 }));
      expect([first.items.map(({ item }) => item), first.more]).toEqual([['a', 'b'], true]);
      const second = list.answer(list.page({ limit: 2, after: first.items[1]! }));
      expect([second.items.map(({ item }) => item), second.more]).toEqual([['c'], false]);
      const exact = list.answer(list.page({ limit: 3 }));
      expect([exact.items.length, exact.more]).toEqual([3, false]);
      expect(list.answer(list.page({ limit: 2, after: second.items[0]! }))).toMatchObject({ items: [], more: false });
    });

    clause('returns the last items in reverse order, or reports that it ignored fromEnd', (list) => {
      list.added('a', 'b', 'c');
      const { items, more, fromEnd } = list.answer(list.page({ limit: 2, fromEnd: true }));
      expect([items.map(({ item }) => item), more]).toEqual([fromEnd ? ['c', 'b'] : ['a', 'b'], true]);
      const all = list.answer(list.page({ limit: 3, fromEnd: true }));
      expect([all.items.length, all.more, all.fromEnd]).toEqual([3, false, fromEnd]);
    });

    clause('pages backwards from a place, even if its item has been removed', (list) => {
      list.added('a', 'b', 'c', 'd', 'e');
      const { position, item } = list.answer(list.page({ limit: 4 })).items[3]!;
      const before = (limit: number): unknown[] => {
        const { items, more, fromEnd } = list.answer(list.page({ limit, fromEnd: true, before: { position, item } }));
        // A store that ignores `fromEnd` returns the first page.
        return fromEnd ? [items.map((each) => each.item).join(''), more] : ['cba'.slice(0, limit), limit < 3];
      };
      expect(before(2)).toEqual(['cb', true]);
      list.answer(list.write('d', { kind: 'remove' }));
      expect(before(3)).toEqual(['cba', false]);
    });

    clause('returns one page or all remaining items if the caller wants the whole list', (list) => {
      list.added('a', 'b', 'c', 'd');
      const after = list.answer(list.page({ limit: 1 })).items[0]!;
      const { items, more } = list.answer(list.page({ limit: 2, after, whole: true }));
      expect(items.map(({ item }) => item)).toEqual(more ? ['b', 'c'] : ['b', 'c', 'd']);
    });

    clause('continues after an item that has been removed since', (list) => {
      list.added('a', 'b', 'c');
      const [, last] = list.answer(list.page({ limit: 2 })).items;
      list.answer(list.write('b', { kind: 'remove' }));
      expect(list.answer(list.page({ limit: 2, after: last! })).items.map(({ item }) => item)).toEqual(['c']);
    });

    it('shows an item that is neither removed nor moved exactly once over all pages, whatever happens to other items', async () => {
      await fc.assert(
        fc.property(fc.integer(), fc.integer({ min: 1, max: 4 }), (seed, limit) =>
          expectKept((list) => {
            const random = new SeededRandom(seed);
            const staying = Array.from({ length: 8 }, (_, at) => `stay-${at}`);
            const passing = Array.from({ length: 6 }, (_, at) => `pass-${at}`);
            for (const item of [...staying, ...passing]) {
              list.answer(list.write(item, { ...list.add(), placement: random.pick<Placement>(['first', 'last']) }));
            }
            const seen: string[] = [];
            let after: Item | undefined;
            for (let more = true; more;) {
              const page = list.answer(list.page({ limit, ...(after && { after }) }));
              expect(page.items.length).toBeLessThanOrEqual(limit);
              expect(page.more && page.items.length === 0).toBe(false);
              seen.push(...page.items.map(({ item }) => item));
              after = page.items.at(-1) ?? after;
              more = page.more;
              for (let turn = random.below(4); turn > 0; turn--) disturb(list, random, staying, passing);
            }
            expect(seen.filter((item) => item.startsWith('stay-')).sort()).toEqual(staying);
          }),
        ),
        { numRuns: 15 },
      );
    });

    clause(
      'rejects only new items while the list is full',
      (list) => {
        for (let at = 0; at < MAX_ITEMS; at++) list.added(`film-${at}`);
        expect(list.failure(list.write('one-more', list.add())).code).toBe('LIST_FULL');
        expect(list.answer(list.write('film-3', list.add())).item?.item).toBe('film-3');
        list.answer(list.write('film-3', { kind: 'move', placement: 'first' }));
        list.answer(list.write('film-4', { kind: 'remove' }));
        expect(list.failure(list.addAll('one-more', 'film-3', 'and-one')).code).toBe('LIST_FULL');
        expect(list.items()).toHaveLength(MAX_ITEMS - 1);
        list.answer(list.addAll('one-more', 'film-3'));
        expect(list.items()).toHaveLength(MAX_ITEMS);
      },
      'limits lists',
    );

    clause(
      'accepts copies beyond the item limit',
      (list) => {
        list.answer(list.addAll(...Array.from({ length: MAX_ITEMS }, (_, at) => `film-${at}`)));
        list.options = { level: 'QUORUM', isCopy: true };
        list.added('a');
        list.answer(list.addAll('b', 'c'));
        list.options = { level: 'QUORUM' };
        expect(list.failure(list.write('one-more', list.add())).code).toBe('LIST_FULL');
        expect(list.items()).toHaveLength(MAX_ITEMS + 3);
      },
      'limits lists',
    );

    for (const applied of [true, false]) {
      clause(
        `retries a write whose reply was lost (applied: ${applied}) idempotently`,
        (list) => {
          list.added('a', 'b');
          const operation = { ...list.add(), placement: 'first' } as const;
          const pending = list.lose('new', operation, applied);
          const { item } = list.answer(list.write('new', operation, pending));
          expect(list.items()).toEqual(['new', 'a', 'b']);
          expect(item).toEqual(pending.result);
          expect(list.found('new')).toEqual(item);
          list.answer(list.write('new', { kind: 'move', placement: 'last' }));
          list.answer(list.write('new', operation, pending));
          expect(list.items()).toEqual(['a', 'b', 'new']);
        },
        'continues writes',
      );

      clause(
        `permanently overrides a write whose reply was lost (applied: ${applied})`,
        (list) => {
          const add = list.add();
          const pending = list.lose('a', add, applied);
          list.answer(list.write('a', { kind: 'remove' }, pending));
          expect(list.items()).toEqual([]);
          list.answer(list.write('a', add, pending));
          expect(list.items()).toEqual([]);
        },
        'continues writes',
      );

      clause(
        `overrides such a write (applied: ${applied}) for a session that sends only what it has seen`,
        (list) => {
          const add = list.add();
          const { pending, seen } = list.lost('a', add, applied);
          list.options = { level: 'QUORUM', seen: seen! };
          const removed = list.answer(list.write('a', { kind: 'remove' }));
          list.options = { level: 'QUORUM', seen: removed.seen };
          expect(list.items()).toEqual([]);
          list.answer(list.write('a', add, pending));
          expect(list.items()).toEqual([]);
        },
        'overrides by session',
      );
    }

    getContract(clause);
    addAllContract(clause);
    setContract((title, test, promise) => (promise === 'continues batches' ? batchClause : clause)(title, test, promise));
    watchContract(clause);
    hintsContract(clause);
    // An eviction is a batch.
    retentionContract(batchClause);
    declaredListsContract(clause);
    ownerIndexContract(clause);
    updateContract(clause);
    upsertContract(clause);
    conditionContract((title, test, promise) =>
      clause(title, test, notKept['checks conditions'] ? 'checks conditions' : promise),
    );
  });
}

function placedIn(others: readonly string[], item: string, placement: Placement): string[] {
  if (placement === 'first') return [item, ...others];
  if (placement === 'last') return [...others, item];
  const at = 'before' in placement ? others.indexOf(placement.before) : others.indexOf(placement.after) + 1;
  return [...others.slice(0, at), item, ...others.slice(at)];
}

function disturb(list: ListStoreDriver, random: SeededRandom, staying: readonly string[], passing: readonly string[]): void {
  const placement: Placement = random.pick([{ before: random.pick(staying) }, { after: random.pick(staying) }]);
  const operation = random.pick<Operation>([{ kind: 'remove' }, list.add(), { ...list.add(), placement }]);
  list.answer(list.write(random.pick(passing), operation));
}
