/** Tests sequences of writes to one film, where each write has an unknown outcome. Replicas a1, b1, c1; W = R = 2. */
import { describe, expect, it } from 'vitest';
import type { Operation } from '@app/contracts';
import { addOf, favorites, testCluster, testRegions, type Pending, type TestCluster } from '@app/store/testing';
import { decodeSeen } from '../../core/causality/seen-row.js';
import { decodeDelta } from '../../core/row/delta.js';

const REMOVE: Operation = { kind: 'remove' };
const TO_FRONT: Operation = { kind: 'move', placement: 'first' };

function resultOf<T>(cluster: TestCluster, operation: Pending<T>): T {
  cluster.clock.runUntil(() => operation.state !== 'waiting', 60_000);
  return operation.result;
}

/**
 * A device that writes film x in ann's list. Each write carries one kind of token, which identifies the device's earlier writes.
 */
class Device {
  seen: Uint8Array | undefined;
  #pending: Uint8Array | undefined;

  constructor(
    readonly cluster: TestCluster,
    readonly token: string,
  ) {}

  /** Prepares a write whose COMMIT is delayed. Returns its delta. */
  timesOut(operation: Operation, via = 'a1'): Uint8Array {
    const earlier = this.token === 'session token' ? { seen: this.seen } : { pending: this.#pending };
    const { cluster } = this;
    const request = { ...favorites('ann'), item: 'x', operation, ...earlier };
    const { delta, seen } = resultOf(cluster, cluster.begin(cluster.node(via).prepare(request, cluster.context())));
    [this.seen, this.#pending] = [seen, delta!];
    return delta!;
  }

  writes(operation: Operation, via = 'a1'): void {
    const { cluster } = this;
    const request = { ...favorites('ann'), delta: this.timesOut(operation, via), seen: this.seen };
    this.seen = resultOf(cluster, cluster.begin(cluster.node(via).commit(request, cluster.context()))).seen;
    this.#pending = undefined;
  }
}

const arrives = (cluster: TestCluster, delta: Uint8Array, via = 'b1') => resultOf(cluster, cluster.commit('ann', delta, { via }));

function expectEverywhere(cluster: TestCluster, films: string[]): void {
  cluster.advance(5_000);
  for (const via of cluster.nodes) expect(cluster.list('ann', { via })).toEqual(films);
}

describe.each(['session token', 'retry token'])('with a %s', (token) => {
  it('[F13] a move after two uncertain adds does not lose the add of another device', () => {
    const cluster = testCluster();
    const tv = new Device(cluster, token);
    const [first, second] = [tv.timesOut(addOf()), tv.timesOut(addOf({ value: 'again' }))];
    arrives(cluster, first);
    cluster.add('ann', 'x', { via: 'c1' });
    tv.writes(TO_FRONT);
    arrives(cluster, second);
    expectEverywhere(cluster, ['x']);
  });

  it('[F13] a move after an uncertain move and an uncertain add keeps the film, at the position of the last move', () => {
    const cluster = testCluster();
    for (const film of ['y', 'x']) cluster.add('ann', film, { via: 'a1' });
    const tv = new Device(cluster, token);
    const late = [tv.timesOut({ kind: 'move', placement: 'last' }), tv.timesOut(addOf({ placement: 'last' }))];
    tv.writes(TO_FRONT);
    for (const delta of late) arrives(cluster, delta);
    expectEverywhere(cluster, ['x', 'y']);
  });

  it('[F14] a remove overrides a whole chain of uncertain adds', () => {
    const cluster = testCluster();
    const tv = new Device(cluster, token);
    const chain = ['one', 'two', 'three'].map((value) => tv.timesOut(addOf({ value })));
    tv.writes(REMOVE);
    arrives(cluster, chain[0]!);
    expectEverywhere(cluster, []);
    cluster.add('ann', 'x', { via: 'c1' });
    for (const delta of chain.slice(1)) arrives(cluster, delta);
    expectEverywhere(cluster, ['x']);
  });

  it('[F14] a remove that overrides an uncertain add also names what that add replaced', () => {
    const cluster = testCluster();
    const [phone, tv] = [new Device(cluster, token), new Device(cluster, token)];
    const phones = phone.timesOut(addOf());
    // When a1 prepares the TV's write, only a1 holds the phone's add, and that add is not on disk yet.
    cluster.network.onDelivery = ({ kind }) => kind !== 'apply';
    cluster.disk('a1').stall();
    cluster.commit('ann', phones, { via: 'a1', level: 'ONE' });
    const tvs = tv.timesOut(addOf({ value: 'again' }));
    expect(decodeDelta(tvs).supersedes).toEqual([decodeDelta(phones).dot]);
    cluster.powerLoss('a1');
    cluster.network.onDelivery = null;
    tv.writes(REMOVE, 'b1');
    arrives(cluster, phones);
    cluster.add('ann', 'x', { via: 'c1' });
    arrives(cluster, tvs);
    cluster.start('a1');
    cluster.advance(30_000);
    expectEverywhere(cluster, ['x']);
  });

  it('[F14] a write names no dot that a quorum has already dropped, so a long chain does not grow', () => {
    const cluster = testCluster();
    const tv = new Device(cluster, token);
    for (let round = 0; round < 50; round++) arrives(cluster, tv.timesOut(addOf({ value: String(round) })), 'a1');
    expect(decodeDelta(tv.timesOut(REMOVE)).supersedes).toHaveLength(1);
    expect(decodeSeen(tv.seen!).pending.length).toBeLessThanOrEqual(2);
  });
});

it('[G2] a move does not cancel an uncertain add that rewrites an acknowledged one', () => {
  const cluster = testRegions().region('region-1');
  const tv = new Device(cluster, 'session token');
  tv.writes(addOf());
  const late = tv.timesOut(addOf());
  tv.writes(TO_FRONT);
  arrives(cluster, late);
  expect(cluster.list('ann')).toEqual(['x']);
});

it('[F14] a move leaves an uncertain add in the session token, for a later remove to override', () => {
  const cluster = testCluster();
  const tv = new Device(cluster, 'session token');
  const late = tv.timesOut(addOf());
  cluster.add('ann', 'x', { via: 'c1' });
  tv.writes(TO_FRONT);
  tv.writes(REMOVE);
  arrives(cluster, late);
  expectEverywhere(cluster, []);
});

it('[F7] a remove names what a version superseded if that version reached its coordinator after the quorum read began', () => {
  const cluster = testCluster();
  const tv = new Device(cluster, 'retry token');
  const [first, second] = [tv.timesOut(addOf()), tv.timesOut(addOf({ value: 'again' }))];
  cluster.network.hold = ({ from }) => from === 'a1';
  const remove = cluster.prepare('ann', 'x', REMOVE, { via: 'a1' });
  cluster.commit('ann', second, { via: 'a1', level: 'ONE' });
  cluster.advance(20);
  expect(cluster.locally('a1', 'ann')).toEqual(['x']);
  cluster.network.onDelivery = ({ kind }) => kind !== 'apply';
  cluster.network.release();
  const { delta } = resultOf(cluster, remove);
  cluster.crash('a1');
  cluster.advance(20);
  cluster.network.onDelivery = null;
  arrives(cluster, delta!);
  arrives(cluster, first);
  cluster.add('ann', 'x', { via: 'c1' });
  cluster.start('a1');
  cluster.advance(30_000);
  expectEverywhere(cluster, ['x']);
});
