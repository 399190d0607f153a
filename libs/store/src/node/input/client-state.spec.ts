import { type ActorId, COUNTER_MAX } from '../../core/causality/dot.js';
import { encodeSeen, NOTHING_SEEN } from '../../core/causality/seen-row.js';
import { decodeDelta, encodeDelta } from '../../core/row/delta.js';
import { addOf, codeOf, favorites, testCluster } from '../../testing/index.js';

const cluster = testCluster({ settings: { inlineRowBytes: 0 } });
const node = cluster.node('a1');
const LONG = 'x'.repeat(5_000);
const dotOf = (counter: number, actor = '1'.repeat(16)) => ({ actor: actor as ActorId, counter });

function commit({ row = 'ann', position = 'T1', bytes = 1, ...fields }: Record<string, any>): void {
  const version = { facet: 'cell', position, value: new Uint8Array(bytes) } as const;
  const delta = encodeDelta({ item: 'heat', dot: dotOf(1), hlc: 1, supersedes: [], version, ...fields });
  cluster.run(node.commit({ ...favorites(row), delta }, cluster.context()));
}

it('rejects a delta that the storage or a context cannot hold, before any replica sees it', () => {
  const names = [{ row: LONG }, { row: ['ann'] }, { item: LONG }, { position: LONG }, { position: '' }];
  const dots = [{ dot: dotOf(0) }, { dot: dotOf(2 ** 53 - 1) }, { supersedes: [dotOf(0)] }];
  for (const wrong of [...names, ...dots, { row: 'x'.repeat(1_000), item: 'x'.repeat(20) }])
    expect(codeOf(() => commit(wrong))).toBe('REQUEST_INVALID');
  expect(codeOf(() => commit({ bytes: 9_000 }))).toBe('STORE_VALUE_TOO_LARGE');
  expect(node.stats().asked.apply).toBe(0);
  commit({});
  commit({ row: 'x'.repeat(1_000) });
});

it('rejects a long user id, cursor or neighbour, and a session with the counter 0', () => {
  const seen = encodeSeen({ ...NOTHING_SEEN, pending: [{ item: 'heat', dot: dotOf(0) }] });
  for (const request of [
    () => cluster.list(LONG),
    () => cluster.page('ann', { after: { position: LONG, item: 'heat' } }),
    () => cluster.add('ann', 'alien', { placement: { before: LONG } }),
    () => cluster.run(node.prepare({ ...favorites('ann'), item: 'heat', operation: addOf(), seen }, cluster.context())),
  ])
    expect(codeOf(request)).toBe('REQUEST_INVALID');
});

it("keeps a row writable after a forged dot has used up the counters of a node's actor", () => {
  const actorIn = (user: string) => decodeDelta(cluster.prepare(user, 'new', addOf(), { via: 'a1' }).result.delta!).dot.actor;
  const actor = actorIn('bob');
  commit({ row: 'bob', dot: dotOf(COUNTER_MAX, actor) });
  for (const item of ['one', 'two']) cluster.add('bob', item, { via: 'a1' });
  expect(cluster.list('bob').sort()).toEqual(['heat', 'one', 'two']);
  expect(actorIn('cy')).toBe(actor);
});

it('limits the unknown writes that a delta names, but removes any number of concurrent versions', () => {
  const dots = Array.from({ length: 4_200 }, (_, at) => dotOf(at + 1));
  expect(codeOf(() => commit({ row: 'dee', dot: dotOf(5_000), supersedes: dots, version: null }))).toBe('REQUEST_INVALID');
  const version = { facet: 'cell', position: 'T1', value: new Uint8Array(1) } as const;
  const adds = dots.map((dot) => ({ item: 'heat', dot, hlc: 1, supersedes: [], version }));
  for (const name of cluster.nodes) cluster.node(name).rows.applyAll(favorites('dee'), adds, () => {});
  cluster.advance(100);
  expect(cluster.list('dee')).toEqual(['heat']);
  cluster.remove('dee', 'heat');
  expect(cluster.list('dee')).toEqual([]);
});

it('accepts the removal of an item whose name is too long to add to its row', () => {
  const row = 'y'.repeat(1_000);
  expect(() => commit({ row, item: 'x'.repeat(128), version: null, supersedes: [dotOf(2)] })).not.toThrow();
  expect(node.stats().containment.lastFault).toBeNull();
});
