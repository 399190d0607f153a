import { catchError, forkJoin, map, of } from 'rxjs';
import { expect, it } from 'vitest';
import { serviceContext, type TriptychError } from '@app/contracts';
import { setOf } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore } from './cassandra-list-store.js';
import { MemoryDecreeLog } from './testing/memory-decree-log.js';
import { MemoryPartitions } from './testing/memory-partitions.js';
import { SlowPartitions } from './testing/slow-partitions.js';

it.each([
  ['one succeeds', new MemoryDecreeLog(), ['PRECONDITION_FAILED', 'PRECONDITION_FAILED', 'ok']],
  ['all succeed if the keyspace lacks the table of decrees', undefined, ['ok', 'ok', 'ok']],
])('of three gateways that create the same item, %s', (_, decrees, expected) => {
  const clock = new SimClock();
  const partitions = new SlowPartitions(new MemoryPartitions(), clock, new SeededRandom(1));
  const writes = [1, 2, 3].map((count) =>
    new CassandraListStore({ partitions, clock, random: new SeededRandom(count), decrees })
      .write(
        { table: 'ratings', row: 'ann', item: 'rice', operation: setOf({ count }), condition: (now) => now === null },
        serviceContext('test', clock.monotonicMs() + 1_000),
      )
      .pipe(
        map(() => 'ok'),
        catchError(({ code }: TriptychError) => of(code)),
      ),
  );
  let outcomes: string[] = [];
  forkJoin(writes).subscribe((all) => (outcomes = all));
  clock.advance(1_000);
  expect(outcomes.toSorted()).toEqual(expected);
});
