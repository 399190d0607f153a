import { catchError, forkJoin, map, type Observable, of } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { type Operation, serviceContext, type TriptychError } from '@app/contracts';
import type { WriteFailure, WriteRequest } from '@app/list-store';
import { objectIn, setOf, updateOf, upsertOf } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore } from './cassandra-list-store.js';
import { LosingPartitions } from './testing/losing-partitions.js';
import { MemoryDecreeLog } from './testing/memory-decree-log.js';
import type { Mutation } from './partitions.js';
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

const ROW = { table: 'favorites', row: 'ann' };
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };
const [IF_TRUE, IF_FALSE] = [{ condition: () => true }, { condition: () => false }];

function scene(row = ROW) {
  const clock = new SimClock();
  const memory = new MemoryPartitions();
  const partitions = new LosingPartitions(memory);
  const decrees = new MemoryDecreeLog(clock);
  const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1), decrees });
  const context = () => serviceContext('test', clock.monotonicMs() + 1_000);
  const run = <T>(call$: Observable<T>): T & Partial<WriteFailure> => {
    let outcome: unknown;
    call$.subscribe({ next: (reply) => (outcome = reply), error: (error: unknown) => (outcome = error) });
    clock.advance(1_000);
    return outcome as T & Partial<WriteFailure>;
  };
  const write = (operation: Operation, options: Partial<WriteRequest> = {}, through = store) =>
    run(through.write({ ...row, item: 'rice', operation, ...options }, context()));
  /** Leaves a conditional write decided, but not applied. `arrive` delivers a late copy of its mutation. */
  const strand = (operation: Operation, through = store) => {
    const send = vi.spyOn(partitions, 'write');
    partitions.lost.push(false);
    const { pending } = write(operation, IF_TRUE, through);
    const mutation: Mutation = send.mock.lastCall![1];
    return { pending: pending!, arrive: () => run(memory.write(row, mutation)) };
  };
  const isListed = (): boolean => run(store.get({ ...ROW, items: ['rice'] }, context())).items[0] !== null;
  return { clock, partitions, decrees, store, context, run, write, strand, isListed };
}

describe('a write that is decided, but not applied,', () => {
  it('is applied by a prompt retry', () => {
    const { write, strand, isListed } = scene();
    expect([write(ADD, { pending: strand(ADD).pending }).code, isListed()]).toEqual([undefined, true]);
  });

  it('does not outlast an erasure', () => {
    const { store, context, run, write, strand, isListed } = scene();
    write(REMOVE);
    strand(ADD);
    const { seen } = run(store.get({ ...ROW, items: ['rice'] }, context()));
    run(store.clear({ ...ROW, within: [seen] }, context()));
    expect([write(REMOVE, IF_FALSE).code, isListed()]).toEqual(['PRECONDITION_FAILED', false]);
  });

  it('does not undo a much later add', () => {
    const { clock, write, strand, isListed } = scene();
    write(ADD);
    strand(REMOVE);
    clock.advance(20_000);
    write(ADD);
    expect([write(REMOVE, IF_FALSE).code, isListed()]).toEqual(['PRECONDITION_FAILED', true]);
  });

  it('is overridden by a much later conditional write that changes nothing, and its retry never succeeds', () => {
    const { clock, write, strand, isListed } = scene();
    write(ADD);
    const { pending, arrive } = strand(REMOVE);
    clock.advance(20_000);
    const before = write(REMOVE, { pending });
    expect(write(ADD, IF_TRUE).code).toBeUndefined();
    arrive();
    expect(isListed()).toBe(true);
    for (const { message } of [before, write(REMOVE, { pending })]) expect(message).toContain('read the list');
  });
});

describe.each([0, 3_600_000])('with its clock %i ms ahead, an abandoned', (skewMs) => {
  const MAP = { table: 'user-maps', row: 'ann:cart' };
  const operationsWith = (count: number): [string, Operation][] => [
    ['set', setOf({ count, other: count })],
    ['update', updateOf({ count })],
    ['update of another field', updateOf({ [`only${count}`]: true })],
    ['upsert', upsertOf({ count }, { other: count })],
    ['move', { kind: 'move', placement: count === 1 ? 'first' : 'last' }],
    ['removal', REMOVE],
  ];
  it.each(
    operationsWith(1).flatMap((first) => operationsWith(2).map((second) => [first[0], second[0], first[1], second[1]] as const)),
  )('%s does not change the result of a later %s', (_first, _second, abandoned, later) => {
    const { clock, partitions, decrees, store, context, run, write, strand } = scene(MAP);
    const ahead = {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs() + skewMs,
      after: clock.after.bind(clock),
    };
    write(setOf({ count: 0, other: 0 }));
    const { arrive } = strand(
      abandoned,
      new CassandraListStore({ partitions, clock: ahead, random: new SeededRandom(2), decrees }),
    );
    clock.advance(20_000);
    const { code, item } = write(later, IF_TRUE);
    arrive();
    const [now = null] = run(store.get({ ...MAP, items: ['rice'] }, context())).items;
    expect([code, objectIn(now), now?.position]).toEqual([undefined, objectIn(item), item?.position]);
  });
});

it('a retry in another datacenter has an unknown outcome until the finished decree arrives there', () => {
  const { clock, partitions, decrees, write, strand } = scene();
  const remote = new MemoryDecreeLog(clock, 'far away');
  const other = new CassandraListStore({ partitions, clock, random: new SeededRandom(2), decrees: remote });
  const { pending } = strand(ADD);
  const retry = (): string | undefined => write(ADD, { pending }, other).code;
  expect(retry()).toBe('STORE_WRITE_UNCERTAIN');
  remote.arrived.push(decrees);
  expect(retry()).toBe('STORE_WRITE_UNCERTAIN');
  write(REMOVE, IF_FALSE);
  expect(retry()).toBeUndefined();
});
