/** During an upgrade: a1 and b1 have the new table `notes`, and c1 runs the former release, which lacks it. */
import { afterEach, expect, it } from 'vitest';
import { nodeId, type CommitReply, type RowKey, STORED_TABLES } from '@app/contracts';
import { encodeHint } from '../../core/hints/hint-record.js';
import { NOTHING_KNOWN } from '../../core/row/causal-map.js';
import { encodeKnowledge } from '../../core/row/row-difference.js';
import type { PeerMessage, PeerReply } from '../../ports/transport.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';
import { HINT_SETTINGS } from './hinted-handoff.js';

const WITH_NOTES = [...STORED_TABLES, { name: 'notes', siblings: 'latest', maxItemsPerRow: 100 }] as const;
const note = (row: string): RowKey => ({ table: 'notes', row });

/** Nodes that have the new table. */
const upgraded = new Set(['a1', 'b1']);
afterEach(() => upgraded.delete('c1'));

function upgrading(settings: object = {}): TestCluster {
  const cluster = testCluster({
    settings: { tables: WITH_NOTES, ...settings },
    tablesOf: (node) => (upgraded.has(node) ? undefined : STORED_TABLES),
  });
  cluster.advance(5_000);
  return cluster;
}

function finishUpgrade(cluster: TestCluster): void {
  upgraded.add('c1');
  cluster.restart('c1');
}

function write(cluster: TestCluster, key: RowKey, item = 'x', via = 'a1'): Uint8Array {
  const { delta } = cluster.run(cluster.node(via).prepare({ ...key, item, operation: addOf() }, cluster.context()));
  cluster.run<CommitReply>(cluster.node(via).commit({ ...key, delta: delta! }, cluster.context()));
  return delta!;
}

const itemsAt = (cluster: TestCluster, name: string, key: RowKey): string[] => cluster.node(name).rows.itemNames(key);

it('a node refuses each request of a peer about a table that it lacks, and stores nothing', () => {
  const cluster = upgrading({ hints: { ...HINT_SETTINGS, maxBytes: 0 } });
  const delta = write(cluster, note('ann'));
  const film = write(cluster, favorites('ann'));
  cluster.advance(100); // until c1 has the film too
  const recordsBefore = cluster.recordsOf('c1', 'ann').length;
  const ask = (message: PeerMessage): PeerReply =>
    cluster.run(cluster.node('c1').peer({ ...message, hlc: 1, epoch: cluster.node('a1').members.mark }, cluster.context()));
  const knowledge = encodeKnowledge(NOTHING_KNOWN);
  const difference = cluster.node('a1').rows.difference(note('ann'), NOTHING_KNOWN);
  expect(difference).not.toBeNull();
  const requests: PeerMessage[] = [
    { kind: 'apply', ...note('ann'), delta },
    { kind: 'keep', ...note('ann'), owner: nodeId('b1'), delta },
    { kind: 'digest', ...note('ann') },
    { kind: 'pull', ...note('ann'), knowledge },
    { kind: 'push', ...note('ann'), difference: new Uint8Array(0) },
  ];
  for (const request of requests)
    expect(() => ask(request), request.kind).toThrow(
      expect.objectContaining({ code: 'STORE_TABLE_UNKNOWN', applied: 'no', details: { table: 'notes' } }) as Error,
    );

  const hints = [
    { key: note('ann'), delta },
    { key: favorites('bob'), delta: film },
    { key: note('bob'), delta },
  ].map((hint) => encodeHint(hint));
  expect(ask({ kind: 'hints', hints })).toMatchObject({ kind: 'taken', refused: [0, 2] });
  expect([note('ann'), note('bob'), favorites('bob')].map((key) => itemsAt(cluster, 'c1', key))).toEqual([[], [], ['x']]);
  expect(cluster.recordsOf('c1', 'ann').length).toBe(recordsBefore);
});

it('a caller in the same process that names an unknown table has made a mistake', () => {
  const cluster = upgrading();
  expect(() => cluster.run(cluster.node('c1').list({ ...note('ann'), limit: 1 }, cluster.context()))).toThrow(
    expect.objectContaining({ code: 'REQUEST_INVALID' }) as Error,
  );
});

it('the others serve the table without it, its other tables suffer nothing, and it gets what it missed once it is upgraded', () => {
  const cluster = upgrading();
  write(cluster, note('ann'));
  expect(cluster.run(cluster.node('b1').list({ ...note('ann'), limit: 10 }, cluster.context())).items).toHaveLength(1);
  // c1 rejects the hint for the table that it lacks. That must not hold up a hint for a table that c1 has.
  cluster.crash('c1');
  write(cluster, note('ann'), 'y');
  write(cluster, favorites('ann'), 'film');
  cluster.start('c1');
  cluster.advance(20_000);
  expect([itemsAt(cluster, 'c1', favorites('ann')), itemsAt(cluster, 'c1', note('ann'))]).toEqual([['film'], []]);
  finishUpgrade(cluster);
  cluster.advance(60_000);
  expect(itemsAt(cluster, 'c1', note('ann'))).toEqual(['x', 'y']);
});

it('comparing trees leaves such rows alone, but for a few requests in each round, and repairs the others', () => {
  const cluster = upgrading({ hints: { ...HINT_SETTINGS, maxBytes: 0 } });
  const users = Array.from({ length: 60 }, (_, number) => `user-${number}`);
  for (const user of users) write(cluster, note(user));
  cluster.crash('c1');
  write(cluster, favorites('ann'), 'film');
  cluster.start('c1');
  const asked = (): number => ['a1', 'b1', 'c1'].reduce((sum, name) => sum + cluster.node(name).stats().asked.pull, 0);
  const rounds = (): number => ['a1', 'b1', 'c1'].reduce((sum, name) => sum + cluster.node(name).stats().antiEntropy.rounds, 0);
  const before = { asked: asked(), rounds: rounds() };
  cluster.advance(120_000);
  expect(itemsAt(cluster, 'c1', favorites('ann'))).toEqual(['film']);
  expect(itemsAt(cluster, 'c1', note('user-1'))).toEqual([]);
  expect(rounds() - before.rounds).toBeGreaterThan(10);
  expect(asked() - before.asked).toBeLessThanOrEqual(4 * (rounds() - before.rounds));
  finishUpgrade(cluster);
  cluster.advance(120_000);
  expect(users.filter((user) => itemsAt(cluster, 'c1', note(user)).length === 0)).toEqual([]);
});

it('a node that lost its disk gets all rows of the tables that it has, and its vote', () => {
  const cluster = upgrading();
  write(cluster, note('ann'));
  write(cluster, favorites('ann'), 'film');
  cluster.crash('c1');
  cluster.loseDisk('c1');
  cluster.start('c1');
  expect(
    cluster.clock.runUntil(
      () =>
        cluster.node('c1').standing !== 'unknown' &&
        cluster.node('c1').waitingSlots === 0 &&
        itemsAt(cluster, 'c1', favorites('ann')).length > 0,
      120_000,
    ),
  ).toBe(true);
  expect(itemsAt(cluster, 'c1', note('ann'))).toEqual([]);
  expect(cluster.list('ann', { via: 'c1' })).toEqual(['film']);
});
