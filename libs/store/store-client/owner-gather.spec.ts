/** Tests the pages of an item's owners, using the production node code in virtual time. */
import { describe, expect, it, vi } from 'vitest';
import { throwError } from 'rxjs';
import { PATTERNS, TriptychError } from '@app/contracts';
import { tokenOf } from '@app/store';
import { codeOf, withKnobs } from '@app/store/testing';
import { users, Wishes, WISHES } from './testing/wishes.js';

const NO_REPAIR = { hints: { maxBytes: 0, maxBytesPerTarget: 0, maxInFlight: 1, bytesPerSecond: 1 } };

describe('[F58] the candidates for an item', () => {
  it('are the rows that hold it, in pages of any size, with one call to each node', () => {
    const wishes = new Wishes({ nodesPerZone: 2 }).index();
    const all = users(40);
    wishes.add(all, 'dune', 'dune-2').remove(all.slice(30), 'dune');
    const other = { table: WISHES.table, row: 'ann:wishes-2', add: [{ item: 'dune', value: new Uint8Array(0) }], remove: [] };
    wishes.cluster.run(wishes.store.writeAll(other, wishes.cluster.context()));
    for (const limit of [1, 7, 30, 1_000]) expect(wishes.owners('dune', limit)).toEqual(all.slice(0, 30));
    // Busy nodes return fewer rows than they were asked for.
    const short = withKnobs(
      () => 2,
      () => wishes.owners('dune', 30),
    );
    expect(short).toEqual(all.slice(0, 30));
    expect(wishes.page('emma')).toEqual({ rows: [] });

    wishes.transport.log.length = 0;
    const tokens = wishes.page('dune', 10).rows.map((row) => tokenOf(WISHES.table, row));
    expect(tokens).toEqual(tokens.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(tokens.length).toBeLessThanOrEqual(10);
    expect(wishes.transport.log.toSorted()).toEqual(wishes.cluster.nodes.map((node) => `${node} store.owners`));
  });

  it('include an add that one of the responding replicas has missed, with a zone down or hanging', () => {
    const wishes = new Wishes({ settings: NO_REPAIR }).index();
    const { transport, cluster } = wishes;
    const all = users(20);
    for (const [index, node] of ['b1', 'c1'].entries()) {
      transport.crash(node);
      wishes.add(all.slice(10 * index, 10 * index + 10), 'dune');
      transport.start(node);
      cluster.advance(500);
    }
    expect(wishes.entriesAt('c1').length).toBeLessThan(20);
    transport.stop('a1');
    const startMs = cluster.clock.monotonicMs();
    expect(wishes.owners('dune', 3)).toEqual(all);
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(200);
    transport.crash('a1');
    expect(wishes.owners('dune', 3)).toEqual(all);
  });

  it('fail if one range lacks a quorum', () => {
    const wishes = new Wishes({ nodesPerZone: 2 }).index().add(['ann'], 'dune');
    wishes.transport.crash('a1');
    wishes.transport.stop('b2');
    expect(codeOf(() => wishes.page('dune'))).toBe('STORE_QUORUM_UNAVAILABLE');
  });

  it('do not count a replica that has lost its disk until it votes again', () => {
    const wishes = new Wishes({ settings: NO_REPAIR }).index();
    const { transport, cluster } = wishes;
    transport.crash('c1');
    wishes.add(['ann'], 'dune');
    transport.start('c1');
    transport.stop('a1');
    cluster.loseDisk('b1');
    cluster.start('b1');
    expect(cluster.clock.runUntil(() => wishes.phaseAt('b1') === 'ready', 5_000)).toBe(true);
    expect(codeOf(() => wishes.page('dune'))).toBe('STORE_QUORUM_UNAVAILABLE');
    cluster.advance(30_000);
    expect(wishes.owners('dune')).toEqual(['ann']);
  });

  it('need both quorums during a membership change, and follow the rows to their new nodes', () => {
    const wishes = new Wishes().index().add(users(30), 'dune');
    const { transport, cluster } = wishes;
    const newcomer = cluster.newNode('a');
    cluster.node(newcomer).setRebuildRate(1);
    cluster.beginChange({ kind: 'join', member: cluster.memberOf(newcomer) });
    cluster.advance(1_500);
    expect(cluster.membership.next).not.toBeNull();
    expect(wishes.owners('dune', 7)).toEqual(users(30));
    transport.stop('b1');
    transport.stop(newcomer);
    expect(codeOf(() => wishes.page('dune'))).toBe('STORE_QUORUM_UNAVAILABLE');

    transport.goOn(newcomer);
    cluster.node(newcomer).setRebuildRate(Infinity);
    cluster.advance(60_000);
    expect(wishes.owners('dune', 7)).toEqual(users(30));
    expect([...wishes.entriesAt('a1'), ...wishes.entriesAt(newcomer)].sort()).toEqual(wishes.entriesAt('c1'));
    expect(wishes.errors()).toEqual([]);
  });

  it('reject the cursor of another engine or list', () => {
    const wishes = new Wishes().index();
    for (const after of ['', 'c.abc', 't.', 't.ann:notes'])
      expect(codeOf(() => wishes.page('dune', 1, after))).toBe('CURSOR_INVALID');
  });

  it('cost a node the same reads in a large table as in a small one', () => {
    const wishes = new Wishes().index().add(users(10), 'dune');
    const table = wishes.cluster.table('a1');
    const scan = table.scan.bind(table);
    const recordsRead = (): number => {
      let count = 0;
      const spy = vi
        .spyOn(table, 'scan')
        .mockImplementation((range, visit) => scan(range, (...record) => (count++, visit(...record))));
      wishes.page('dune', 5);
      spy.mockRestore();
      return count;
    };
    const before = recordsRead();
    wishes.add(users(100), 'dune', 'a', 'z');
    expect(before).toBeGreaterThan(5);
    expect(recordsRead()).toBeLessThanOrEqual(before);
  });
});

it('estimates the number of owners from the first thousand, and counts fewer exactly', () => {
  const wishes = new Wishes({ zones: ['a'], replicationFactor: 1 }).index();
  wishes.add(users(2_500), 'dune').add(users(7), 'emma');
  const { cluster, store, transport } = wishes;
  const estimate = (item: string): number => cluster.run(store.ownerIndex.estimate({ ...WISHES, item }, cluster.context())).count;
  expect([estimate('emma'), estimate('nobody')]).toEqual([7, 0]);
  transport.log.length = 0;
  expect(Math.abs(estimate('dune') / 2_500 - 1)).toBeLessThan(0.1);
  expect(transport.log).toHaveLength(3);
});

describe('the first index', () => {
  const formatAt = ({ cluster }: Wishes, node: string): number =>
    Number(/"format":(\d+)/.exec(Buffer.from(cluster.disk(node).file('identity.json').bytes).toString())![1]);

  it('activates data format 10 once every node is up, and a query says what it waits for', () => {
    const wishes = new Wishes().add(['ann'], 'dune');
    expect(() => wishes.page('dune')).toThrow('it is undeclared or was dropped');
    wishes.transport.crash('c1');
    wishes.cluster.advance(15_000);
    for (const call of [() => wishes.declare(), () => wishes.page('dune')]) {
      expect(call).toThrow('every store node must be up and upgraded; waiting for c1');
      expect(codeOf(call)).toBe('INDEX_NOT_READY');
    }
    expect(formatAt(wishes, 'a1')).toBe(4);
    wishes.transport.start('c1');
    wishes.cluster.advance(2_000);
    expect(wishes.index().owners('dune')).toEqual(['ann']);
    expect(wishes.cluster.nodes.map((node) => formatAt(wishes, node))).toEqual([10, 10, 10]);

    // Later declarations need only a majority, and a repeated one needs no epoch.
    wishes.transport.crash('a1');
    const { epoch } = wishes.cluster.membership;
    for (const list of ['wishes', 'notes', 'notes']) wishes.declare(list);
    expect(wishes.cluster.membership.epoch).toBe(epoch + 1);
  });

  it('can be declared by several processes at once', () => {
    const { cluster } = new Wishes();
    const calls = cluster.nodes.flatMap((node) =>
      ['wishes', 'notes'].map((list) => cluster.begin(cluster.node(node).declareIndex({ ...WISHES, list }, 'test'))),
    );
    cluster.advance(5_000);
    expect(calls.map(({ state }) => state)).toEqual(calls.map(() => 'done'));
    expect(cluster.membership.features).toEqual(expect.arrayContaining(['index user-sets/notes', 'index user-sets/wishes']));
  });

  it('names the upgrade if the nodes do not know its messages', () => {
    const wishes = new Wishes();
    const unknown = new TriptychError('ROUTE_UNKNOWN', 'This process has no handler for the pattern.');
    vi.spyOn(wishes.transport, 'call').mockReturnValue(throwError(() => unknown));
    for (const call of [() => wishes.declare(), () => wishes.page('dune')])
      expect(call).toThrow(/store node \w+ must be upgraded/);
  });

  it('waits for a restore, which a new epoch would interrupt', () => {
    const wishes = new Wishes();
    const { cluster } = wishes;
    for (const node of cluster.nodes) cluster.node(node).rejectClients(() => new TriptychError('STORE_DRAINING', 'restoring'));
    expect(() => wishes.declare()).toThrow('restoring');
    expect(wishes.transport.log.filter((line) => line.endsWith(PATTERNS.declareIndex))).toHaveLength(3);
  });
});
