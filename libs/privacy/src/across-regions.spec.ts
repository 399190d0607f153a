import { describe, expect, it } from 'vitest';
import { type TestCluster, testRegions } from '@app/store/testing';
import { clientOf } from '../../store-client/src/testing/client-of-cluster.js';
import { openErasures } from './erasure-records.js';
import { TestUser } from './testing/test-user.js';

function userInTwoRegions() {
  const world = testRegions({ regions: ['us', 'eu'] });
  const [inUs, inEu] = world.clusters.map((cluster: TestCluster) => new TestUser(clientOf(cluster), world.clock)) as [
    TestUser,
    TestUser,
  ];
  // The first request activates the tables of declared lists.
  inUs.store.list({ table: 'user-sets', row: 'activation', limit: 1 }, inUs.context()).subscribe({ error: () => {} });
  world.advance(10_000);
  const openCount = (): number => inUs.run(openErasures(inUs.store, inUs.context)).length;
  return { world, inUs, inEu, openCount };
}

describe('an erasure in a store with two regions', () => {
  it('reaches the other region with its record', () => {
    const { world, inUs, inEu } = userInTwoRegions();
    inEu.fill('x');
    world.advance(500);
    const erasure = inUs.erase();
    world.advance(500);
    expect([inEu.items(), inEu.erasures()]).toEqual([[], [{ ...erasure, isOpen: true }]]);
  });

  it('stays open during a cut, and then removes the adds and lists that had not crossed, but no later add', () => {
    const { world, inUs, inEu, openCount } = userInTwoRegions();
    world.cut('us', 'eu');
    inEu.fill('old');
    inUs.erase();
    inEu.add('new');
    expect(inUs.sweep()).toBeGreaterThan(0);
    expect(openCount()).toBe(1);
    world.heal();
    world.advance(1_000);
    inUs.sweep();
    expect([inUs.items(), inEu.items(), openCount()]).toEqual([['new'], ['new'], 0]);
  });

  it('stays open while a replica of the other region is down, which may hold an unacknowledged add', () => {
    const { world, inUs, openCount } = userInTwoRegions();
    world.region('eu').crash('c1');
    inUs.erase();
    inUs.sweep();
    expect(openCount()).toBe(1);
  });
});
