/** Processes with different declarations, and the sweep, over one store in memory. */
import { defer, NEVER, type Observable, of, throwError } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import {
  LIST_DECLARATIONS,
  LIST_LIMITS,
  PUBLISHED_LIMITS_VALID_MS,
  type RowKey,
  serviceContext,
  TriptychError,
} from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { declarationsIn, guardedStore, publishList, readerWithinLimits, registryOf, storedValue } from '@app/privacy';
import { SeededRandom, SimClock } from '@app/time';
import { ListStoreDriver } from '../../contracts/list-store/testing/list-store-driver.js';
import { DeclaredLimits } from './declared-limits.js';
import { tightenLimits } from './limit-record.js';
import { sweepLimitedLists } from './limit-sweep.js';
import { limitedStore } from './limited-store.js';
import type { ListLimits } from './limits.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY = { expireAfterMs: 24 * HOUR_MS };
const HOUR = { expireAfterMs: HOUR_MS };
const SECOND = { expireAfterMs: 1_000 };
const KEY = { table: 'user-sets', row: 'ann:cart' };
const CART = { table: 'user-sets', name: 'cart', declaredAs: 'cart', isShared: false, schema: null };
const DENIED = new TriptychError('ACCESS_DENIED', 'denied', {}, { reasonCode: 'role-not-allowed' });
const DOWN = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'down');
const context = () => serviceContext('test', Infinity);

type Fault = (method: string, request: RowKey) => TriptychError | false;
type Hints = 'prompt' | 'lost' | 'none';

function cluster() {
  const clock = new SimClock();
  const memory = new MemoryListStore(clock);
  const over = (store: object) =>
    Object.assign(new ListStoreDriver({ store: store as ListStore, clock, forgetSteps() {} }, []), KEY);
  const stored = over(memory);
  return {
    clock,
    memory,
    stored,
    start: (limits: ListLimits, { name = 'cart', fault = (() => false) as Fault, hints = 'prompt' as Hints } = {}) => {
      const call =
        (method: 'list' | 'get' | 'write') =>
        (request: RowKey): Observable<never> => {
          const error = fault(method, request);
          return error ? throwError(() => error) : (memory[method](request as never, context()) as Observable<never>);
        };
      const faulty = {
        retention: memory.retention,
        hints: hints === 'none' ? undefined : hints === 'lost' ? () => of(true) : memory.hints,
        list: call('list'),
        get: call('get'),
        write: call('write'),
      };
      const store = guardedStore({ store: faulty as unknown as ListStore }, clock);
      const declared = new DeclaredLimits(store, clock);
      const source = declared.declare({
        key: KEY,
        name,
        limits,
        publish: (notice) => publishList(store, { ...CART, declaredAs: name }, context, notice),
      });
      const running = source.keep(() => {}).subscribe();
      return Object.assign(over(limitedStore(store, source, clock)), {
        stop: () => running.unsubscribe(),
        isWaiting: () => declared.waiting().length > 0,
      });
    },
    /** What a process of 0.4.0 does at its start and every five minutes. One of 0.3.0 publishes no notice. */
    publishAsBefore: (notice?: object, declaredAs = 'cart'): void => {
      registryOf(memory).register(KEY, context).subscribe();
      publishList(memory, { ...CART, declaredAs }, context, notice && { renewedAtMs: clock.wallMs(), ...notice }).subscribe();
    },
    sweep: (seed = 1): void => {
      sweepLimitedLists({
        store: memory,
        clock,
        engine: () => memory,
        random: new SeededRandom(seed),
        onFailure() {},
      }).subscribe();
    },
    tighten: (limits: ListLimits) => stored.answer(tightenLimits(memory, 'user-sets.cart.user', limits, context, clock.wallMs())),
    notice: (): ListLimits => {
      const [declaration] = stored.answer(memory.list({ ...LIST_DECLARATIONS, limit: 9 }, context())).items;
      const { keepNewest, expireAfterMs } = Object(storedValue(declaration!.value)).lease;
      return { keepNewest, expireAfterMs };
    },
    exported: async () => (await (await readerWithinLimits(memory, clock, context, 'QUORUM'))(KEY)).map(({ item }) => item),
  };
}

