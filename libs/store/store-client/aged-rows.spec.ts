/** The guarantees of tokens that are too small for their row's context. test/costs/aged-sessions.spec.ts shows their availability. */
import { describe, expect, it } from 'vitest';
import { type Operation, PATTERNS, type RowKey } from '@app/contracts';
import { openRetryToken, type RowEvent, sealRetryToken, type UncertainWrite } from '@app/list-store';
import { abridged, CausalContext, decodeSeen, encodeSeen, Fingerprint, NOTHING_SEEN, seenStillAhead } from '@app/store';
import {
  addOf,
  ageRows,
  codeOf,
  favorites,
  testCluster,
  type TestCluster,
  testRegions,
  writesOfStarts,
} from '@app/store/testing';
import { causalSessionMemory } from './causal-session-memory.js';
import { clientOf, ClusterTransport, TokenDevice } from './testing/index.js';

const ROW = favorites('ann');
const REMOVE: Operation = { kind: 'remove' };

function aged(cluster = testCluster(), key: RowKey = ROW, starts = 450) {
  ageRows(cluster, [key], starts);
  const transport = new ClusterTransport(cluster);
  const [a, b, c] = cluster.nodes.map((node) => ({ cluster, ...clientOf(cluster, cluster.memberOf(node).zone, transport) }));
  return { cluster, transport, a: a!, b: b!, c: c!, device: new TokenDevice() };
}

/** Lets only the given nodes receive writes and repairs in the background. */
function replicateOnlyTo(cluster: TestCluster, ...nodes: string[]): void {
  cluster.network.hold = ({ kind, to, isReply }) => !isReply && !nodes.includes(to) && (kind === 'apply' || kind === 'hints');
}

/** Keeps clients from hedging to another coordinator than a1 during `request`. */
function onlyThroughA1<T>(transport: ClusterTransport, request: () => T): T {
  for (const node of ['b1', 'c1']) transport.stop(node);
  const result = request();
  for (const node of ['b1', 'c1']) transport.goOn(node);
  return result;
}

/** The device has read `x`, which only a1 has. */
function afterLoneRead() {
  const scene = aged();
  const { cluster, transport, a, device } = scene;
  cluster.isolate('a1');
  cluster.add('ann', 'x', { via: 'a1', level: 'ONE' });
  expect(onlyThroughA1(transport, () => device.list(a, ROW, 'ONE'))).toEqual(['x']);
  return scene;
}

