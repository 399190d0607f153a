/** Adding many items to a row at once, over a simulated cluster. Replicas a1, b1, c1; W = R = 2. */
import { describe, expect, it } from 'vitest';
import { type CommitAllReply, type ConsistencyLevel, type NewItem, type PrepareAllReply, STORED_TABLES } from '@app/contracts';
import { codeOf } from '../../testing/code-of.js';
import { addOf, favorites, type Pending } from '../../testing/operations.js';
import { testCluster, type TestCluster } from '../../testing/test-cluster.js';

const FILMS = Array.from({ length: 200 }, (_, at) => `film-${at}`);
const itemsOf = (names: readonly string[], value = 'v'): NewItem[] => names.map((item) => ({ item, value: Buffer.from(value) }));

function ended<T>(cluster: TestCluster, operation: Pending<T>): T {
  expect(cluster.clock.runUntil(() => operation.state !== 'waiting', 60_000)).toBe(true);
  return operation.result;
}

const prepare = (cluster: TestCluster, items: readonly NewItem[], level: ConsistencyLevel = 'QUORUM'): PrepareAllReply =>
  ended(cluster, cluster.begin(cluster.node('a1').prepareAll({ ...favorites('ann'), items, level }, cluster.context())));
const commit = (cluster: TestCluster, { deltas }: Pick<PrepareAllReply, 'deltas'>, via = 'a1'): CommitAllReply =>
  ended(cluster, cluster.begin(cluster.node(via).commitAll({ ...favorites('ann'), deltas }, cluster.context())));