describe('[F41] the limits of a list', () => {
  it('apply at once if the list is new, and outlast its application', () => {
    const { start, sweep, stored, clock, memory } = cluster();
    const app = start(HOUR);
    app.added('tea');
    app.stop();
    const others = ['ann:wishes', 'ann@cart'];
    for (const row of others) stored.answer(memory.write({ ...KEY, row, item: 'tea', operation: stored.add() }, context()));
    for (const seed of [1, 2, 3]) sweep(seed);
    clock.advance(HOUR_MS - MINUTE_MS);
    expect(stored.items()).toEqual(['tea']);
    clock.advance(HOUR_MS + 2 * MINUTE_MS);
    expect([KEY.row, ...others].map((row) => stored.answer(stored.page({ row, limit: 1 })).total)).toEqual([0, 1, 1]);
  });

  it.each([DAY, {}])('are not tightened by a canary, beside %j', (limits) => {
    const { start, sweep, clock, notice, stored } = cluster();
    const app = start(limits);
    app.added('tea');
    sweep();
    clock.advance(MINUTE_MS);
    const canary = start(SECOND);
    expect([canary.items(), canary.isWaiting(), notice()]).toEqual([['tea'], true, limits]);
    canary.stop();
    app.stop();
    clock.advance(7 * HOUR_MS);
    expect([stored.items(), app.isWaiting()]).toEqual([['tea'], false]);
  });

  it('are tightened by the command, in every process', () => {
    const { start, clock, tighten, notice, stored } = cluster();
    const before = start({});
    before.added('a', 'b', 'c');
    before.stop();
    const after = start({ keepNewest: 2 });
    expect([after.items(), after.isWaiting()]).toEqual([['a', 'b', 'c'], true]);
    tighten({ keepNewest: 2 });
    clock.advance(11_000);
    expect([after.items(), stored.items(), after.isWaiting(), notice()]).toEqual([
      ['b', 'c'],
      ['b', 'c'],
      false,
      { keepNewest: 2 },
    ]);
  });

  it('are loosened at once, and again by a process that outlives the command', () => {
    const { start, clock, tighten } = cluster();
    const strict = start({ keepNewest: 1 });
    strict.added('a');
    const loose = start({ keepNewest: 2 });
    loose.added('b');
    clock.advance(11_000);
    expect([strict.items(), strict.isWaiting()]).toEqual([['a', 'b'], true]);
    tighten({ keepNewest: 1 });
    expect(loose.items()).toEqual(['a', 'b']);
    clock.advance(21_000);
    expect(strict.isWaiting()).toBe(true);
  });

  it('keep what any of them keeps', () => {
    const { start, clock } = cluster();
    const [byCount, byAge] = [start({ keepNewest: 2 }), start(HOUR)];
    byCount.added('a', 'b');
    clock.advance(2 * HOUR_MS);
    expect(byAge.items()).toEqual(['a', 'b']);
    byAge.added('c', 'd', 'e');
    expect(byCount.items()).toEqual(['c', 'd', 'e']);
  });

  it('make an older version refresh its adds during a rollout, but not for long after a canary', () => {
    const { start, sweep, clock, tighten } = cluster();
    const older = start({});
    sweep();
    older.added('tea', 'rice');
    const refreshes = (): boolean => {
      clock.advance(2 * HOUR_MS);
      older.added('tea');
      return clock.wallMs() - older.found('tea')!.writtenAtMs < MINUTE_MS;
    };
    start(SECOND).stop();
    expect(refreshes()).toBe(false);
    const newer = start(HOUR);
    expect(refreshes()).toBe(true);
    older.stop();
    tighten(HOUR);
    clock.advance(11_000);
    expect(newer.items()).toEqual(['tea']);
  });

  it('apply to a reader that declares others, which cannot change them', () => {
    const { start, clock } = cluster();
    const reader = start({}, { fault: (method) => method === 'write' && DENIED });
    const writer = start({ keepNewest: 1 });
    writer.added('a', 'b');
    clock.advance(11_000);
    expect([reader.items(), writer.isWaiting(), reader.isWaiting()]).toEqual([['b'], false, false]);
  });

  it('apply to the export of a list with two names, after its application has stopped', async () => {
    const { start, clock, exported } = cluster();
    const [first, second] = ['cart', 'basket'].map((name) => start({ keepNewest: 1 }, { name }));
    first!.added('a', 'b');
    for (const process of [first!, second!]) process.stop();
    clock.advance(17 * MINUTE_MS);
    expect(await exported()).toEqual(['b']);
  });

  it('only hide while their copy is over a minute old', () => {
    const { start, clock, stored } = cluster();
    let isDown = false;
    const app = start({ keepNewest: 1 }, { fault: (_, { row }) => isDown && row === LIST_LIMITS.row && DOWN });
    app.added('a');
    isDown = true;
    clock.advance(MINUTE_MS);
    app.added('b', 'b');
    expect([app.items(), stored.items()]).toEqual([['b'], ['a', 'b']]);
    isDown = false;
    clock.advance(1_000);
    expect([app.items(), stored.items()]).toEqual([['b'], ['b']]);
  });

  it('are recorded before the first write registers the list', () => {
    const { start, clock } = cluster();
    let isDown = true;
    const app = start(
      { keepNewest: 1 },
      { fault: (method, { row }) => isDown && method === 'write' && row === LIST_LIMITS.row && DOWN },
    );
    expect(app.failure(app.write('a', app.add()))).toMatchObject({ code: 'STORE_QUORUM_UNAVAILABLE', applied: 'no' });
    isDown = false;
    app.added('a', 'b');
    clock.advance(1_000);
    expect([app.items(), app.isWaiting()]).toEqual([['b'], false]);
  });

  it('do not hold up a list without limits if the record cannot be read', () => {
    const app = cluster().start({}, { fault: (_, { row }) => row === LIST_LIMITS.row && DOWN });
    app.added('a');
    expect(app.items()).toEqual(['a']);
  });
});

