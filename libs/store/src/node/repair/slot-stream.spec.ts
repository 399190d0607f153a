/** Tests how rows reach a node that syncs slots. slot-sync.spec.ts tests when the node votes. */
import { createHash } from 'node:crypto';
import { map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { LONGEST_WRITE_MS } from '@app/contracts';
import { leafOf } from '../../core/merkle/merkle-tree.js';
import { slotOf } from '../../core/ring/token-allocator.js';
import { tokenOf } from '../../core/ring/token.js';
import { tokenIndexKey } from '../../core/row/token-index.js';
import type { PeerReply } from '../../ports/transport.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import type { TestClusterOptions } from '../../testing/test-machines.js';
import { keysOf } from '../rows/row-records.js';
import type { SlotSyncStats } from './slot-sync.js';

/** Users whose rows are all in the first batch of slots, and fill several pages. */
const USERS = Array.from({ length: 700 }, (_, i) => `user-${i}`).filter((user) => slotOf(tokenOf('favorites', user)) < 256);
const ANN = USERS[0]!;
const SOURCES = ['b1', 'c1'];
/** Ensures that only the slot sync repairs rows. */
const NO_REPAIR = {
  hints: { maxBytes: 0, maxBytesPerTarget: 0, maxInFlight: 1, bytesPerSecond: 1 },
  antiEntropy: { roundEveryMs: 1e9, lookEveryMs: 1e9, bytesPerSecond: 1 },
};

function filled({ settings, ...options }: TestClusterOptions = {}, users = USERS): TestCluster {
  // sorted-copy.spec.ts tests the copy that would otherwise precede the stream.
  const slotSync = { pageBytes: 400, copyFromLeaves: Infinity, ...settings?.slotSync };
  const cluster = testCluster({ ...options, settings: { ...NO_REPAIR, ...settings, slotSync } });
  for (const user of users) cluster.add(user, 'x');
  cluster.advance(3_000);
  return cluster;
}

const syncOf = (cluster: TestCluster, node = 'a1'): SlotSyncStats => cluster.node(node).stats().slotSync;

function wipe(cluster: TestCluster): void {
  cluster.loseDisk('a1');
  cluster.start('a1');
  cluster.clock.runUntil(() => syncOf(cluster).waitingSlots > 0, 5_000);
}

function expectRebuilt(cluster: TestCluster, like = 'b1', users = USERS): void {
  cluster.clock.runUntil(() => cluster.node('a1').waitingSlots === 0, 120_000);
  expect(syncOf(cluster).waitingSlots).toBe(0);
  expect(users.filter((user) => cluster.digestAt('a1', user) !== cluster.digestAt(like, user))).toEqual([]);
}

/** Changes the replies of all running nodes until they restart. */
function editReplies(cluster: TestCluster, edit: (reply: PeerReply) => PeerReply): void {
  for (const name of cluster.nodes.filter((node) => cluster.isUp(node))) {
    const node = cluster.node(name);
    const answer = node.peer.bind(node);
    node.peer = (...request) => answer(...request).pipe(map(edit));
  }
}

describe('[W14] an empty node', () => {
  it('receives each row once, as stored records, during the wait, and votes as soon as the wait ends', () => {
    const cluster = filled();
    wipe(cluster);
    cluster.advance(LONGEST_WRITE_MS - 500);
    const { asked } = cluster.node('a1').stats();
    expect(syncOf(cluster)).toMatchObject({ waitingSlots: 4096, rowsStreamed: USERS.length, rowsCompared: 0 });
    expect(asked.stream).toBeGreaterThan(5);
    cluster.advance(1_000);
    expect(syncOf(cluster)).toMatchObject({ waitingSlots: 0, rowsPulled: USERS.length, failures: 0 });
    expect(cluster.node('a1').stats().asked).toMatchObject({ stream: asked.stream, pull: 0 });
    expectRebuilt(cluster);
  });

  it.each(SOURCES)('gets the adds and removals that %s has missed from the other source', (behind) => {
    const cluster = filled();
    const other = SOURCES.find((node) => node !== behind)!;
    cluster.isolate(behind);
    cluster.add(USERS[1]!, 'y', { via: 'a1' });
    cluster.remove(USERS[2]!, 'x', { via: 'a1' });
    cluster.advance(3_000);
    cluster.heal();
    wipe(cluster);
    expectRebuilt(cluster, other);
    expect([cluster.locally('a1', USERS[1]!), cluster.locally('a1', USERS[2]!)]).toEqual([['x', 'y'], []]);
    expect(syncOf(cluster).rowsPulled).toBeLessThanOrEqual(USERS.length + 2);
  });

  it('keeps the writes that it accepted before their rows arrived', () => {
    const cluster = filled();
    const removal = cluster.prepare(ANN, 'x', { kind: 'remove' }, { via: 'b1' });
    const add = cluster.prepare(USERS[1]!, 'y', addOf({}), { via: 'b1' });
    cluster.advance(100);
    cluster.network.hold = ({ kind }) => kind === 'slots';
    wipe(cluster);
    cluster.network.onDelivery = ({ kind }) => kind !== 'apply';
    cluster.commit(ANN, removal.result.delta!, { via: 'a1', level: 'ONE' });
    cluster.commit(USERS[1]!, add.result.delta!, { via: 'a1', level: 'ONE' });
    cluster.advance(100);
    cluster.network.release();
    expectRebuilt(cluster, 'b1', USERS.slice(2));
    expect([cluster.locally('a1', ANN), cluster.locally('a1', USERS[1]!)]).toEqual([[], ['x', 'y']]);
  });

  it('does not vote until the last page is durable', () => {
    const cluster = filled({}, []);
    cluster.isolate('a1');
    cluster.add(ANN, 'x', { via: 'b1' });
    cluster.advance(3_000);
    cluster.heal();
    cluster.node('a1').syncSlots([slotOf(tokenOf('favorites', ANN))], 'regained', () => cluster.disk('a1').stall());
    cluster.advance(1_000);
    expect(cluster.node('a1').stats().asked).toMatchObject({ slots: 1, stream: 1 });
    expect(syncOf(cluster).waitingSlots).toBe(1);
    cluster.disk('a1').resume();
    expectRebuilt(cluster, 'b1', [ANN]);
  });

  it('receives split rows as records, and pulls a row that is larger than a few pages while it changes', () => {
    const cluster = filled({ settings: { inlineRowBytes: 0, slotSync: { pageBytes: 400, bytesPerSecond: 1e6 } } });
    const value = 'v'.repeat(8_000);
    for (let i = 0; i < 300; i++) cluster.add(ANN, `film-${i}`, { value });
    cluster.advance(1_000);
    wipe(cluster);
    const startMs = cluster.clock.monotonicMs();
    cluster.clock.runUntil(() => cluster.node('a1').stats().asked.pull === 2, 5_000);
    // The second part waits for the rate limit of 1,000 bytes per millisecond, minus a short burst.
    expect(cluster.clock.monotonicMs() - startMs).toBeGreaterThan(syncOf(cluster).bytes / 1_000 - 110);
    cluster.network.onDelivery = ({ kind, to }) => kind !== 'apply' || to !== 'a1';
    cluster.remove(ANN, 'film-0', { via: 'b1' });
    expectRebuilt(cluster);
    expect(cluster.locally('a1', ANN)).toHaveLength(300);
    expect(syncOf(cluster).rowsStreamed).toBe(USERS.length - 1);
  });

  it('prefers the source that can stream, once it knows which one that is', () => {
    const users = Array.from({ length: 160 }, (_, i) => `user-${i}`);
    for (const earlier of SOURCES) {
      const cluster = filled({ canStream: (node) => node !== earlier }, users);
      wipe(cluster);
      expectRebuilt(cluster, 'b1', users);
      expect(syncOf(cluster).rowsStreamed).toBeGreaterThan(0.85 * users.length);
    }
  });

  it('takes one checkpoint at the end, instead of one whenever its table has grown', () => {
    const cluster = filled({ engine: { checkpoint: { minLogBytes: 8_000, sizeShare: 0 } } }, []);
    for (const user of USERS) cluster.add(user, 'x', { value: 'v'.repeat(1_500) });
    wipe(cluster);
    cluster.advance(LONGEST_WRITE_MS - 500);
    expect([syncOf(cluster).rowsStreamed, cluster.engine('a1').stats().checkpoints]).toEqual([USERS.length, 0]);
    cluster.advance(3_000);
    expect(cluster.engine('a1').stats().checkpoints).toBe(1);
  });

  it('takes checkpoints earlier if its disk cannot hold the whole stream as a log', () => {
    const users = Array.from({ length: 150 }, (_, i) => `user-${i}`);
    const cluster = filled({ engine: { checkpoint: { minLogBytes: 8_000 } } }, []);
    const noise = (user: string): string => createHash('shake256', { outputLength: 200 }).update(user).digest('base64');
    for (const user of users) cluster.add(user, 'x', { value: noise(user).padEnd(1_500, 'v') });
    wipe(cluster);
    cluster.disk('a1').limitTo(users.length * 1_500);
    expectRebuilt(cluster, 'b1', users);
    expect(cluster.engine('a1').state).toBe('open');
  });

  it('takes checkpoints while it waits for a source that is down', () => {
    const cluster = filled({ engine: { checkpoint: { minLogBytes: 8_000, sizeShare: 0 } } }, []);
    for (const user of USERS) cluster.add(user, 'x', { value: 'v'.repeat(1_500) });
    wipe(cluster);
    cluster.advance(2_000);
    cluster.crash('c1');
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    expect([syncOf(cluster).waitingSlots, cluster.engine('a1').stats().checkpoints]).toEqual([4096, 1]);
  });

  it('follows a higher rate at once, however long the previous rate would have made it wait', () => {
    const cluster = filled({ settings: { slotSync: { pageBytes: 400, bytesPerSecond: 1 } } });
    wipe(cluster);
    cluster.advance(2_000);
    expect(syncOf(cluster).rowsStreamed).toBe(0);
    cluster.node('a1').setRebuildRate(1e6);
    cluster.advance(2_000);
    expect(syncOf(cluster).rowsStreamed).toBe(USERS.length);
  });

  it('keeps to its rate, which can change while it runs', () => {
    const cluster = filled({ settings: { slotSync: { pageBytes: 400, bytesPerSecond: 300 } } });
    wipe(cluster);
    cluster.advance(4_000);
    expect(syncOf(cluster).bytes).toBeGreaterThan(3 * 300);
    expect(syncOf(cluster).bytes).toBeLessThan(4 * 300 + 1_000);
    cluster.node('a1').setRebuildRate(Infinity);
    cluster.advance(2_000);
    expect(syncOf(cluster)).toMatchObject({ rowsStreamed: USERS.length, bytesPerSecond: null });
  });

  it('receives smaller pages while clients are writing', () => {
    const [quiet, busy] = [false, true].map((hasClients) => {
      const cluster = filled({ settings: { slotSync: { pageBytes: 4_000, bytesPerSecond: 8_000 } } }, []);
      for (const user of USERS) cluster.add(user, 'x', { value: 'v'.repeat(400) });
      const run = (durationMs: number): void => {
        for (const endMs = cluster.clock.monotonicMs() + durationMs; cluster.clock.monotonicMs() < endMs; cluster.advance(1))
          if (hasClients) for (const via of SOURCES) cluster.add('client', `film-${cluster.clock.monotonicMs()}`, { via });
      };
      wipe(cluster);
      run(800);
      const [rowsBefore, pagesBefore] = [syncOf(cluster).rowsStreamed, cluster.node('a1').stats().asked.stream];
      run(1_500);
      const rows = syncOf(cluster).rowsStreamed - rowsBefore;
      return { rows, rowsPerPage: rows / (cluster.node('a1').stats().asked.stream - pagesBefore) };
    });
    expect(busy!.rows).toBeGreaterThan(0);
    expect(busy!.rowsPerPage).toBeLessThan(quiet!.rowsPerPage / 2);
  });
});

describe('[W14] a stream that is cut short', () => {
  /** Lets three pages through. The sources still respond to everything else. */
  function cutShort(): TestCluster {
    const cluster = filled();
    let pages = 0;
    cluster.network.onDelivery = ({ kind }) => kind !== 'page' || ++pages <= 3;
    wipe(cluster);
    cluster.advance(LONGEST_WRITE_MS + 20_000);
    return cluster;
  }

  it('gives no vote', () => {
    const { waitingSlots, rowsStreamed } = syncOf(cutShort());
    expect(waitingSlots).toBe(256);
    expect(rowsStreamed).toBeGreaterThan(0);
    expect(rowsStreamed).toBeLessThan(USERS.length);
  });

  it.each([['a1'], SOURCES])('continues where it stopped after a power loss of %s', (...nodes) => {
    const cluster = cutShort();
    const missing = USERS.length - syncOf(cluster).rowsStreamed;
    let sent = 0;
    for (const node of nodes) cluster.powerLoss(node);
    for (const node of nodes) cluster.start(node);
    for (const { rows } of SOURCES.map((node) => cluster.node(node))) {
      const read = rows.storedRow.bind(rows);
      rows.storedRow = (...row) => (sent++, read(...row));
    }
    cluster.network.onDelivery = null;
    expectRebuilt(cluster);
    expect(sent).toBe(missing);
  });

  it('does not count a source as a voter if it has lost its vote since it sent its hashes', () => {
    const cluster = filled({ zones: ['a', 'b', 'c', 'd', 'e'], replicationFactor: 5 }, []);
    cluster.isolate('a1');
    cluster.add(ANN, 'x', { via: 'b1' });
    cluster.advance(3_000);
    cluster.heal();
    cluster.shutDown('e1'); // all three remaining sources are needed
    editReplies(cluster, (reply) => (reply.kind === 'page' ? { ...reply, vote: false } : reply));
    cluster.advance(3_000);
    cluster.node('a1').syncSlots([slotOf(tokenOf('favorites', ANN))], 'regained');
    cluster.advance(500);
    expect(syncOf(cluster)).toMatchObject({ rowsStreamed: 1, waitingSlots: 1, failures: 1 });
    expectRebuilt(cluster, 'b1', [ANN]);
  });
});

describe('[W13] damage', () => {
  it('in a page fails its source, and nothing of the page is stored', () => {
    const cluster = filled();
    let isDamaging = true;
    editReplies(cluster, (reply) =>
      reply.kind === 'page' && isDamaging ? { ...reply, records: reply.records.with(20, reply.records[20]! ^ 1) } : reply,
    );
    wipe(cluster);
    cluster.advance(LONGEST_WRITE_MS + 5_000);
    expect(syncOf(cluster)).toMatchObject({ waitingSlots: 256, rowsPulled: 0 });
    isDamaging = false;
    expectRebuilt(cluster);
  });

  it.each([
    ['fails its checksum', (cluster: TestCluster) => void cluster.rot('b1', ANN, 'y')],
    [
      'has vanished',
      (cluster: TestCluster) => cluster.table('b1').apply([{ key: keysOf(favorites(ANN)).item('y'), value: null }]),
    ],
  ])('at the only source of an add, whose record %s, withholds the vote and removes nothing', (_, damage) => {
    const cluster = filled({ settings: { inlineRowBytes: 0 } });
    cluster.isolate('c1');
    cluster.add(ANN, 'y', { via: 'a1' });
    cluster.advance(3_000);
    cluster.heal();
    cluster.restart('b1'); // otherwise b1 sends the add from its cache of recent deltas
    cluster.advance(3_000);
    damage(cluster);
    cluster.network.onDelivery = ({ kind, to }) =>
      !(kind === 'stream' && to === 'c1' && cluster.node('b1').stats().damagedRows === 0);
    wipe(cluster);
    cluster.advance(LONGEST_WRITE_MS + 30_000);
    expect([cluster.node('b1').stats().damagedRows, syncOf(cluster).waitingSlots]).toEqual([1, 1]);
    expect(cluster.digestAt('a1', ANN)).toBe(cluster.digestAt('c1', ANN));
  });

  const leafOfUser = (user: string): number => leafOf(tokenOf('favorites', user));
  /** Three users whose rows share a leaf, in token order. With one row per page, the leaf spans three pages. */
  const NEIGHBORS = Array.from({ length: 200_000 }, (_, i) => `neighbor-${i}`)
    .filter((user) => leafOfUser(user) === 1)
    .sort((a, b) => Number(tokenOf('favorites', a) - tokenOf('favorites', b)))
    .slice(0, 3);

  /** Only a1 and b1 have the rows of NEIGHBORS. */
  function withoutC1(options: TestClusterOptions = {}): TestCluster {
    const cluster = filled(options);
    cluster.isolate('c1');
    for (const user of NEIGHBORS) cluster.add(user, 'y', { via: 'a1' });
    cluster.advance(3_000);
    cluster.heal();
    return cluster;
  }
  const loseEntry = (cluster: TestCluster, user: string): void =>
    cluster.table('b1').apply([{ key: tokenIndexKey(favorites(user)), value: null }]);

  it.each([0, 1, 2].flatMap((index) => [1, 100_000].map((pageBytes) => [index, pageBytes])))(
    'to the token index of the only source does not hide row %i of a leaf, with pages of %i bytes',
    (index, pageBytes) => {
      const cluster = withoutC1({ settings: { slotSync: { pageBytes } } });
      loseEntry(cluster, NEIGHBORS[index]!);
      wipe(cluster);
      expectRebuilt(cluster, 'b1', [...USERS, ...NEIGHBORS]);
      expect(NEIGHBORS.map((user) => cluster.locally('a1', user))).toEqual([['y'], ['y'], ['y']]);
    },
  );

  it('that left a row empty on every replica does not stall a later sync', () => {
    const cluster = filled();
    cluster.node('b1').rows.markDamaged(favorites(NEIGHBORS[0]!));
    cluster.advance(30_000);
    expect(cluster.node('b1').stats().damagedRows).toBe(0);
    cluster.isolate('c1');
    cluster.add(NEIGHBORS[1]!, 'y', { via: 'a1' });
    cluster.advance(3_000);
    cluster.heal();
    wipe(cluster);
    expectRebuilt(cluster, 'b1', [...USERS, ...NEIGHBORS]);
  });

  it('to the token index does not hide a row from a node of an earlier release', () => {
    const cluster = withoutC1();
    loseEntry(cluster, NEIGHBORS[1]!);
    const source = cluster.node('b1');
    const answer = source.peer.bind(source);
    source.peer = (request, ...rest) => answer(request.kind === 'slots' ? { ...request, canStream: false } : request, ...rest);
    wipe(cluster);
    expectRebuilt(cluster, 'b1', NEIGHBORS);
    expect(syncOf(cluster).rowsPulled - syncOf(cluster).rowsStreamed).toBeGreaterThanOrEqual(3);
  });

  it("to the token index is repaired when the scrubber's tree check finds it, and the tree keeps the row", () => {
    const cluster = withoutC1();
    const { tree } = cluster.node('b1').summary;
    const leaf = Buffer.from(tree.leaves().leaf(1));
    loseEntry(cluster, NEIGHBORS[1]!);
    tree.recheck(0);
    cluster.advance(5_000);
    expect(cluster.engine('b1').get(tokenIndexKey(favorites(NEIGHBORS[1]!)))).toBeDefined();
    expect(Buffer.from(tree.leaves().leaf(1))).toEqual(leaf);
  });

  it('that the source finds while it prepares its hashes is not omitted from its response', () => {
    const cluster = withoutC1();
    cluster.restart('b1'); // empties its cache of headers
    cluster.advance(3_000);
    for (const user of NEIGHBORS) cluster.table('b1').rot(keysOf(favorites(user)).header());
    // As after the repair of another row in this leaf.
    cluster.node('b1').summary.tree.rereadLeafOf(favorites(NEIGHBORS[0]!));
    const replies: PeerReply[] = [];
    cluster.node('a1').syncSlots([0], 'regained', () => {});
    editReplies(cluster, (reply) => (replies.push(reply), reply));
    cluster.network.onDelivery = ({ kind, to }) => !(kind === 'slots' && to === 'c1');
    cluster.advance(4_000);
    expect(cluster.node('b1').stats().damagedRows).toBe(3);
    expect(replies.find(({ kind }) => kind === 'hashes')).toMatchObject({ leaves: null });
  });
});

describe('[W14] a node with an old disk', () => {
  const users = Array.from({ length: 5_000 }, (_, i) => `user-${i}`).filter((user) => leafOf(tokenOf('favorites', user)) < 4096);

  it.each([
    ['have a tree', 1],
    ['are still building their trees', users.length],
  ])('fetches only what it lacks from sources that %s', (sources, rowsCompared) => {
    const cluster = filled({}, users);
    for (let i = 0; i < 60; i++) cluster.add(ANN, `film-${i}`, { value: 'v'.repeat(100) + i });
    cluster.advance(3_000);
    const old = cluster.snapshotDisk('a1');
    cluster.add(ANN, 'y');
    cluster.add(USERS[1]!, 'y');
    cluster.advance(3_000);
    if (sources !== 'have a tree')
      editReplies(cluster, (reply) => (reply.kind === 'hashes' ? { ...reply, leaves: null } : reply));
    cluster.restoreDisk('a1', old, 'copy');
    cluster.start('a1');
    cluster.advance(2_000);
    expectRebuilt(cluster, 'b1', users);
    const sync = syncOf(cluster);
    expect(sync).toMatchObject({ rowsPulled: 2, rowsStreamed: 1 });
    expect(sync.bytes).toBeLessThan(1_000 + 20 * users.length); // one item and one small row, and a hash for each leaf
    expect(sync.rowsCompared).toBeGreaterThanOrEqual(rowsCompared);
    expect(sync.rowsCompared).toBeLessThan(rowsCompared + 10);
  });
});

it('[W14] a node that joins, replaces another or gains weight streams its new slots', () => {
  const users = Array.from({ length: 60 }, (_, i) => `user-${i}`);
  const cluster = filled({}, users);
  const expectStreamed = (node: string, before: readonly string[] = []): string[] => {
    const own = users.filter((user) => cluster.replicasOf(user).includes(node));
    expect(own.length).toBeGreaterThan(before.length);
    expect(syncOf(cluster, node)).toMatchObject({ rowsStreamed: own.length, rowsPulled: own.length });
    for (const user of own) expect(cluster.locally(node, user)).toEqual(['x']);
    return own;
  };
  const joined = cluster.addNode('a');
  const before = expectStreamed(joined);
  expectStreamed(cluster.replaceNode('b1'));
  cluster.setWeight(joined, 3);
  expectStreamed(joined, before);
});
