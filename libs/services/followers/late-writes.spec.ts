/** On Cassandra, a hint keeps its original timestamp, so it can change a list without changing the list's head. */
import { map, NEVER, of, throwError } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { CassandraListStore } from '@app/cassandra-store';
import { MemoryPartitions } from '@app/cassandra-store/testing';
import { serviceContext, TriptychError } from '@app/contracts';
import { readList } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import { Follower } from './follower.js';
import { ScanFeed } from './scan-feed.js';

type Change = Parameters<MemoryPartitions['write']>[1]['changes'][number];

const table = 'favorites';
const REST_MS = 10_000;
const HOUR_MS = 3_600_000;
const put = (item: string, value = 1): Change => ({
  kind: 'put',
  item: { item, position: item, value: Uint8Array.of(value), writtenAtMs: 1 },
});

function start() {
  const [clock, partitions, random] = [new SimClock(), new MemoryPartitions(), new SeededRandom(1)];
  const store = new CassandraListStore({ partitions, clock, random });
  const context = () => serviceContext('test', clock.monotonicMs() + 3_000);
  const beganMs = clock.wallMs();
  const write = (row: string, hoursAgo: number, change: Change): void => {
    const stamp = 1_000 * (beganMs - hoursAgo * HOUR_MS);
    partitions.write({ table, row }, { stamp, head: { stamp, itemCount: null }, changes: [change] }).subscribe();
  };
  const delivered: string[] = [];
  const follow = (): void => {
    const source = { store, feed: new ScanFeed(store, clock, REST_MS) };
    new Follower<string>({
      name: 'mirror',
      application: null,
      list: { table, suffix: '' },
      source: () => source,
      read: (row) =>
        readList(store, { table, row }, context).pipe(map((items) => items.map(({ item, value }) => item + value[0]).join(' '))),
      handle: (_, state) => of(delivered.push(state)),
      knownOwners: () => of([]),
      onFailure() {},
      clock,
      random,
    }).start();
  };
  /** Returns the versions of one page with all rows. */
  const scan = (): Record<string, string> => {
    let versions = {};
    store
      .scan({ table, part: 0, parts: 1, followedSuffix: '' }, context())
      .subscribe(({ rows }) => (versions = Object.fromEntries(rows.map(({ row, version }) => [row, version]))));
    clock.advance(REST_MS);
    return versions;
  };
  return { clock, partitions, write, delivered, follow, scan };
}

it.each<[string, Change, string]>([
  ['add', put('b'), 'a1 b1 c1'],
  ['set', put('a', 2), 'a2 c1'],
  ['removal', { kind: 'remove', item: 'a' }, 'c1'],
  ['clear', { kind: 'clear' }, 'c1'],
  ['move', { kind: 'place', place: { item: 'a', position: 'z' } }, 'c1 a1'],
])('a follower delivers a late %s, and no unchanged list', (_, change, expected) => {
  const { clock, write, delivered, follow } = start();
  write('ann', 3, put('a'));
  write('ann', 1, put('c'));
  follow();
  clock.advance(4 * REST_MS);
  write('ann', 2, change);
  clock.advance(3 * REST_MS);
  expect(delivered).toEqual(['a1 c1', expected]);
});

it.each([30, 300])('a page of %i unchanged rows reads 20 of them, and each of them in time', (count) => {
  const { partitions, write, scan } = start();
  const rows = Array.from({ length: count }, (_, at) => `user-${at}`);
  for (const row of rows) write(row, 1, put('a'));
  write('dormant', 11 * 24, put('a'));
  const before = scan();
  for (const row of rows) write(row, 2, put('b'));
  const reads = vi.spyOn(partitions, 'readRow');
  const passes = Array.from({ length: Math.ceil(count / 20) }, scan);
  expect(reads).toHaveBeenCalledTimes(20 * passes.length);
  expect(Object.keys(before).filter((row) => passes.at(-1)![row] === before[row])).toEqual(['dormant']);
});

it('an unreadable row neither fails the scan nor hides a late write to another', () => {
  const { partitions, write, scan } = start();
  for (const row of ['ann', 'bob']) write(row, 1, put('a'));
  const readRow = partitions.readRow.bind(partitions);
  partitions.readRow = (key, limit) =>
    key.row === 'bob' ? throwError(() => new TriptychError('STORE_FAILED', 'too many tombstones')) : readRow(key, limit);
  const before = scan();
  write('ann', 2, put('b'));
  expect(scan()).toEqual({ ann: expect.not.stringContaining(before['ann']!), bob: before['bob'] });
});

it('rows whose reads hang do not use up the time of every scan', () => {
  const { partitions, write, scan } = start();
  for (const row of ['bob', 'eve']) write(row, 1, put('a'));
  const readRow = partitions.readRow.bind(partitions);
  partitions.readRow = (key, limit) => (key.row === 'ann' ? readRow(key, limit) : NEVER);
  scan();
  write('ann', 1, put('a'));
  const before = scan();
  write('ann', 2, put('b'));
  expect(scan()['ann']).not.toBe(before['ann']);
});