describe('[F41] a process with hints', () => {
  /** Starts a process, and counts its calls by method and row. */
  function counted(start: ReturnType<typeof cluster>['start'], limits: ListLimits, hints: Hints = 'prompt') {
    const calls: string[] = [];
    const app = start(limits, { hints, fault: (method, { row }) => (calls.push(`${method} ${row}`), false) });
    return { app, calls, count: (call: string) => calls.filter((one) => one === call).length };
  }

  it('reads the record every 30 seconds, keeps evicting, and does not rewrite the record', () => {
    const { start, clock, stored } = cluster();
    const [{ app, calls, count }, replica] = [counted(start, { keepNewest: 1 }), counted(start, { keepNewest: 1 })];
    clock.advance(1_000);
    calls.length = replica.calls.length = 0;
    clock.advance(4 * MINUTE_MS);
    expect(calls).toEqual(Array.from({ length: 8 }, () => 'list list-limits'));
    clock.advance(HOUR_MS);
    expect([count('write list-limits'), replica.count('write list-limits')]).toEqual([0, 0]);
    app.added('a', 'b');
    expect([app.items(), stored.items()]).toEqual([['b'], ['b']]);
  });

  it.each<[Hints, number]>([
    ['prompt', 1],
    ['lost', 30_000],
    ['none', 10_000],
  ])('follows a looser limit with %s hints within %i ms', (hints, withinMs) => {
    const { start, clock } = cluster();
    const { app } = counted(start, { keepNewest: 1 }, hints);
    clock.advance(1);
    start({ keepNewest: 2 });
    clock.advance(withinMs);
    expect(app.isWaiting()).toBe(true);
  });

  it('renews an overruled limit for all processes that declare it', () => {
    const { start, clock, sweep } = cluster();
    start(DAY);
    sweep();
    const canaries = [1, 2, 3, 4].map(() => (clock.advance(MINUTE_MS), counted(start, HOUR)));
    clock.advance(2 * HOUR_MS);
    const writes = canaries.reduce((sum, { count }) => sum + count('write list-limits'), 0);
    expect(writes).toBeGreaterThanOrEqual(12);
    expect(writes).toBeLessThanOrEqual(25);
  });

  it('restores its declaration after a process of 0.4.0 has replaced it, although no sweep has noticed', () => {
    const { start, clock, publishAsBefore, notice } = cluster();
    counted(start, DAY);
    clock.advance(HOUR_MS);
    publishAsBefore(SECOND);
    clock.advance(6 * MINUTE_MS);
    expect(notice()).toEqual(DAY);
  });

  it('has the latest notice after a stricter process of 0.4.0 has stopped, under another name and unseen by any sweep', () => {
    const { start, clock, publishAsBefore, stored, memory } = cluster();
    counted(start, DAY);
    clock.advance(HOUR_MS);
    publishAsBefore(SECOND, 'basket');
    clock.advance(7 * MINUTE_MS);
    const { items } = stored.answer(memory.list({ ...LIST_DECLARATIONS, limit: 9 }, context()));
    expect(declarationsIn(items).map(({ declaredAs }) => declaredAs)).toEqual(['cart', 'basket']);
  });

  it.each([false, true])('renews its notice before 0.4.0 lets it lapse (record denied: %s)', (isDenied) => {
    const { start, clock, stored, memory } = cluster();
    start(DAY, { fault: (_, { row }) => isDenied && row === LIST_LIMITS.row && DENIED });
    for (let minute = 0; minute < 60; minute++) {
      clock.advance(MINUTE_MS);
      const { items } = stored.answer(memory.list({ ...LIST_DECLARATIONS, limit: 1 }, context()));
      const { lease } = storedValue(items[0]!.value) as { lease: { renewedAtMs: number } };
      expect(clock.wallMs() - lease.renewedAtMs).toBeLessThan(PUBLISHED_LIMITS_VALID_MS);
    }
  });
});