describe('many adds at once', () => {
  it('reach every replica in order, with one message to each and one digest request', () => {
    const cluster = testCluster();
    const messages: string[] = [];
    cluster.network.onDelivery = ({ kind }) => void messages.push(kind);
    const { achieved } = commit(cluster, prepare(cluster, itemsOf(FILMS)));
    cluster.advance(100);
    expect(achieved.replicas.length).toBeGreaterThanOrEqual(2);
    for (const node of ['a1', 'b1', 'c1']) expect(cluster.locally(node, 'ann')).toEqual(FILMS);
    const ofRows = messages.filter((kind) => ['digest', 'pull', 'push', 'pushed', 'apply'].includes(kind));
    expect(ofRows.toSorted()).toEqual(['digest', 'digest', 'push', 'push', 'pushed', 'pushed']);
  });

  it('are one operation each, at whatever replica and however often they are committed', () => {
    const cluster = testCluster();
    const prepared = prepare(cluster, itemsOf(FILMS.slice(0, 5)));
    commit(cluster, prepared, 'a1');
    cluster.remove('ann', 'film-2', { via: 'b1' });
    commit(cluster, prepared, 'c1');
    cluster.advance(100);
    for (const node of ['a1', 'b1', 'c1']) expect(cluster.locally(node, 'ann')).toEqual(['film-0', 'film-1', 'film-3', 'film-4']);
  });

  it('are not acknowledged while only the coordinator has them', () => {
    const cluster = testCluster();
    const prepared = prepare(cluster, itemsOf(FILMS.slice(0, 5)));
    cluster.isolate('a1');
    expect(codeOf(() => commit(cluster, prepared))).toBe('STORE_WRITE_UNCERTAIN');
  });

  it('all reach a replica that was away', () => {
    const cluster = testCluster();
    cluster.crash('c1');
    cluster.advance(3_000);
    commit(cluster, prepare(cluster, itemsOf(FILMS)));
    expect(cluster.node('a1').stats().hints.waitingCount).toBe(FILMS.length);
    cluster.restart('c1');
    // Hints deliver the items, because the trees are not compared until later.
    expect(cluster.clock.runUntil(() => cluster.node('a1').stats().hints.replayed === FILMS.length, 20_000)).toBe(true);
    expect(cluster.locally('c1', 'ann')).toEqual(FILMS);
  });

  it('leave items that a quorum has unchanged, even if the coordinator lacks them', () => {
    const cluster = testCluster();
    cluster.network.hold = ({ to, kind }) => to === 'a1' && kind === 'apply';
    cluster.add('ann', 'film-1', { value: 'first', via: 'b1' });
    const prepared = prepare(cluster, itemsOf(['film-0', 'film-1'], 'second'));
    expect(prepared.deltas).toHaveLength(1);
    commit(cluster, prepared);
    expect(cluster.page('ann').items.map(({ item, value }) => `${item} ${String(Buffer.from(value))}`)).toEqual([
      'film-1 first',
      'film-0 second',
    ]);
  });

  it('stay when a removal that was on its way to the coordinator’s disk becomes durable', () => {
    const cluster = testCluster();
    cluster.add('ann', 'x');
    cluster.advance(50);
    cluster.disk('a1').stall();
    cluster.remove('ann', 'x', { via: 'b1' });
    cluster.advance(5);
    const prepared = prepare(cluster, itemsOf(['x']), 'ONE');
    cluster.disk('a1').resume();
    commit(cluster, prepared);
    cluster.advance(1_000);
    for (const node of ['a1', 'b1', 'c1']) expect(cluster.locally(node, 'ann')).toEqual(['x']);
  });

  it('keep their order while the coordinator is writing a concurrent add of one of the items', () => {
    const cluster = testCluster();
    const other = ended(cluster, cluster.prepare('ann', 'y', addOf(), { via: 'b1' }));
    cluster.advance(50);
    cluster.disk('a1').stall();
    cluster.commit('ann', other.delta!, { via: 'b1' });
    cluster.advance(5);
    const prepared = prepare(cluster, itemsOf(['x', 'y', 'z']), 'ONE');
    cluster.disk('a1').resume();
    commit(cluster, prepared);
    cluster.advance(1_000);
    for (const node of ['a1', 'b1', 'c1']) expect(cluster.locally(node, 'ann')).toEqual(['x', 'y', 'z']);
  });

  it('are refused only when the list has no room for the new ones', () => {
    const cluster = testCluster({ settings: { tables: STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: 2 })) } });
    // Each add was prepared on a replica whose copy of the list still had room.
    const nodes = { x: 'a1', y: 'b1', z: 'c1' };
    for (const { result } of Object.entries(nodes)
      .map(([film, via]) => cluster.prepare('ann', film, addOf(), { via }))
      .map((each) => (ended(cluster, each), each))) {
      ended(cluster, cluster.commit('ann', result.delta!, { via: 'a1' }));
    }
    expect(prepare(cluster, itemsOf(['z', 'x'])).deltas).toEqual([]);
    expect(codeOf(() => prepare(cluster, itemsOf(['x', 'new'])))).toBe('LIST_FULL');
  });

  it('have an unknown outcome when too few replicas acknowledge them', () => {
    const cluster = testCluster();
    const prepared = prepare(cluster, itemsOf(FILMS));
    cluster.network.hold = ({ kind }) => kind === 'push';
    expect(codeOf(() => commit(cluster, prepared))).toMatch(/STORE_WRITE_(TIMEOUT|UNCERTAIN)/);
  });

  it.each<[string, readonly NewItem[], string]>([
    ['no item', [], 'REQUEST_INVALID'],
    ['one twice', itemsOf(['x', 'y', 'x']), 'REQUEST_INVALID'],
    ['more than 200', itemsOf([...FILMS, 'one-more']), 'REQUEST_INVALID'],
    ['what is no name', itemsOf(['x', 'not a name']), 'REQUEST_INVALID'],
    ['what is no list of items', [null] as never, 'REQUEST_INVALID'],
    ['nothing at all', undefined as never, 'REQUEST_INVALID'],
    ['a value that is too large', [...itemsOf(['x']), ...itemsOf(['y'], 'v'.repeat(8 * 1_024 + 1))], 'STORE_VALUE_TOO_LARGE'],
  ])('are refused before any request is sent: %s', (_, items, code) => {
    const cluster = testCluster();
    let messages = 0;
    cluster.network.onDelivery = () => {
      messages++;
    };
    expect(codeOf(() => prepare(cluster, items))).toBe(code);
    expect(messages).toBe(0);
  });

  it('a commit of no deltas, or of bytes that are no delta, is refused', () => {
    const cluster = testCluster();
    for (const deltas of [[], [Buffer.from('?')], 'x' as never])
      expect(codeOf(() => commit(cluster, { deltas }))).toBe('REQUEST_INVALID');
  });
});
