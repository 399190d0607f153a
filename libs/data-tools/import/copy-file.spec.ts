/** Copies files into a simulated cluster, through the erasure guard as the command does. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type AddAllRequest, PATTERNS, serviceContext, TriptychError } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { isComplete } from '@app/migration';
import { guardedStore } from '@app/privacy';
import { favorites, TestCluster } from '@app/store/testing';
import { SimClock } from '@app/time';
import { defer, finalize, NEVER, of, tap, throwError } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { clientOf } from '../../store/store-client/testing/client-of-cluster.js';
import { copyFile } from './copy-file.js';
import type { FileSource } from './sources/file-options.js';
import { fileSource } from './sources/file-source.js';
import { inVirtualTime, NOW_MS } from './testing/copied-lists.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-copy-'));
afterAll(() => rmSync(directory, { recursive: true }));

/** Each user's films are single letters. */
async function open(lists: Readonly<Record<string, string>>, table: 'favorites' | 'ratings' = 'favorites') {
  const file = path.join(directory, 'lists.csv');
  const rows = Object.entries(lists).flatMap(([user, films]) =>
    Array.from(films, (film, at) => `${user},${film},2020-01-1${at},4`),
  );
  writeFileSync(file, `user,film,date,stars\n${rows.join('\n')}\n`);
  const source = await fileSource(file, { nowMs: NOW_MS, table });
  const cluster = new TestCluster({ seed: 5 });
  const { store, transport } = clientOf(cluster);
  const { clock } = cluster;
  const context = () => serviceContext('test', clock.monotonicMs() + 10_000);
  const sent: string[] = [];
  transport.lose = (pattern) => (pattern !== PATTERNS.ring && sent.push(pattern), null);
  const target: ListStore = { ...guardedStore({ store }, clock, { sharesErasureReads: true }) };
  const rounds = () => copyFile(source, { target, clock, context, permit: () => of(null), concurrency: 2 });
  return {
    cluster,
    transport,
    target,
    sent,
    rounds,
    run: (round$ = rounds()) => inVirtualTime(clock, round$),
    films: (row: string): string =>
      cluster
        .run(readList(store, { table, row }, context))
        .map(({ item }) => item)
        .join(''),
  };
}

const users = (count: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`user-${at}`, 'cab']));
const UNAVAILABLE$ = throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum'));