describe.each<[string, Fault]>([
  ['upgraded store nodes', () => false],
  ['store nodes of 0.4.0', (_, { row }) => row === LIST_LIMITS.row && DENIED],
])('[F41] an application that is upgraded on %s', (_, fault) => {
  const ONE = { keepNewest: 1 };

  it.each<[string, object | undefined, string[]]>([
    ['starts from the limit in force', ONE, ['c']],
    ['starts from a looser limit in force', { keepNewest: 2 }, ['b', 'c']],
    ['starts without a limit if there was none', {}, ['a', 'b', 'c']],
    ['starts without a limit after 0.3.0', undefined, ['a', 'b', 'c']],
    ['ignores a limit that lapsed in its first week', { ...ONE, followsOlder: true, sinceMs: 1e15 }, ['a', 'b', 'c']],
    ['starts from a limit that lasted a week', { ...ONE, followsOlder: true, sinceMs: 1 }, ['c']],
    ['ignores an invalid limit', { keepNewest: 0 }, ['a', 'b', 'c']],
  ])('%s, and publishes only that to the sweep of 0.4.0', (_title, before, kept) => {
    const { start, publishAsBefore, stored, clock, notice } = cluster();
    publishAsBefore(before);
    stored.added('a', 'b', 'c');
    clock.advance(HOUR_MS);
    const app = start(ONE, { fault });
    expect([app.items(), stored.items(), notice().keepNewest]).toEqual([kept, kept, kept.length < 3 ? kept.length : undefined]);
  });

  it('takes a registered list without a declaration for unlimited', () => {
    const { start, memory, stored } = cluster();
    registryOf(memory).register(KEY, context).subscribe();
    stored.added('a', 'b');
    expect(start(ONE, { fault }).items()).toEqual(['a', 'b']);
  });

  it('applies the limit of a new list', () => {
    const app = cluster().start(ONE, { fault });
    app.added('a', 'b');
    expect(app.items()).toEqual(['b']);
  });
});

