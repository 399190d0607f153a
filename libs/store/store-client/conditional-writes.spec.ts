/** Conditional writes over production nodes, with the faults that each rule of node/conditions/README.md is about. */
import { catchError, concatMap, defer, forkJoin, map, type Observable, of, range, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { type Item, nodeId, type Operation, STORED_TABLES, type TriptychError, WRITE_BUDGET } from '@app/contracts';
import { objectIn, setOf, upsertOf } from '@app/list-store/testing';
import { decodeDelta, decodeProposal, FORMAT_9_FEATURE } from '@app/store';
import { TestCluster, type TestClusterOptions, testRegions } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';
import { ClusterTransport } from './testing/cluster-transport.js';

const ROW = { table: 'ratings', row: 'ann' };
const ITEM = 'rice';
const countIn = (item: Item | null | undefined): number => (objectIn(item ?? null) as { count: number } | null)?.count ?? 0;

const scene = (options: TestClusterOptions = {}) => sceneOf(new TestCluster({ seed: 7, hasLatestFormat: true, ...options }));

function sceneOf(cluster: TestCluster) {
  const transport = new ClusterTransport(cluster);
  const stores = ['a', 'b', 'c'].map((zone) => clientOf(cluster, `zone-${zone}`, transport).store);
  for (const store of stores) store.start();
  const read = (via = 0): Observable<number> =>
    defer(() => stores[via]!.get({ ...ROW, items: [ITEM], level: 'QUORUM' }, cluster.context(2_000))).pipe(
      map(({ items }) => countIn(items[0])),
    );
  const setIf = (before: number, count: number, via = 0): Observable<string> =>
    defer(() =>
      stores[via]!.write(
        { ...ROW, item: ITEM, operation: setOf({ count }), condition: (now) => countIn(now) === before },
        cluster.context(2_000),
      ),
    ).pipe(
      map(() => 'ok'),
      catchError((error: TriptychError) => of(error.applied === 'unknown' ? 'unknown' : error.code)),
    );
  /** Devices in every zone try to add 1, `times` times each. */
  const contend = (times: number, devices = 12): Observable<string[]> =>
    forkJoin(
      Array.from({ length: devices }, (_, device) =>
        range(times).pipe(
          concatMap(() => read(device % 3).pipe(concatMap((count) => setIf(count, count + 1, device % 3)))),
          toArray(),
        ),
      ),
    ).pipe(map((all) => all.flat()));
  const votesAt = (name: string): number => {
    let count = 0;
    const everything = { start: Uint8Array.of(0), end: Uint8Array.of(0xff, 0xff, 0xff) };
    cluster.engine(name).scan(everything, (key) => void (count += Number(Buffer.from(key).includes('\0decree\0'))));
    return count;
  };
  /** Returns the kinds of the requests between nodes that a task causes. */
  const requestsOf = (task: Observable<unknown>): string[] => {
    const kinds: string[] = [];
    cluster.network.onDelivery = ({ kind, isReply }) => {
      if (!isReply) kinds.push(kind);
    };
    cluster.run(task);
    cluster.advance(20);
    return kinds.filter((kind) => kind === 'decree' || kind === 'apply');
  };
  /** Leaves a write accepted by a1 and b1, but in no row. Neither can finish it while the filter is set. */
  const strand = (): void => {
    const prepared = cluster.run(
      cluster
        .node('a1')
        .prepare({ ...ROW, item: ITEM, operation: setOf({ count: 1 }), level: 'QUORUM', condition: {} }, cluster.context()),
    );
    let left = 2;
    cluster.network.onDelivery = ({ kind, from, to }) =>
      kind === 'decree' ? to === 'b1' && from === 'a1' && left-- > 0 : kind !== 'voted' || left > 0;
    cluster.begin(
      cluster.node('a1').commit({ ...ROW, delta: prepared.delta!, level: 'QUORUM', decree: 'take' }, cluster.context(100)),
    );
    cluster.advance(100);
    expect(cluster.nodes.map(votesAt)).toEqual([1, 1, 0]);
  };
  return { cluster, transport, stores, read, setIf, contend, votesAt, requestsOf, strand };
}

const acknowledged = (outcomes: readonly string[]): number => outcomes.filter((outcome) => outcome === 'ok').length;

describe('contending increments', () => {
  it.each([[[]], [['b1']]])('[F50] are each counted once, with %j down', (down) => {
    const { cluster, transport, contend, read } = scene();
    for (const name of down) transport.crash(name);
    const outcomes = cluster.run(contend(8));
    expect(new Set(outcomes)).toEqual(new Set(['ok', 'PRECONDITION_FAILED']));
    expect(cluster.run(read())).toBe(acknowledged(outcomes));
  });

  it('do not begin too late to finish, when more of them wait than a deadline has room for', () => {
    const { cluster, contend } = scene();
    const names = ['a1', 'b1', 'c1'];
    for (const from of names)
      for (const to of names)
        if (from !== to) cluster.network.degrade(from, to, { latencyMs: [20, 40], loss: 0, duplication: 0 });
    const outcomes = cluster.run(contend(4, 90));
    expect(outcomes).toContain('STORE_LINEARIZE_TIMEOUT');
    const cutShort = outcomes.filter((outcome) => outcome === 'unknown' || outcome === 'STORE_READ_TIMEOUT');
    expect(cutShort.length / outcomes.length).toBeLessThan(0.05);
  });

  it('[F53] are each counted once while a node is replaced', () => {
    const { cluster, contend, read } = scene();
    const outcomes: string[] = [];
    const member = cluster.memberOf(cluster.newNode('a'));
    cluster.beginChange({ kind: 'replace', node: nodeId('a1'), member });
    while (cluster.membership.epoch < 3) outcomes.push(...cluster.run(contend(1)));
    outcomes.push(...cluster.run(contend(1)));
    expect(outcomes).not.toContain('unknown');
    expect(cluster.run(read())).toBe(acknowledged(outcomes));
  });

  it('[F52] [F55] leave no votes behind, and few gaps in the context', () => {
    const { cluster, contend, votesAt } = scene();
    cluster.run(contend(20));
    cluster.advance(1_000);
    expect(cluster.nodes.map(votesAt)).toEqual([0, 0, 0]);
    expect([...cluster.node('a1').rows.header(ROW).context.intervals()].length).toBeLessThan(10);
  });
});

it('a conditional write costs two more rounds, and an unconditional one none', () => {
  const { cluster, stores, setIf, requestsOf } = scene();
  const plain$ = defer(() => stores[0]!.write({ ...ROW, item: ITEM, operation: setOf({ count: 1 }) }, cluster.context()));
  expect(requestsOf(plain$)).toEqual(['apply', 'apply']);
  expect(requestsOf(setIf(1, 2)).toSorted()).toEqual(['apply', 'apply', 'decree', 'decree', 'decree', 'decree']);
  expect(requestsOf(setIf(1, 3))).toEqual([]);
});

describe('a write that fails its condition leaves the last place of a list free', () => {
  const CART = { table: 'cart', row: 'ann' };
  function start() {
    const tables = [...STORED_TABLES, { name: 'cart', siblings: 'latest', maxItemsPerRow: 2, updatable: true } as const];
    const { cluster, stores } = scene({ settings: { tables } });
    const write = (item: string, operation: Operation, condition?: (now: Item | null) => boolean, via = 0): Observable<string> =>
      defer(() => stores[via]!.write({ ...CART, item, operation, ...(condition && { condition }) }, cluster.context())).pipe(
        map(() => 'ok'),
        catchError(({ code }: TriptychError) => of(code)),
      );
    // The first upsert activates its data format.
    cluster.run(write('tea', upsertOf({ count: 1 }, {})));
    cluster.advance(3_000);
    cluster.run(write('tea', { kind: 'remove' }));
    return { cluster, write };
  }

  it.each([setOf({ count: 1 }), upsertOf({ count: 1 }, {})])('if it expects its item ($kind)', (operation) => {
    const { cluster, write } = start();
    const writes = [write('a', operation), write('b', operation, (now) => now !== null), write('c', operation)];
    expect(writes.map((one) => cluster.run(one))).toEqual(['ok', 'PRECONDITION_FAILED', 'ok']);
  });

  it('if another write has created its item first', () => {
    const { cluster, write } = start();
    const outcomes = cluster.run(forkJoin([0, 1, 2].map((via) => write('a', setOf({}), (now) => now === null, via))));
    const via = outcomes.indexOf('PRECONDITION_FAILED');
    expect(cluster.run(write('b', setOf({}), undefined, via))).toBe('ok');
  });
});

describe.each(['reserve', 'spent'] as const)('with all disks at the level %s', (level) => {
  it('a conditional set is rejected before any vote, but a removal and a chosen set take effect', () => {
    const { cluster, stores, setIf, read, votesAt, strand } = scene();
    strand();
    for (const name of cluster.nodes) cluster.node(name).room.setLevel(level);
    cluster.network.onDelivery = null;
    cluster.advance(2_000);
    const votes = cluster.nodes.map(votesAt);
    expect([cluster.run(read()), cluster.run(setIf(1, 2)), cluster.nodes.map(votesAt)]).toEqual([1, 'STORE_FULL', votes]);
    const removal = { ...ROW, item: ITEM, operation: { kind: 'remove' }, condition: (now: Item | null) => now !== null } as const;
    cluster.run(stores[0]!.write(removal, cluster.context()));
    expect(cluster.run(read())).toBe(0);
  });
});

it('[F52] a replica whose row is damaged does not vote', () => {
  const { cluster } = scene();
  const row = { table: 'favorites', row: 'ann', level: 'QUORUM' } as const;
  cluster.add('ann', 'x', { level: 'ALL' });
  const { delta } = cluster.run(
    cluster.node('a1').prepare({ ...row, item: 'y', operation: setOf({}), condition: {} }, cluster.context()),
  );
  const kinds = new Set<string>();
  cluster.network.onDelivery = ({ kind }) => (kinds.add(kind), kind === 'decree' || kind === 'voted');
  cluster.crash('c1');
  cluster.rot('b1', 'ann', 'x');
  expect(() => cluster.get('ann', 'x', { via: 'b1', level: 'ONE' })).toThrow('damaged');
  expect(() => cluster.run(cluster.node('a1').commit({ ...row, delta: delta!, decree: 'take' }, cluster.context()))).toThrow(
    'too few replicas have voted',
  );
  expect([kinds.has('voted'), kinds.has('apply')]).toEqual([true, false]);
});

it.each([
  ['has won', 'take', undefined],
  ['has lost', 'close', true],
] as const)('a retry in another region has an unknown outcome until it learns that its write %s', (_, first, isLost) => {
  const world = testRegions({ seed: 7, regions: 2, roundTripMs: 4, cluster: { hasLatestFormat: true } });
  const [home, away] = [world.region('region-1'), world.region('region-2')];
  home.advance(2_000);
  const request = { ...ROW, item: ITEM, operation: setOf({ count: 1 }), level: 'QUORUM', condition: {} } as const;
  const { delta } = home.run(home.node(home.nodes[0]!).prepare(request, home.context()));
  const commit = (cluster: TestCluster, decree: 'take' | 'close') =>
    cluster.run(cluster.node(cluster.nodes[0]!).commit({ ...ROW, delta: delta!, level: 'QUORUM', decree }, cluster.context()));
  expect(() => commit(away, 'close')).toThrow(expect.objectContaining({ code: 'STORE_WRITE_UNCERTAIN' }));
  commit(home, first);
  home.advance(2_000);
  expect([commit(away, 'close').isLost, away.run(sceneOf(away).read())]).toEqual([isLost, isLost ? 0 : 1]);
});

it('each region decides its own writes, on the state that it has from the other', () => {
  const world = testRegions({ seed: 7, regions: 2, roundTripMs: 4, cluster: { hasLatestFormat: true } });
  const regions = ['region-1', 'region-2'].map((name) => sceneOf(world.region(name)));
  for (let count = 0; count < 4; count++) {
    const { cluster, setIf } = regions[count % 2]!;
    expect([cluster.run(setIf(count, count + 1)), cluster.run(setIf(count, 9))]).toEqual(['ok', 'PRECONDITION_FAILED']);
    cluster.advance(500);
  }
});

it('a replica that another region has told of a decree, but not of its delta, does not report the winner as lost', () => {
  const world = testRegions({ seed: 7, regions: 2, roundTripMs: 4, cluster: { hasLatestFormat: true } });
  const cluster = world.region('region-1');
  const [first, , lagging] = cluster.nodes.map((name) => cluster.node(name));
  const prepare = (item: string, condition?: object): Uint8Array =>
    cluster.run(first!.prepare({ ...ROW, item, operation: setOf({ count: 1 }), level: 'QUORUM', condition }, cluster.context()))
      .delta!;
  cluster.advance(2_000);
  const [delta, other] = [prepare(ITEM, {}), decodeDelta(prepare('tea'))];
  cluster.network.onDelivery = ({ to }) => to !== cluster.nodes[2];
  cluster.run(first!.commit({ ...ROW, delta, level: 'QUORUM', decree: 'take' }, cluster.context()));
  lagging!.rows.apply(ROW, { ...other, supersedes: [decodeProposal(delta).decree] }, () => {});
  cluster.advance(20);
  cluster.network.onDelivery = null;
  const { isLost } = cluster.run(lagging!.commit({ ...ROW, delta, level: 'QUORUM', decree: 'close' }, cluster.context()));
  expect(isLost).toBeUndefined();
});

describe('a write that is chosen, but in no row,', () => {
  it('does not hold up an unconditional write', () => {
    const { cluster, stores, strand } = scene();
    strand();
    const plain$ = stores[0]!.write({ ...ROW, item: ITEM, operation: setOf({ count: 9 }) }, cluster.context(20));
    expect(countIn(cluster.run(plain$).item)).toBe(9);
  });

  it('[F50] precedes the next conditional write', () => {
    const { cluster, transport, setIf, read, strand } = scene();
    strand();
    cluster.network.onDelivery = null;
    transport.crash('a1');
    expect([cluster.run(setIf(0, 5, 2)), cluster.run(read(2))]).toEqual(['PRECONDITION_FAILED', 1]);
  });

  it('[F54] is finished by an acceptor, without any further request', () => {
    const { cluster, strand } = scene();
    strand();
    cluster.network.onDelivery = null;
    cluster.crash('a1');
    cluster.advance(WRITE_BUDGET.relayAfterMs);
    expect(['b1', 'c1'].map((name) => cluster.node(name).rows.page(ROW, 9).items.map(countIn))).toEqual([[1], [1]]);
  });

  it('survives a power loss of every node', () => {
    const { cluster, read, strand } = scene();
    strand();
    for (const name of cluster.nodes) cluster.powerLoss(name);
    cluster.network.onDelivery = null;
    for (const name of cluster.nodes) cluster.start(name);
    cluster.advance(2_000);
    expect(cluster.run(read())).toBe(1);
  });

  it.each([
    [
      'rebuilds a lost disk',
      (cluster: TestCluster): void => {
        cluster.loseDisk('a1');
        cluster.start('a1');
        cluster.advance(30_000);
      },
    ],
    ['replaces another', (cluster: TestCluster): void => void cluster.replaceNode('a1')],
  ])('[F53] reaches a node that %s', (_, exchange) => {
    const { cluster, read, strand } = scene();
    strand();
    exchange(cluster);
    cluster.crash('b1');
    cluster.network.onDelivery = null;
    cluster.advance(5_000);
    expect(cluster.run(read(2))).toBe(1);
  });
});

describe('an upgraded cluster', () => {
  const finish = (cluster: TestCluster): unknown => {
    let answer: unknown;
    cluster.node('a1').members.finishUpgrade('ann', 5_000, (given) => (answer = given));
    cluster.clock.runUntil(() => answer !== undefined, 10_000);
    cluster.advance(1_000);
    return answer;
  };

  it('checks conditions without decrees until its operator finishes the upgrade, for which every node must be up', () => {
    const { cluster, setIf, requestsOf } = scene({ hasLatestFormat: false });
    expect(requestsOf(setIf(0, 1))).toEqual(['apply', 'apply']);
    expect(cluster.run(setIf(0, 2))).toBe('PRECONDITION_FAILED');
    cluster.crash('c1');
    expect(finish(cluster)).toMatchObject({ ok: false, reason: expect.stringContaining('waiting for c1') });
    expect(cluster.membership.features).toBeUndefined();
    cluster.start('c1');
    cluster.advance(2_000);
    expect([finish(cluster), finish(cluster)]).toMatchObject(
      Array(2).fill({ membership: { epoch: 2, features: [FORMAT_9_FEATURE] } }),
    );
    expect(requestsOf(setIf(1, 2))).toContain('decree');
  });

  it('keeps its format when a member starts for the first time, whereas a new cluster has the latest', () => {
    const formatsAfterFirstStart = (hasLatestFormat: boolean): Set<number> => {
      const cluster = new TestCluster({ seed: 7, nodesPerZone: 2, hasLatestFormat });
      for (const name of cluster.nodes) cluster.loseDisk(name);
      cluster.advance(1_000);
      for (const name of cluster.nodes.slice(1)) cluster.start(name);
      cluster.advance(5_000);
      cluster.toldOtherwise.set(nodeId('a1'), { ...cluster.founding, features: [FORMAT_9_FEATURE] });
      cluster.start('a1');
      cluster.advance(10_000);
      const formatOf = (name: string): number => {
        const { bytes, length } = cluster.disk(name).read('identity.json');
        return JSON.parse(Buffer.from(bytes).toString('utf8', 0, length)).format;
      };
      return new Set(cluster.nodes.map(formatOf));
    };
    expect([false, true].map(formatsAfterFirstStart)).toEqual([new Set([3]), new Set([9])]);
  });

  it('keeps its format when a node that has lost its disk takes it for a new one', () => {
    const { cluster } = scene({ hasLatestFormat: false });
    cluster.toldOtherwise.set(nodeId('a1'), { ...cluster.founding, features: [FORMAT_9_FEATURE] });
    cluster.loseDisk('a1');
    cluster.start('a1');
    cluster.advance(30_000);
    expect(cluster.nodes.map((name) => cluster.node(name).members.status().features.active)).toEqual([[], [], []]);
  });
});
