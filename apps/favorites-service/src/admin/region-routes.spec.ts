import { expect, test, type TestContext } from 'vitest';
import { TOKEN_CALLER } from '@app/admin-api';
import type { RegionsStatus } from '@app/store';
import { WireCluster } from '../../../../libs/data-tools/backup/testing/wire-cluster.js';
import { errorWith } from '../../../../libs/contracts/src/testing/error-with.js';
import { regionRoutes } from './region-routes.js';

const EU = { name: 'eu', clusterId: 'eu-1', storeId: 'us-1', contacts: [{ node: 'a1', host: '127.0.0.1', port: 1 }] };

async function region({ onTestFinished }: TestContext, clusterId: string) {
  const cluster = await WireCluster.start({ clusterId, storeId: 'us-1', zones: ['a'] });
  onTestFinished(() => cluster.end());
  const routes = regionRoutes(cluster.nodes.get('a1')!.node, false);
  return async (path: string, body?: object): Promise<RegionsStatus> => {
    const route = routes.find((one) => one.path === path)!;
    return (await route.handle(route.body?.parse(body), {}, TOKEN_CALLER)) as RegionsStatus;
  };
}

test("links a region by the other region's status, and unlinks it", async (t) => {
  const [us, eu] = [await region(t, 'us-1'), await region(t, 'eu-1')];
  const linked = await us('regions/link', { ...(await eu('regions')), name: 'eu' });
  expect(linked).toMatchObject({ state: 'serving', links: [{ name: 'eu', clusterId: 'eu-1' }] });
  expect(await us('regions/unlink', { name: 'eu' })).toMatchObject({ epoch: linked.epoch + 1, links: [] });
});

test('rejects a link to another store, and a link to another host without TLS', async (t) => {
  const us = await region(t, 'us-1');
  await expect(us('regions/link', { ...EU, storeId: 'eu-1' })).rejects.toThrow(errorWith('MEMBERSHIP_REFUSED', 'store-id'));
  // The store id is wrong too, so that no connection is opened even if the check for TLS fails.
  const remote = { ...EU, storeId: 'eu-1', contacts: [{ node: 'a1', host: 'eu.invalid', port: 1 }] };
  await expect(us('regions/link', remote)).rejects.toThrow(errorWith('MEMBERSHIP_REFUSED', 'tls', 'eu.invalid'));
  expect((await us('regions')).links).toEqual([]);
});

test('lets a region without links serve only by force', async (t) => {
  const eu = await region(t, 'eu-1');
  await expect(eu('regions/serve', {})).rejects.toThrow(errorWith('MEMBERSHIP_REFUSED', 'not-linked'));
  expect((await eu('regions/serve', { force: true })).state).toBe('serving');
});
