import { expect, it } from 'vitest';
import { serviceContext } from '@app/contracts';
import type { RowEvent } from '@app/list-store';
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
