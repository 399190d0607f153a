/** During a migration, devices send back data from either engine. One engine's data must never be mistaken for the other's. */
import { CassandraListStore } from '@app/cassandra-store';
import { LosingPartitions, MemoryPartitions } from '@app/cassandra-store/testing';
import { type CallContext, type Operation, type Placement, PATTERNS } from '@app/contracts';
import type { ListStore, WriteFailure, WriteReply } from '@app/list-store';
import { clientOf } from '@app/store-client/testing';
import { TestCluster } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { MADE_BY } from './list-engine.js';

interface Opened {
  readonly store: ListStore;
  readonly clock: SimClock;
  /** Loses the reply to the next write. */
  readonly lose: () => void;
}

function triptych(): Opened {
  const { store, clock, transport } = clientOf(new TestCluster({ seed: 3, nodesPerZone: 1 }));
  return { store, clock, lose: () => void (transport.lose = (pattern) => (pattern === PATTERNS.commit ? true : null)) };
}

function cassandra(): Opened {
  const clock = new SimClock();
  const partitions = new LosingPartitions(new MemoryPartitions());
  return {
    store: new CassandraListStore({ partitions, clock, random: new SeededRandom(1) }),
    clock,
    lose: () => void partitions.lost.push(true),
  };
}

it.each([
  ['triptych', triptych],
  ['cassandra', cassandra],
] as const)('what %s gives to devices is known to be its own', (name, open) => {
  const { store, clock, lose } = open();
  const context = (): CallContext => ({
    deadlineMs: clock.monotonicMs() + 3_000,
    traceId: 't',
    priority: 'write',
    principal: { kind: 'device', name: 'ann' },
  });
  const write = (item: string, operation: Operation): Partial<WriteReply & WriteFailure> => {
    let outcome: Partial<WriteReply & WriteFailure> = {};
    store
      .write({ table: 'favorites', row: 'ann', item, operation }, context())
      .subscribe({ next: (reply) => (outcome = reply), error: (error: WriteFailure) => (outcome = error) });
    clock.advance(3_000);
    return outcome;
  };
  const add = (placement: Placement) => ({ kind: 'add', value: Buffer.from('x'), placement }) as const;
  const placed = (['last', 'first', { after: '0' }, { before: '0' }, { after: '1' }] as const).map((placement, at) =>
    write(String(at), add(placement)),
  );
  lose();
  const lost = write('lost', add('last')).pending!;
  const given = [...placed.map(({ seen }) => seen!), lost.delta];
  const positions = placed.map(({ item }) => item!.position);
  for (const [engine, { made, madePosition }] of Object.entries(MADE_BY)) {
    expect(given.map(made)).toEqual(given.map(() => engine === name));
    expect(positions.map(madePosition)).toEqual(positions.map(() => engine === name));
  }
});