describe('[F19] a session on an old list', () => {
  it('is served by one replica, even after its own writes and with two zones down', () => {
    const { transport, a, device } = aged();
    device.list(a, ROW, 'SESSION');
    device.write(a, ROW, 'x', addOf());
    device.write(a, ROW, 'y', addOf());
    device.write(a, ROW, 'x', REMOVE);
    expect([device.list(a, ROW, 'SESSION'), device.achieved.replicas]).toEqual([['y'], ['a1']]);
    for (const node of ['b1', 'c1']) transport.crash(node);
    expect(device.list(a, ROW, 'ONE')).toEqual(['y']);
  });

  it('is confirmed by a quorum only once for each state', () => {
    const { a } = aged();
    const replicas = [new TokenDevice(), new TokenDevice()].map((device) => {
      device.list(a, ROW, 'ONE');
      expect(decodeSeen(device.token.seenOf(ROW)!).forgotten).toBe('on-quorum');
      return device.achieved.replicas?.length;
    });
    expect(replicas).toEqual([2, 1]);
  });

  it('waits at most 140 ms for a quorum that does not respond', () => {
    const { cluster, transport, a, device } = aged();
    cluster.isolate('a1');
    const startMs = cluster.clock.monotonicMs();
    onlyThroughA1(transport, () => device.list(a, ROW, 'ONE'));
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(145);
  });

  it.each<[string, (cluster: TestCluster) => void]>([
    ['the nearest zone had just gone silent', ({ network }) => network.stop('b1')],
    [
      'the other zones were slow',
      ({ network }) => {
        for (const to of ['b1', 'c1']) network.degrade('a1', to, { latencyMs: [80, 80], loss: 0, duplication: 0 });
      },
    ],
  ])("survives a zone's loss with a token that was issued when %s", (_, disturb) => {
    // The loss of a zone uses up the budget for hedges.
    const { cluster, transport, a, b, device } = aged(testCluster({ settings: { hedgeBudget: { perRequest: 0, burst: 0 } } }));
    disturb(cluster);
    onlyThroughA1(transport, () => device.list(a, ROW, 'ONE'));
    cluster.network.heal();
    cluster.network.goOn('b1');
    cluster.add('ann', 'x', { level: 'ALL' });
    for (const node of cluster.nodes) {
      cluster.restart(node);
      cluster.advance(1_000);
    }
    transport.crash('a1');
    expect([device.list(b, ROW, 'QUORUM'), device.achieved.tokenAhead]).toEqual([['x'], false]);
  });

  it('never goes back on a replica that has as many operations, but other ones', () => {
    const { cluster, a, c, device } = aged();
    replicateOnlyTo(cluster, 'a1', 'b1');
    cluster.add('ann', 'x', { via: 'a1' });
    device.list(a, ROW, 'QUORUM');
    cluster.add('ann', 'y', { via: 'c1', level: 'ONE' });
    expect(device.list(c, ROW, 'ONE')).toContain('x');
  });

  it('reads its own write on a replica that has only the state before it', () => {
    const { cluster, a, c, device } = aged();
    device.list(a, ROW, 'QUORUM');
    replicateOnlyTo(cluster, 'a1', 'b1');
    device.write(a, ROW, 'x', addOf());
    expect(device.list(c, ROW, 'SESSION')).toEqual(['x']);
  });

  it('ignores a fingerprint whose context a gateway of 0.4.0 has discarded', () => {
    const { cluster, a, c, device } = aged();
    device.list(a, ROW, 'QUORUM');
    replicateOnlyTo(cluster, 'a1', 'b1');
    device.write(a, ROW, 'x', addOf());
    const seen = decodeSeen(device.token.seenOf(ROW)!);
    device.token = device.token.after(ROW, encodeSeen({ ...seen, context: CausalContext.EMPTY }));
    expect(device.list(c, ROW, 'SESSION')).toEqual(['x']);
  });

  it('fails rather than miss a state that only an unreachable replica has', () => {
    const { cluster, transport, b, device } = afterLoneRead();
    transport.crash('a1');
    for (const item of ['y', 'z']) cluster.add('ann', item, { via: 'b1' });
    expect(codeOf(() => device.list(b, ROW, 'QUORUM'))).toBe('STORE_SESSION_AHEAD');
  });

  it('is told if the disk with that state is lost', () => {
    const { cluster, b, device } = afterLoneRead();
    cluster.loseDisk('a1');
    cluster.heal();
    if (!cluster.isUp('a1')) cluster.start('a1');
    cluster.advance(30_000);
    for (const item of ['y', 'z']) cluster.add('ann', item, { via: 'b1' });
    expect([device.list(b, ROW, 'QUORUM'), device.achieved.tokenAhead]).toEqual([['y', 'z'], true]);
  });

  it('is told if the cluster has gone back to an earlier state', () => {
    const { a, device } = aged();
    device.write(a, ROW, 'x', addOf());
    device.list(a, ROW, 'QUORUM');
    expect([device.list(aged().a, ROW, 'QUORUM'), device.achieved.tokenAhead]).toEqual([[], true]);
  });

  it('is still told so after a write that has failed', () => {
    const { a: before, device } = aged();
    for (const item of ['x', 'y']) device.write(before, ROW, item, addOf());
    device.list(before, ROW, 'QUORUM');
    const { cluster, transport, a } = aged();
    cluster.add('ann', 'z');
    transport.lose = (pattern) => (pattern === PATTERNS.commit ? false : null);
    const request = { ...ROW, item: 'z', operation: REMOVE, seen: device.token.seenOf(ROW) };
    const call = cluster.begin(a.store.write(request, cluster.context()));
    cluster.advance(2_000);
    device.token = device.token.after(ROW, (call.error as UncertainWrite).seen!);
    expect([device.list(a, ROW, 'QUORUM'), device.achieved.tokenAhead]).toEqual([['z'], true]);
  });

  it('[G3] does not let the fingerprint of a failed batch stand for what it saw in another region', () => {
    const seenIn = (region: number, starts: number) => ({
      ...NOTHING_SEEN,
      context: CausalContext.of(writesOfStarts(starts).map(({ dot }) => dot)),
      region,
    });
    for (const before of [seenIn(1, 21), abridged(seenIn(1, 21))]) {
      const kept = seenStillAhead(before, abridged(seenIn(2, 20)));
      expect([Fingerprint.of(kept), kept.forgotten]).toEqual([null, 'on-quorum']);
    }
  });

  it('[G3] is fetched from its region, and is not reported as ahead where it has arrived', () => {
    const world = testRegions({ regions: ['a', 'b'] });
    world.wan.hold = ({ kind, isReply }) => !isReply && !['ping', 'ring', 'fetch'].includes(kind);
    const [{ a: home, device }, { a: away }] = [aged(world.region('a')), aged(world.region('b'))];
    new TokenDevice().write(home, ROW, 'x', addOf());
    device.list(home, ROW, 'ONE');
    const { token } = device;
    expect([device.list(away, ROW, 'ONE'), device.achieved.tokenAhead]).toEqual([['x'], false]);
    world.cut('a', 'b');
    new TokenDevice().write(away, ROW, 'y', addOf());
    device.token = token;
    expect([device.list(away, ROW, 'ONE').sort(), device.achieved.tokenAhead]).toEqual([['x', 'y'], false]);
  });
});

