import { simCaches } from '@app/cache/testing';
import { cacheSummaryOf } from './cache-summary.js';

it('sums the reads of all gateways, and names those that cannot use a node', () => {
  const sim = simCaches();
  const caches = ['a', 'a', 'b'].map((zone) => sim.process(zone, { writeOnly: ['b'] }));
  const apps = caches.map((cache) => cache.app({ name: 'films', ttlMs: 9_000 }));
  apps[0]!.set('k', 1).subscribe();
  apps.forEach((app, at) => app.get(at === 1 ? 'missing' : 'k').subscribe());
  sim.clock.advance(10);
  sim.server('c').kill();
  sim.clock.advance(1);
  const gateways = Object.fromEntries(caches.map((cache, at) => [`g${at}`, { cache: cache.state() }]));
  expect(cacheSummaryOf({ ...gateways, old: {} })).toMatchObject({
    zones: [
      { zone: 'a', isWriteOnly: false, hitRate: 0.5, nodes: [{ address: 'a:1', downFor: [], failure: null }] },
      { zone: 'b', isWriteOnly: true, hitRate: 1 },
      { zone: 'c', nodes: [{ downFor: ['g0', 'g1', 'g2'], failure: 'reset' }] },
    ],
    apps: [{ app: 'films', reads: { hit: 1, fallback: 1, miss: 1, stale: 0 } }],
  });
  expect(cacheSummaryOf({ old: {}, new: { cache: null } })).toBeNull();
});
