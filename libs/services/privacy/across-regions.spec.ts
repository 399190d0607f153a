import { describe, expect, it } from 'vitest';
import { type TestCluster, testRegions } from '@app/store/testing';
import { clientOf } from '../../store/store-client/testing/client-of-cluster.js';
import { openErasures } from './erasure-records.js';
import { sweepEngine, sweepErasure } from './dated-sweep.js';
import { applyMissedErasures } from './missed-erasures.js';
import { FAVORITES, sessionWith, TestUser } from './testing/test-user.js';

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

  it.each(['every replica is up', 'a replica is down'])('removes the adds and lists that had not crossed yet, if %s', (state) => {
    const { world, inUs, inEu } = userInTwoRegions();
    world.wan.onDelivery = ({ kind }) => kind !== 'ship';
    if (state === 'a replica is down') world.region('eu').crash('c1');
    inEu.fill('old');
    inUs.erase();
    world.advance(60_000);
    expect([inUs.items(), inEu.items()]).toEqual([[], []]);
  });

  it('is applied by date to a region that has missed it', () => {
    const [{ inUs }, { inEu }] = [userInTwoRegions(), userInTwoRegions()];
    inEu.fill('old');
    const erasure = { user: 'ann', erasedAtMs: inEu.clock.wallMs() };
    inEu.fill('new');
    expect(inEu.run(applyMissedErasures(inEu.store, [erasure], inEu.context))).toBe(1);
    expect(inEu.items()).toEqual(Array(5).fill('new'));
    const known = inUs.erase();
    expect(inUs.run(applyMissedErasures(inUs.store, [known], inUs.context))).toBe(0);
  });

  it('keeps a film that is added again in a region that is cut off, and reports it', () => {
    const { world, inUs, inEu, openCount } = userInTwoRegions();
    inUs.add('x');
    inUs.add('y');
    world.advance(500);
    world.cut('us', 'eu');
    inUs.erase();
    world.advance(5_000);
    inEu.add('x');
    world.heal();
    inUs.sweep();
    inEu.sweep();
    expect([inUs.items(), inEu.items(), openCount(), inUs.keptItems()]).toEqual([['x'], ['x'], 0, 1]);
  });

  it('is visible to its session in the other region at once', () => {
    const { world, inUs, inEu } = userInTwoRegions();
    inUs.add('x');
    world.advance(500);
    world.wan.onDelivery = ({ kind }) => kind !== 'ship';
    const session = sessionWith();
    inUs.erase(inUs.store, session);
    expect(inEu.run(inEu.store.list({ ...FAVORITES, limit: 9, seen: session.seen }, inEu.context())).items).toEqual([]);
  });

  it('removes everything that its session has seen in a region that is cut off, but no later add', () => {
    const { world, inUs, inEu } = userInTwoRegions();
    world.cut('us', 'eu');
    inEu.add('old');
    const { seen } = inEu.run(inEu.store.list({ ...FAVORITES, limit: 9 }, inEu.context()));
    inUs.erase(inUs.store, sessionWith(seen));
    inEu.add('new');
    expect(inUs.sweep()).toBeGreaterThan(0);
    world.heal();
    inUs.sweep();
    expect([inUs.items(), inEu.items(), inUs.keptItems()]).toEqual([['new'], ['new'], 0]);
  });

  it('of an older release stays open during a cut, and then removes the adds and lists that had not crossed', () => {
    const { world, inUs, inEu, openCount } = userInTwoRegions();
    world.cut('us', 'eu');
    inEu.fill('old');
    inUs.eraseAsOlderRelease();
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

describe('an import that closed an erasure of an older release in one region, while the other region still has it open', () => {
  function importedInUs() {
    const { world, inUs, inEu } = userInTwoRegions();
    inUs.eraseAsOlderRelease();
    world.advance(500);
    world.wan.onDelivery = ({ kind }) => kind !== 'ship';
    for (const film of ['x', 'y']) inUs.add(film, { writtenAtMs: 1_000 });
    inEu.run(inEu.store.list({ ...FAVORITES, level: 'EACH_QUORUM', limit: 1 }, inEu.context()));
    const open = inEu.run(openErasures(inEu.store, inEu.context));
    expect(open).toHaveLength(1);
    return { world, inEu, stores: { store: inEu.store }, erasure: open[0]! };
  }

  it('survives a sweep in the other region', () => {
    const { inEu, stores, erasure } = importedInUs();
    inEu.run(sweepErasure(stores, erasure, inEu.context));
    expect(inEu.items()).toEqual(['x', 'y']);
  });

  it('survives a sweep at QUORUM during a partition', () => {
    const { world, inEu, stores, erasure } = importedInUs();
    world.cut('us', 'eu');
    expect(() => inEu.run(sweepEngine(stores, inEu.store, erasure, 'QUORUM', inEu.context))).toThrow(/region/);
    expect(inEu.items()).toEqual(['x', 'y']);
  });

  it('survives if the user adds an imported film again during a partition', () => {
    const { world, inEu } = importedInUs();
    world.cut('us', 'eu');
    inEu.add('x');
    expect(inEu.items().toSorted()).toEqual(['x', 'y']);
  });
});