describe('[F41] the sweep of an upgraded host', () => {
  it('applies the limit of an application of 0.4.0, but not that of its canary', () => {
    const { publishAsBefore, sweep, stored, clock } = cluster();
    publishAsBefore(DAY);
    stored.added('tea');
    sweep();
    clock.advance(2 * MINUTE_MS);
    publishAsBefore(SECOND);
    clock.advance(23 * HOUR_MS);
    expect(stored.items()).toEqual(['tea']);
    clock.advance(8 * HOUR_MS);
    expect(stored.items()).toEqual([]);
  });

  it('follows a limit that was loosened after a rollback, even if its application has stopped', () => {
    const { start, publishAsBefore, stored, clock, sweep } = cluster();
    start(HOUR).stop();
    clock.advance(HOUR_MS);
    publishAsBefore(DAY);
    stored.added('tea');
    clock.advance(2 * HOUR_MS);
    sweep();
    clock.advance(10 * MINUTE_MS);
    expect(stored.items()).toEqual(['tea']);
  });

  it('follows a looser limit of 0.4.0 until the command', () => {
    const { start, publishAsBefore, sweep, clock, tighten } = cluster();
    const app = start(HOUR);
    app.added('tea');
    sweep();
    publishAsBefore({}, 'basket');
    clock.advance(2 * HOUR_MS);
    publishAsBefore({}, 'basket');
    expect(app.items()).toEqual(['tea']);
    tighten(HOUR);
    clock.advance(5 * MINUTE_MS);
    expect([app.items(), app.isWaiting()]).toEqual([[], false]);
  });
});

it.each<[string, (method: string, count: number) => boolean]>([
  ['for a while, and then only its writes', (method, count) => count < 4 || (count < 8 && method === 'write')],
  ['from the second read on', (_, count) => count > 0],
  ['after a rollback', (_, count) => count > 9],
])('[F41] a process keeps evicting if store nodes of 0.4.0 deny it the record %s', (_, isDenied) => {
  for (const isRecorded of [false, true]) {
    const { start, publishAsBefore, stored, clock } = cluster();
    publishAsBefore({ keepNewest: 1 });
    if (isRecorded) start({ keepNewest: 1 }).stop();
    let count = 0;
    const app = start(
      { keepNewest: 1 },
      { fault: (method, { row }) => row === LIST_LIMITS.row && isDenied(method, count++) && DENIED },
    );
    clock.advance(HOUR_MS);
    app.added('a', 'b');
    expect([app.items(), stored.items()]).toEqual([['b'], ['b']]);
  }
});

it('[F41] a list is not new while a restore may still bring it back', () => {
  const { start, stored, clock, memory } = cluster();
  let isPending = true;
  const app = start({ keepNewest: 1 }, { fault: (_, { table }) => isPending && table === KEY.table && DOWN });
  registryOf(memory).register(KEY, context).subscribe();
  stored.added('a', 'b', 'c');
  isPending = false;
  clock.advance(MINUTE_MS);
  expect([app.items(), app.isWaiting()]).toEqual([['a', 'b', 'c'], true]);
});

it('[F40] an expired item that can only be hidden is absent for a move', () => {
  const { start, stored, clock } = cluster();
  let isDown = false;
  const app = start(HOUR, { fault: (_, { row }) => isDown && row === LIST_LIMITS.row && DOWN });
  app.added('a');
  isDown = true;
  clock.advance(2 * HOUR_MS);
  expect(app.failure(app.write('a', { kind: 'move', placement: 'first' })).code).toBe('ITEM_NOT_FOUND');
  expect(stored.items()).toEqual(['a']);
});

it('[F39] an item is only hidden while one zone of two tells the time', () => {
  const { start, stored, clock, memory } = cluster();
  vi.spyOn(memory.retention, 'clocks').mockReturnValue([
    { zone: 'a', isUp: true, wallMs$: defer(() => of(clock.wallMs())) },
    { zone: 'b', isUp: false, wallMs$: NEVER },
  ]);
  const app = start(HOUR);
  app.added('a');
  clock.advance(2 * HOUR_MS);
  expect([app.items(), stored.items()]).toEqual([[], ['a']]);
});

it('[F41] the expiry of a canary does not cap the age of a delayed write', () => {
  const { start, clock } = cluster();
  const app = start(DAY);
  start(SECOND).stop();
  clock.advance(MINUTE_MS);
  const sentMs = clock.wallMs();
  app.options = { ageMs: HOUR_MS } as typeof app.options;
  expect(sentMs - app.answer(app.write('a', app.add())).item!.writtenAtMs).toBe(HOUR_MS);
});

it('[F41] a canary that cannot read the record fails instead of hiding items', () => {
  const { start, clock } = cluster();
  start(DAY).added('a');
  clock.advance(MINUTE_MS);
  const canary = start(SECOND, { fault: (_, { row }) => row === LIST_LIMITS.row && DOWN });
  expect(() => canary.items()).toThrow('cannot be read');
});
