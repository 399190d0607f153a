import { AsyncLocalStorage } from 'node:async_hooks';
import { Observable, Subscription } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { serviceContext, type TriptychError } from '@app/contracts';
import { rowCopies, type RowEvent } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import type { Change } from './partitions.js';
import { CassandraListStore } from './cassandra-list-store.js';
import { MemoryPartitions } from './testing/memory-partitions.js';
import { defaultWatchPolicy } from './watch-row.js';

const ROW = { table: 'favorites', row: 'ann' };

it.each([3, 30])('%i watches of a long row share each read of it', (count) => {
  const [clock, partitions] = [new SimClock(), new MemoryPartitions()];
  const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1) });
  const context = { ...serviceContext('test', Infinity), priority: 'read' } as const;
  const write = (request: object): void => {
    store.writeAll({ ...ROW, ...request }, { ...context, deadlineMs: clock.monotonicMs() + 1_000 }).subscribe();
    clock.advance(1);
  };
  for (const from of [0, 300])
    write({ add: Array.from({ length: 300 }, (_, at) => ({ item: `film-${from + at}`, value: Uint8Array.of(1) })) });
  let reads = 0;
  const readRow = partitions.readRow.bind(partitions);
  partitions.readRow = (key, limit) => ((reads += Number(limit > 600)), readRow(key, limit));
  const heard = Array.from({ length: count }, () => {
    const events: RowEvent[] = [];
    const watching = store.watch(ROW, context).subscribe((event) => events.push(event));
    onTestFinished(() => watching.unsubscribe());
    clock.advance(5);
    return events;
  });
  clock.advance(500);
  expect(reads).toBe(1);
  write({ remove: ['film-7'] });
  reads = 0;
  clock.advance(1_000);
  expect(reads).toBe(1);
  for (const events of heard)
    expect(events).toMatchObject([{ items: { length: 600 } }, { changes: [{ kind: 'removed', item: 'film-7' }] }]);
});

const put = (item: string, byte = 1): Change => ({
  kind: 'put',
  item: { item, position: item, value: Uint8Array.of(byte), writtenAtMs: 1 },
});
const films = (count: number): Change[] => Array.from({ length: count }, (_, at) => put(`film-${at}`));

function start(watchPolicy = defaultWatchPolicy) {
  const [clock, partitions, watching] = [new SimClock(), new MemoryPartitions(), new Subscription()];
  onTestFinished(() => watching.unsubscribe());
  const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1), watchPolicy });
  const write = (stamp: number, changes: Change[], row = 'ann'): void =>
    void partitions.write({ ...ROW, row }, { stamp, head: { stamp, itemCount: null }, changes }).subscribe();
  const watch = (row = 'ann', priority: 'read' | 'background' = 'read'): string[] => {
    const heard: string[] = [];
    const textOf = (event: RowEvent): string =>
      event.kind === 'full' ? `full ${event.items.length}` : event.changes.map(({ kind, item }) => `${kind} ${item}`).join();
    watching.add(
      store
        .watch({ ...ROW, row }, serviceContext('test', Infinity, priority))
        .subscribe({ next: (event) => heard.push(textOf(event)), error: ({ code }: TriptychError) => heard.push(code) }),
    );
    return heard;
  };
  return { clock, partitions, store, watching, write, watch };
}

it('keeps one copy of a row for watches that begin at different times, until the last one ends', () => {
  const { clock, write, watch, watching } = start();
  write(1, films(1_000));
  const heard = Array.from({ length: 5 }, () => (clock.advance(1_000), watch()));
  clock.advance(1_000);
  expect(heard).toEqual(Array(5).fill(['full 1000']));
  expect(rowCopies.heldBytes).toBeGreaterThan(30_000);
  expect(rowCopies.heldBytes).toBeLessThan(60_000);
  watching.unsubscribe();
  expect([rowCopies.heldBytes, clock.pending]).toEqual([0, 0]);
});

it("rejects a device's watch whose copy does not fit, but not that of a short row or the gateway's own", () => {
  const { clock, write, watch } = start();
  write(1, films(1_000));
  write(1, films(10), 'bob');
  const filler = rowCopies.claim();
  onTestFinished(() => filler.hold(0));
  filler.hold(64 * 1024 * 1024);
  const heard = [watch(), watch('bob'), watch('ann', 'background')];
  expect(heard).toEqual([[], ['full 10'], ['full 1000']]);
  clock.advance(300);
  expect(heard[0]).toEqual(['WATCH_LIMIT']);
});

it('does not start a watch with a read that began before it', () => {
  const { clock, partitions, write, watch } = start();
  const readRow = partitions.readRow.bind(partitions);
  partitions.readRow = (key, limit) =>
    new Observable((subscriber) => {
      readRow(key, limit).subscribe((row) => clock.after(100, () => (subscriber.next(row), subscriber.complete())));
    });
  const first = watch();
  write(1, [put('a')]);
  const second = watch();
  clock.advance(200);
  expect([first, second]).toEqual([['full 0', 'added a'], ['full 1']]);
});

it('notifies each watch of a row in its own async context', () => {
  const { clock, store, watching, write } = start();
  const storage = new AsyncLocalStorage<string>();
  const heard: unknown[] = [];
  for (const name of ['tv', 'phone'])
    storage.run(name, () =>
      watching.add(store.watch(ROW, serviceContext('test', Infinity, 'read')).subscribe(() => heard.push(storage.getStore()))),
    );
  write(1, [put('a')]);
  clock.advance(300);
  expect(heard).toEqual(['tv', 'phone', 'tv', 'phone']);
});

describe.each(['read', 'background'] as const)('a watch with the priority %s reports a write that the head hides', (priority) => {
  it.each<[string, Change]>([
    ['added b', put('b')],
    ['added a', put('a', 2)],
    ['removed a', { kind: 'remove', item: 'a' }],
    ['removed a', { kind: 'clear' }],
    ['moved a', { kind: 'place', place: { item: 'a', position: 'z' } }],
  ])('%s', (expected, change) => {
    const { clock, write, watch } = start();
    write(1, [put('a')]);
    write(3, [put('c')]);
    const heard = watch('ann', priority);
    clock.advance(60_000);
    write(2, [change]);
    clock.advance(10_500);
    expect(heard).toEqual(['full 2', expected]);
  });
});

it.each([4, 40])('reads %i unchanged rows at the same total rate', (count) => {
  const { clock, partitions, write, watch } = start({ ...defaultWatchPolicy, pollMs: 1_000, recheckedPerSecond: 1 });
  for (let user = 0; user < count; user++) {
    write(1, films(3), `user-${user}`);
    watch(`user-${user}`);
  }
  clock.advance(5_000);
  const reads = vi.spyOn(partitions, 'readRow');
  clock.advance(120_000);
  expect(reads).toHaveBeenCalledTimes(40);
});

it("polls the gateway's own rows at full speed, however many there are", () => {
  const { clock, write, watch } = start({ ...defaultWatchPolicy, pollsPerSecond: 1 });
  for (let user = 0; user < 5; user++) watch(`user-${user}`, 'background');
  const heard = watch('settings', 'background');
  write(1, [put('a')], 'settings');
  clock.advance(defaultWatchPolicy.pollMs);
  expect(heard).toEqual(['full 0', 'added a']);
});
