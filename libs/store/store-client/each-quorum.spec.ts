import { describe, expect, it } from 'vitest';
import type { ConsistencyLevel } from '@app/contracts';
import { addOf, codeOf, favorites, testRegions } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';

function gatewayInUs() {
  const world = testRegions({ regions: ['us', 'eu'] });
  const us = world.region('us');
  const { store } = clientOf(us);
  const add = (item: string, level: ConsistencyLevel, fallback?: ConsistencyLevel) =>
    us.run(store.write({ ...favorites('ann'), item, operation: addOf(), level, fallback }, us.context(2_000))).achieved;
  return { world, us, eu: world.region('eu'), store, add };
}

describe('the store client at EACH_QUORUM', () => {
  it('neither hedges nor falls back while the other region responds', () => {
    const { us, eu, store, add } = gatewayInUs();
    expect(add('x', 'EACH_QUORUM', 'QUORUM')).toMatchObject({ level: 'EACH_QUORUM', fallback: false });
    const batch = { ...favorites('ann'), add: [{ item: 'y', value: Buffer.of() }], remove: ['x'], level: 'EACH_QUORUM' } as const;
    us.run(store.writeAll(batch, us.context(2_000)));
    expect(eu.list('ann')).toEqual(['y']);
    us.run(store.clear({ ...favorites('ann'), level: 'EACH_QUORUM' }, us.context(2_000)));
    expect([eu.list('ann'), store.stats().hedges]).toEqual([[], 0]);
  });

  it('falls back when the other region has just gone silent', () => {
    const { world, add } = gatewayInUs();
    world.cut('us', 'eu');
    expect(add('x', 'EACH_QUORUM', 'QUORUM')).toMatchObject({ level: 'QUORUM', fallback: true });
  });

  it('fails while the other region is away, without opening the circuits that local requests need', () => {
    const { world, us, store, add } = gatewayInUs();
    world.cut('us', 'eu');
    for (let count = 0; count < 20; count++) expect(codeOf(() => add('x', 'EACH_QUORUM'))).toBe('STORE_QUORUM_UNAVAILABLE');
    expect(us.ring.members.map(({ node }) => store.health.circuit('store-read', node).state)).toEqual(Array(3).fill('closed'));
    expect(add('y', 'QUORUM').level).toBe('QUORUM');
    expect(us.list('ann')).toEqual(['y']);
  });
});
