import { describe, expect, it } from 'vitest';
import { STORED_TABLES } from '@app/contracts';
import { codeOf } from '../../testing/code-of.js';
import { addOf, favorites } from '../../testing/operations.js';
import { testRegions, type TestRegions } from '../../testing/test-regions.js';

const EACH = { level: 'EACH_QUORUM', timeoutMs: 2_000 } as const;

function twoRegions() {
  const world = testRegions({ regions: ['us', 'eu'] });
  return { world, us: world.region('us'), eu: world.region('eu') };
}

/** Discards what the outboxes hold, as the death of their nodes would. Later writes stay in their region until a pull round. */
function stopShipping({ clusters }: TestRegions): void {
  for (const cluster of clusters) for (const node of cluster.nodes) cluster.node(node).regions.shipping.stop();
}

describe('[G6] EACH_QUORUM', () => {
  it('removes an add that has not crossed yet', () => {
    const { world, us, eu } = twoRegions();
    stopShipping(world);
    us.add('ann', 'x');
    eu.remove('ann', 'x', EACH);
    expect([us.list('ann'), eu.list('ann')]).toEqual([[], []]);
  });

  it('delivers an earlier removal, although it finds nothing to remove itself', () => {
    const { world, us, eu } = twoRegions();
    us.add('ann', 'x', EACH);
    stopShipping(world);
    us.remove('ann', 'x');
    expect(eu.list('ann')).toEqual(['x']);
    us.remove('ann', 'x', EACH);
    expect(eu.list('ann')).toEqual([]);
  });

  it('acknowledges a write that survives the loss of its region, and of one more zone', () => {
    const { world, us, eu } = twoRegions();
    us.add('ann', 'x', EACH);
    world.destroy('us');
    expect(eu.nodes.filter((node) => eu.locally(node, 'ann').length > 0).length).toBeGreaterThanOrEqual(2);
  });

  it('makes three regions equal with one read, in two round trips', () => {
    const world = testRegions({ regions: 3 });
    stopShipping(world);
    world.clusters.forEach((cluster, index) => cluster.add('ann', `film-${index}`));
    const beganMs = world.clock.monotonicMs();
    const list = world.clusters[0]!.list('ann', EACH);
    expect(world.clock.monotonicMs() - beganMs).toBeLessThan(300);
    expect(list).toHaveLength(3);
    expect(world.clusters.map((cluster) => cluster.list('ann'))).toEqual([list, list, list]);
  });

  it('exchanges rows that do not fit in one message', () => {
    const { world, us, eu } = twoRegions();
    stopShipping(world);
    for (const cluster of [us, eu]) {
      const items = Array.from({ length: 150 }, (_, at) => ({ item: `${cluster.regionName}-${at}`, value: Buffer.alloc(8_000) }));
      const { deltas } = cluster.run(cluster.node('a1').prepareAll({ ...favorites('ann'), items }, cluster.context()));
      cluster.run(cluster.node('a1').commitAll({ ...favorites('ann'), deltas }, cluster.context()));
    }
    expect([us.page('ann', { ...EACH, limit: 1 }).total, eu.page('ann', { limit: 1 }).total]).toEqual([300, 300]);
  });

  it('tolerates the loss of a zone in each region, but not of a quorum', () => {
    const { us, eu } = twoRegions();
    us.crash('c1');
    eu.crash(eu.replicasOf('ann')[0]!);
    us.add('ann', 'x', EACH);
    expect(eu.list('ann')).toEqual(['x']);
    eu.crash(eu.replicasOf('ann')[1]!);
    expect(codeOf(() => us.add('ann', 'y', EACH))).toBe('STORE_QUORUM_UNAVAILABLE');
    expect(us.list('ann')).toEqual(['x']);
  });

  it('fails for a table that the regions define differently', () => {
    const overwriting = STORED_TABLES.map((table) => ({ ...table, siblings: 'latest' as const }));
    const world = testRegions({
      regions: ['us', 'eu'],
      cluster: (name) => ({ tablesOf: () => (name === 'eu' ? overwriting : undefined) }),
    });
    expect(() => world.region('us').add('ann', 'x', EACH)).toThrow(
      'table favorites is not in use in region eu, or is defined differently',
    );
  });

  it('names the region that is away, and fails at once when it is known to be down', () => {
    const { world, us } = twoRegions();
    world.cut('us', 'eu');
    world.advance(5_000);
    const prepared = us.prepare('ann', 'x', addOf(), EACH);
    world.advance(10);
    expect(prepared.error).toMatchObject({ code: 'STORE_QUORUM_UNAVAILABLE', details: { region: 'eu' } });
  });

  it('reports an unknown outcome if a region leaves before the COMMIT, and the write crosses later', () => {
    const { world, us, eu } = twoRegions();
    const { delta } = us.run(
      us.node('a1').prepare({ ...favorites('ann'), item: 'x', operation: addOf(), ...EACH }, us.context()),
    );
    world.cut('us', 'eu');
    const committed = us.commit('ann', delta!, EACH);
    world.advance(1_900);
    expect(committed.error).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN', details: { region: 'eu' } });
    world.heal();
    world.advance(3_000);
    expect(eu.list('ann')).toEqual(['x']);
  });
});
