import type { Subscription } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { serviceContext, type TriptychError } from '@app/contracts';
import { claimCopy, type RowEvent } from '@app/list-store';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore } from './cassandra-list-store.js';
import { MemoryCells } from './testing/memory-cells.js';

const ROW = { table: 'favorites', row: 'ann' };

it.each([3, 30])('%i watches of a long row share each read of it', (count) => {
  const [clock, cells] = [new SimClock(), new MemoryCells()];
  const store = new CassandraListStore({ cells, clock, random: new SeededRandom(1) });
  const context = { ...serviceContext('test', Infinity), priority: 'read' } as const;
  const write = (request: object): void => {
    store.writeAll({ ...ROW, ...request }, { ...context, deadlineMs: clock.monotonicMs() + 1_000 }).subscribe();
    clock.advance(1);
  };
  for (const from of [0, 300])
    write({ add: Array.from({ length: 300 }, (_, at) => ({ item: `film-${from + at}`, value: Uint8Array.of(1) })) });
  let reads = 0;
  const readRow = cells.readRow.bind(cells);
  cells.readRow = (key, limit) => ((reads += Number(limit > 600)), readRow(key, limit));
  const heard = Array.from({ length: count }, () => {
    const events: RowEvent[] = [];
    store.watch(ROW, context).subscribe((event) => events.push(event));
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

function longRow() {
  const clock = new SimClock();
  const store = new CassandraListStore({ cells: new MemoryCells(), clock, random: new SeededRandom(1) });
  for (const from of [0, 300]) {
    const add = Array.from({ length: 300 }, (_, at) => ({ item: `film-${from + at}`, value: Uint8Array.of(1) }));
    store.writeAll({ ...ROW, add }, serviceContext('test', clock.monotonicMs() + 1_000)).subscribe();
    clock.advance(1);
  }
  const heard: string[] = [];
  const watch = (priority: 'read' | 'background'): Subscription => {
    const subscription = store
      .watch(ROW, serviceContext('test', Infinity, priority))
      .subscribe({ next: ({ kind }) => heard.push(kind), error: ({ code }: TriptychError) => heard.push(code) });
    onTestFinished(() => subscription.unsubscribe());
    return subscription;
  };
  return { clock, heard, watch };
}

/** Leaves room for fewer than 200 items. */
function fillCopyBudget(): void {
  const counts = Array.from({ length: 1_000 }, claimCopy);
  onTestFinished(() => counts.forEach((count) => count(0)));
  expect(() => counts.forEach((count) => count(200))).toThrow('too many');
}

it("a gateway's own watch of a long row waits neither for other watches nor for memory", () => {
  const { clock, heard, watch } = longRow();
  fillCopyBudget();
  watch('background');
  clock.advance(1);
  expect(heard).toEqual(['full']);
});

it('counts a copy of a row once for the watches that share it, and rejects a watch whose copy does not fit', () => {
  const { clock, heard, watch } = longRow();
  const room = claimCopy();
  room(700);
  fillCopyBudget();
  room(0);
  const sharing = [watch('read'), watch('read'), watch('read')];
  clock.advance(300);
  watch('read');
  clock.advance(300);
  for (const subscription of sharing) subscription.unsubscribe();
  watch('read');
  clock.advance(300);
  expect(heard).toEqual(['full', 'full', 'full', 'WATCH_LIMIT', 'full']);
});