describe('a copy from a file', () => {
  it('makes two calls for a new list, and reads each row of open erasures once', async () => {
    const { run, sent, films } = await open(users(60));
    expect(await run()).toMatchObject({ lists: 60, copied: 60, items: 180, left: 0 });
    const counts = Object.entries(Object.groupBy(sent, (pattern) => pattern)).map(([pattern, calls]) => [pattern, calls!.length]);
    expect(Object.fromEntries(counts)).toEqual({ [PATTERNS.list]: 17, [PATTERNS.prepareAll]: 60, [PATTERNS.commitAll]: 60 });
    expect(films('user-59')).toBe('cab');
  });

  it.each(['favorites', 'ratings'] as const)('writes no %s when it is repeated', async (table) => {
    const { run, sent } = await open(users(3), table);
    await run();
    sent.length = 0;
    expect(await run()).toMatchObject({ lists: 3, copied: 0, left: 0 });
    expect(new Set(sent)).toEqual(new Set([PATTERNS.prepareAll, PATTERNS.list]));
  });

  it('puts the films that a list lacks in their place, and keeps the others', async () => {
    const { cluster, run, films } = await open({ ann: 'abc' });
    for (const film of 'bx') cluster.add('ann', film);
    expect(isComplete(await run())).toBe(true);
    expect(films('ann').replace('x', '')).toBe('abc');
    expect(films('ann')).toContain('x');
    expect(cluster.page('ann').items.find(({ item }) => item === 'b')!.writtenAtMs).toBeGreaterThanOrEqual(NOW_MS);
  });

  it('compares each list if the nodes are of a release that ignores onlyIfNew', async () => {
    const { cluster, run, films } = await open({ ann: 'abc', bob: 'abc' });
    for (const node of cluster.nodes.map((id) => cluster.node(id))) {
      const { prepareAll } = node;
      node.prepareAll = (request, context) => prepareAll({ ...request, onlyIfNew: false }, context);
    }
    cluster.add('ann', 'b');
    expect(await run()).toMatchObject({ copied: 2, left: 0 });
    expect([films('ann'), films('bob')]).toEqual(['abc', 'abc']);
  });

  it('retries only the lists that failed, so that a film removed from another list stays removed', async () => {
    const { cluster, target, rounds, run, films } = await open({ ann: 'abc', bob: 'abc' });
    const addAll = target.addAll.bind(target);
    target.addAll = (request, context) => (request.row === 'bob' ? UNAVAILABLE$ : addAll(request, context));
    const round$ = rounds();
    expect(await run(round$)).toMatchObject({ lists: 2, copied: 1, left: 1, failedList: { key: favorites('bob') } });
    target.addAll = addAll;
    cluster.remove('ann', 'a');
    expect(await run(round$)).toMatchObject({ lists: 2, changed: 1, copied: 1, left: 0 });
    expect([films('ann'), films('bob')]).toEqual(['bc', 'abc']);
  });

  it('completes a list whose write had an unknown outcome', async () => {
    const { cluster, transport, rounds, run, films } = await open({ ann: 'abc' });
    const round$ = rounds();
    transport.lose = (pattern) => (pattern === PATTERNS.commitAll ? true : null);
    expect(await run(round$)).toMatchObject({ left: 1 });
    transport.lose = () => null;
    cluster.advance(10_000);
    expect(await run(round$)).toMatchObject({ changed: 1, copied: 0, left: 0 });
    expect(films('ann')).toBe('abc');
  });

  it('counts every list if the store goes down and rejects thousands at once', async () => {
    const { target, run } = await open(users(3_000));
    const addAll = target.addAll.bind(target);
    let calls = 0;
    target.addAll = (request, context) => (++calls <= 8 ? addAll(request, context) : UNAVAILABLE$);
    expect(await run()).toMatchObject({ lists: 3_000, copied: 8, left: 2_992, failedParts: [] });
  });

  it('reports its counts after each list', async () => {
    const { rounds, run } = await open(users(3));
    const counts: number[] = [];
    await run(rounds().pipe(tap(({ lists }) => counts.push(lists))));
    expect([...new Set(counts)]).toEqual([0, 1, 2, 3]);
  });

  it('keeps few lists in flight while the store is slow, and stops when unsubscribed', async () => {
    const { cluster, target, rounds } = await open(users(100));
    const inFlight = new Set<AddAllRequest>();
    target.addAll = (request) => defer(() => (inFlight.add(request), NEVER)).pipe(finalize(() => inFlight.delete(request)));
    const copying = rounds().subscribe();
    cluster.advance(1);
    await new Promise(setImmediate);
    expect(inFlight.size).toBe(8);
    copying.unsubscribe();
    expect(inFlight.size).toBe(0);
  });
});

describe('a copy from a file of many groups', () => {
  /** Each group has one list, which is named after the group. The store rejects the lists in `down` at once. */
  function groups(groupCount: number, down: Set<string>) {
    const clock = new SimClock();
    const store = new MemoryListStore(clock);
    const read: number[] = [];
    const items = () => [{ item: 'a', position: '0', value: Uint8Array.of(1), writtenAtMs: 1 }];
    const listsIn = (group: number) => (read.push(group), [{ row: String(group), items }]);
    const source: FileSource = {
      table: 'favorites',
      lists: 0,
      films: 0,
      identity: '',
      newestMs: 0,
      reading: [],
      groupCount,
      listsIn,
      close: () => {},
    };
    const addAll = store.addAll.bind(store);
    store.addAll = (request, context) => (down.has(request.row) ? UNAVAILABLE$ : addAll(request, context));
    const context = () => serviceContext('test', clock.monotonicMs() + 10_000);
    return { clock, read, round$: copyFile(source, { target: store, clock, context, permit: () => of(null), concurrency: 2 }) };
  }

  it('reads only the groups with failed lists in a later round, and still counts all lists', async () => {
    const down = new Set(['0', '1']);
    const { clock, read, round$ } = groups(4_096, down);
    expect(await inVirtualTime(clock, round$)).toMatchObject({ lists: 4_096, left: 2 });
    down.clear();
    read.length = 0;
    expect(await inVirtualTime(clock, round$)).toMatchObject({ lists: 4_096, copied: 2, left: 0, partsDone: 4_096 });
    expect(read).toEqual([0, 1]);
  });

  it('returns to the event loop while the store is down, so that the command can reconnect or be stopped', async () => {
    const { clock, read, round$ } = groups(100, new Set(Array.from({ length: 100 }, (_, group) => String(group))));
    const copying = round$.subscribe();
    clock.advance(1);
    await new Promise(setImmediate);
    copying.unsubscribe();
    expect(read).toEqual([0, 1]);
  });
});
