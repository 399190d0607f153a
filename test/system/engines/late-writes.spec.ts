/** A row of the table in docs/reference/engines.md: what a wrong clock does. Both engines in virtual time. */
import { CassandraListStore } from '@app/cassandra-store';
import { LosingPartitions, MemoryPartitions } from '@app/cassandra-store/testing';
import type { CallContext, Operation } from '@app/contracts';
import type { ListStore, PendingWrite, WriteFailure } from '@app/list-store';

import { TestCluster } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import type { Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { clientOf } from '../../../libs/store/store-client/testing/client-of-cluster.js';

const HOUR_MS = 3_600_000;
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };

interface Scene {
  readonly clock: SimClock;
  /** Of a gateway or node whose clock is an hour ahead. */
  readonly ahead: ListStore;
  readonly right: ListStore;
  /** The next write through `ahead` does not arrive, and nobody knows. */
  loseNext(): void;
}

function overCassandra(): Scene {
  const [clock, partitions] = [new SimClock(), new MemoryPartitions()];
  const losing = new LosingPartitions(partitions);
  const ahead = new CassandraListStore({ partitions: losing, clock: clock.at(() => HOUR_MS), random: new SeededRandom(1) });
  const right = new CassandraListStore({ partitions, clock, random: new SeededRandom(2) });
  return { clock, ahead, right, loseNext: () => void losing.lost.push(false) };
}

function overOwnEngine(): Scene {
  const cluster = new TestCluster({ seed: 3 });
  cluster.skew('a1', HOUR_MS);
  const [ahead, right] = [clientOf(cluster, 'zone-a'), clientOf(cluster, 'zone-b')];
  const loseNext = (): void => {
    ahead.transport.lose = (pattern) => (pattern === 'store.commit' ? false : null);
  };
  return { clock: cluster.clock, ahead: ahead.store, right: right.store, loseNext };
}

describe.each([
  { name: 'the own engine', open: overOwnEngine, films: ['film'] },
  { name: 'Cassandra', open: overCassandra, films: [] },
])('with $name, and a clock that is an hour ahead', ({ open, films }) => {
  const run = <T>({ clock }: Scene, call: (context: CallContext) => Observable<T>): { value?: T; error?: WriteFailure } => {
    const heard: { value?: T; error?: WriteFailure } = {};
    let isOver = false;
    const context: CallContext = {
      deadlineMs: clock.monotonicMs() + 1_000,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: 'ann' },
    };
    call(context).subscribe({
      next: (value) => void (heard.value = value),
      error: (error) => ((heard.error = error), (isOver = true)),
      complete: () => void (isOver = true),
    });
    clock.runUntil(() => isOver, 10_000);
    return heard;
  };
  const write = (scene: Scene, store: ListStore, operation: Operation, pending?: PendingWrite) =>
    run(scene, (context) =>
      store.write(
        { table: 'favorites', row: 'ann', item: 'film', operation, level: 'QUORUM', ...(pending && { pending }) },
        context,
      ),
    );
  const listed = (scene: Scene): string[] =>
    run(scene, (context) => scene.right.list({ table: 'favorites', row: 'ann', limit: 10 }, context)).value!.items.map(
      ({ item }) => item,
    );

  it('writes that see each other have the effect of the last one', () => {
    const scene = open();
    expect(write(scene, scene.ahead, ADD).error).toBeUndefined();
    expect(write(scene, scene.right, REMOVE).error).toBeUndefined();
    expect(listed(scene)).toEqual([]);
    expect(write(scene, scene.ahead, REMOVE).error).toBeUndefined();
    expect(write(scene, scene.right, ADD).error).toBeUndefined();
    expect(listed(scene)).toEqual(['film']);
  });

  it(`a removal that arrives late ${films.length > 0 ? 'undoes no later add' : 'undoes an add that was acknowledged after it'}`, () => {
    const scene = open();
    write(scene, scene.right, ADD);
    scene.loseNext();
    const { pending } = write(scene, scene.ahead, REMOVE).error!;
    write(scene, scene.right, REMOVE);
    expect(write(scene, scene.right, ADD).error).toBeUndefined();
    expect(listed(scene)).toEqual(['film']);
    // Its retry, or the message itself, once the network delivers it.
    write(scene, scene.right, REMOVE, pending);
    expect(listed(scene)).toEqual(films);
  });
});