describe('[F19] a stream that resumes from an abridged event id', () => {
  function listening() {
    const scene = aged();
    const { cluster } = scene;
    const eventsAt = ({ store }: typeof scene.a, seen?: Uint8Array): RowEvent[] => {
      const events: RowEvent[] = [];
      const watch = store
        .watch({ ...ROW, ...(seen && { seen }) }, cluster.context(Infinity))
        .subscribe((one) => events.push(one));
      cluster.advance(300);
      watch.unsubscribe();
      return events;
    };
    const idNow = (): Uint8Array => causalSessionMemory.abridgeEvent!(eventsAt(scene.a)[0]!.seen);
    cluster.add('ann', 'x');
    return { ...scene, eventsAt, idNow };
  }
  const summary = (event: RowEvent): string =>
    event.kind === 'full'
      ? `list ${event.items.map(({ item }) => item).join()}`
      : event.changes.map(({ kind, item }) => `${kind} ${item}`).join();

  it('gets nothing if the list is unchanged, even on a replica that has restarted, with a zone down', () => {
    const { cluster, transport, b, eventsAt, idNow } = listening();
    const id = idNow();
    expect(id.length).toBeLessThan(64);
    cluster.restart('b1');
    cluster.advance(1_000);
    transport.crash('a1');
    expect(eventsAt(b, id).map(summary)).toEqual(['']);
  });

  it('gets the changes, or the whole list if the replica has forgotten them', () => {
    const { cluster, b, eventsAt, idNow } = listening();
    const id = idNow();
    cluster.add('ann', 'y');
    cluster.remove('ann', 'x');
    expect(eventsAt(b, id).map(summary)).toEqual(['added y,removed x']);
    cluster.restart('b1');
    cluster.advance(1_000);
    expect(eventsAt(b, id).map(summary)).toEqual(['list y']);
  });

  it('does not go back on a replica that is behind', () => {
    const { cluster, c, eventsAt, idNow } = listening();
    cluster.advance(100);
    replicateOnlyTo(cluster, 'a1', 'b1');
    cluster.remove('ann', 'x', { via: 'a1' });
    expect(eventsAt(c, idNow()).map(summary)).toEqual(['']);
  });
});

describe('[F29] the retry token of a list whose context exceeds it', () => {
  const key = { table: 'bookmarks', row: 'ann' };
  const secrets = [{ id: 'k', key: Buffer.alloc(16) }];

  function withLostAdd() {
    const { cluster, transport, a, device } = aged(testCluster(), key, 1_200);
    const lose = (operation: Operation, isDelivered = false): UncertainWrite => {
      transport.lose = (pattern) => (pattern === PATTERNS.commit ? isDelivered : null);
      const call = cluster.begin(a.store.write({ ...key, item: 'x', operation }, cluster.context()));
      cluster.advance(2_000);
      transport.lose = () => null;
      return call.error as UncertainWrite;
    };
    device.write(a, key, 'x', addOf());
    const token = sealRetryToken(lose(addOf({ value: 'new' })).pending, 'ann', secrets)!;
    const pending = openRetryToken(token, 'ann', secrets);
    const retry = ({ cluster: at, store } = a) =>
      at.run(store.write({ ...key, item: 'x', operation: pending.operation, pending }, at.context()));
    return { a, transport, device, retry };
  }

  it('does not bring back a removed item', () => {
    const { a, device, retry } = withLostAdd();
    device.write(a, key, 'x', REMOVE);
    expect(retry).toThrow('x was removed');
  });

  it('resumes its write with a zone down, and starts over after a restore', () => {
    const { a, transport, device, retry } = withLostAdd();
    device.write(a, key, 'y', addOf());
    transport.crash('a1');
    retry();
    expect(a.store.stats().begunAnew).toBe(0);
    const restored = aged(testCluster({ seed: 2 }), key, 20).a;
    retry(restored);
    expect(restored.store.stats().begunAnew).toBe(1);
  });
});
