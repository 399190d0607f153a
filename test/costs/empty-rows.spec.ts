/** What the rows of owners who have left cost the passes over a table. */
import { setImmediate } from 'node:timers/promises';
import { lastValueFrom, map, type Observable, of, tap } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { CassandraListStore, MemoryPartitions } from '@app/cassandra-store/testing';
import { type JournalRequest, PATTERNS, type RowKey, serviceContext, STORED_TABLES } from '@app/contracts';
import { Follower } from '@app/followers';
import { type ListStore, readList, type TableScan } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { registerStoredLists } from '@app/privacy';
import { ageRows, testCluster } from '@app/store/testing';
import { clientOf } from '@app/store-client/testing';
import { SeededRandom, SimClock } from '@app/time';
import { visitLiveRows } from '../../apps/cli/src/commands/live-rows.js';
import { recordLimits } from '../../libs/services/retention/limit-record.js';
import { sweepLimitedLists } from '../../libs/services/retention/limit-sweep.js';

const LIVE = 40;
const LIST = { table: 'user-sets', suffix: ':cart' };
const ADD = { kind: 'add', value: new Uint8Array(0) } as const;
const keyOf = (owner: string): RowKey => ({ table: LIST.table, row: owner + LIST.suffix });
const context = () => serviceContext('test', Infinity);
const newCluster = () =>
  testCluster({ tablesOf: () => STORED_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false })) });

/** Returns how many calls each pass sends to the store nodes about the list, apart from the polls for changes. */
async function callsOfPasses(deadCount: number): Promise<Record<string, number>> {
  const cluster = newCluster();
  const { clock } = cluster;
  const { store, transport } = clientOf(cluster);
  for (let at = 0; at < LIVE; at++)
    cluster.run(store.write({ ...keyOf(`user-${at}`), item: 'tea', operation: ADD }, cluster.context()));
  ageRows(
    cluster,
    Array.from({ length: deadCount }, (_, at) => keyOf(`guest-${at}`)),
    1,
  );
  let count = 0;
  const call = transport.call.bind(transport);
  transport.call = (to, pattern, payload, ...rest) => {
    const { table, parts } = payload as JournalRequest;
    if (table === LIST.table && (pattern !== PATTERNS.journal || parts.some(({ scanFrom }) => scanFrom !== undefined))) count++;
    return call(to, pattern, payload, ...rest);
  };
  const counted = (durationMs: number): number => {
    cluster.advance(durationMs);
    const result = count;
    count = 0;
    return result;
  };

  const engine = { store, sides: { old: { store } } } as never;
  const ports = { clock, pace: { workers: 8 }, signal: new AbortController().signal } as never;
  const exported = vi.fn<(key: RowKey) => Promise<void>>(async (key) => {
    await lastValueFrom(readList(store, key, () => cluster.context()));
  });
  let isExporting = true;
  const exporting = visitLiveRows(engine, LIST.table, ports, exported).finally(() => (isExporting = false));
  for (; isExporting; await setImmediate()) cluster.advance(10);
  await exporting;
  expect(exported).toHaveBeenCalledTimes(LIVE);
  const exports = counted(0);

  let laterMs = 0;
  const clocks = store.retention.clocks.bind(store.retention);
  store.retention.clocks = (asked) =>
    clocks(asked).map((probe) => ({ ...probe, wallMs$: probe.wallMs$.pipe(map((wallMs) => wallMs + laterMs)) }));
  const mirror = new Set<string>();
  const follower = new Follower({
    name: 'mirror',
    application: null,
    list: LIST,
    source: () => ({ store, feed: store.changes }),
    read: (owner) => readList(store, keyOf(owner), () => cluster.context()),
    handle: (owner) => of(owner).pipe(tap(() => mirror.add(owner))),
    knownOwners: () => of([...mirror]),
    onFailure() {},
    clock,
    random: new SeededRandom(1),
  });
  follower.start();
  const firstPass = counted(5_000);
  laterMs = 24 * 3_600_000;
  const resync = counted(50_000);
  expect(mirror.size).toBe(LIVE);
  follower.stop().subscribe().unsubscribe();

  cluster.run(recordLimits(store, 'user-sets.cart.user', [{ keepNewest: 9 }], () => cluster.context()).pipe(map(() => null)));
  const sweeping = sweepLimitedLists({
    store,
    clock,
    engine: () => store,
    random: new SeededRandom(1),
    onFailure() {},
  }).subscribe();
  const sweep = counted(66_000);
  sweeping.unsubscribe();
  return { exports, firstPass, resync, sweep };
}

it('with ten dead owners for each live one, each pass makes at most 1.2 times as many calls', async () => {
  const [young, aged] = [await callsOfPasses(0), await callsOfPasses(10 * LIVE)];
  for (const [pass, calls] of Object.entries(young)) {
    expect(calls, pass).toBeGreaterThan(LIVE);
    expect(aged[pass], pass).toBeLessThanOrEqual(1.2 * calls);
  }
});

type Engine = { readonly store: ListStore & TableScan; readonly run: <T>(call$: Observable<T>) => T | Promise<T> };

describe.each<[string, () => Engine]>([
  ['the in-memory store', () => ({ store: new MemoryListStore(new SimClock()), run: lastValueFrom })],
  [
    'Cassandra',
    () => ({
      store: new CassandraListStore({ partitions: new MemoryPartitions(), clock: new SimClock(), random: new SeededRandom(1) }),
      run: lastValueFrom,
    }),
  ],
  [
    'the built-in engine',
    () => {
      const cluster = newCluster();
      return { store: clientOf(cluster).store, run: (call$) => cluster.run(call$) };
    },
  ],
])('%s', (_, create) => {
  it('skips an empty row only if it is asked to', async () => {
    const { store, run } = create();
    const soon = () => serviceContext('test', 30_000);
    for (const owner of ['ann', 'bob']) await run(store.write({ ...keyOf(owner), item: 'tea', operation: ADD }, soon()));
    await run(store.write({ ...keyOf('bob'), item: 'tea', operation: { kind: 'remove' } }, soon()));
    const whole = { table: LIST.table, part: 0, parts: 1 };
    const { rows, skipped } = await run(store.scan({ ...whole, skipsEmpty: true }, soon()));
    expect([rows, skipped]).toMatchObject([[{ row: 'ann:cart' }], [{ row: 'bob:cart' }]]);
    expect((await run(store.scan(whole, soon()))).rows).toHaveLength(2);
  });
});

it('the search of an erasure for lists skips nothing', async () => {
  const store = new MemoryListStore(new SimClock());
  const scan = vi.spyOn(store, 'scan');
  await registerStoredLists(store, store, context);
  expect(new Set(scan.mock.calls.map(([{ skipsEmpty }]) => skipsEmpty))).toEqual(new Set([undefined]));
});
