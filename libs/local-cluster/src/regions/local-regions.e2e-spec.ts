import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, it } from 'vitest';
import type { ClusterHandle } from '../local-cluster.js';
import { record, states, stubClusters } from '../testing/stub-clusters.js';
import { type LocalRegions, openRegions, regionCountFor, type RegionOptions } from './local-regions.js';

const place = stubClusters();
let opened: LocalRegions | undefined;
afterEach(() => opened?.stopAtOnce());

/** Stops the regions of an earlier call. Nothing is linked, because stubs have no links. */
async function open(more: Partial<RegionOptions> = {}): Promise<[ClusterHandle, ClusterHandle]> {
  await opened?.stop();
  opened = await openRegions({ ...place.options({}, { zones: 1 }), regions: 2, regionDelayMs: 100, ...more });
  return opened.regions as [ClusterHandle, ClusterHandle];
}
const running = (region: ClusterHandle): string[] =>
  Object.keys(states(region)).filter((name) => states(region)[name] === 'running');

it('gives each region its own cluster id, and all of them one store id, the same keys and half the round trip', async () => {
  const [one, two] = await open({ auth: true });
  await two.launch();
  const variables = await (await fetch(`http://127.0.0.1:${record(two, 'a1').port}`)).json();
  expect(two.clusterId).not.toBe(one.clusterId);
  expect(variables).toMatchObject({
    TRIPTYCH_REGION: 'region-2',
    TRIPTYCH_CLUSTER_ID: two.clusterId,
    TRIPTYCH_STORE_ID: one.clusterId,
    TRIPTYCH_AUTH_AUDIENCE: one.clusterId,
    TRIPTYCH_REGION_DELAY_MS: '50',
  });
  for (const name of ['cluster.secret', 'auth.keys.json'])
    expect(readFileSync(path.join(two.dataDirectory, name))).toEqual(readFileSync(path.join(one.dataDirectory, name)));
});

it('kills and starts a region, or a part of one, through the socket of another', async () => {
  const [one, two] = await open();
  await Promise.all([one.launch(), two.launch()]);
  const { act } = one.connection.supervisor();
  await act('kill', 'region-2');
  expect([running(one), running(two)]).toEqual([['round-robin', 'gateway-a', 'a1'], []]);
  await act('start', 'region-2/zone-a');
  await act('kill', 'a1');
  expect([running(one), running(two)]).toEqual([
    ['round-robin', 'gateway-a'],
    ['gateway-a', 'a1'],
  ]);
  await expect(act('kill', 'region-3')).rejects.toThrow('there is no region "region-3": choose one of region-1, region-2');
  await expect(act('kill', 'region-2/b9')).rejects.toThrow('there is no zone, role or process "b9"');
});

it('adds regions to an existing cluster, remembers them, and deletes them only with --fresh', async () => {
  const [{ clusterId }] = await open({ regions: 1 });
  const [one, two] = await open();
  expect([one.clusterId, two.storeId]).toEqual([clusterId, clusterId]);
  expect(two.status().regions?.map(({ name }) => name)).toEqual(['local', 'region-2']);
  const count = (regions?: number, fresh = false) => regionCountFor({ dataDirectory: place.directory, fresh, regions });
  expect([count(), count(3), count(undefined, true)]).toEqual([2, 3, 1]);
  expect(() => count(1)).toThrow(/contains 2 regions, not 1/);
  expect((await open())[1].clusterId).toBe(two.clusterId);
  await open({ regions: 1, fresh: true });
  expect(existsSync(two.dataDirectory)).toBe(false);
});

it("gives a store node a certificate from the other region's authority", async () => {
  const [one, two] = await open({ tls: 'required' });
  const folder = path.join(one.dataDirectory, 'certificates/store/a1/regions', two.clusterId);
  const certificate = new X509Certificate(readFileSync(path.join(folder, 'tls.crt')));
  const authority = new X509Certificate(readFileSync(path.join(two.dataDirectory, 'certificates/ca.crt')));
  expect(certificate.subjectAltName).toContain(`triptych://${two.clusterId}/region/${one.clusterId}`);
  expect(certificate.verify(authority.publicKey)).toBe(true);
});

it('releases the first region if the second cannot be opened', async () => {
  const [, { dataDirectory }] = await open();
  await opened!.stop();
  await place.open({}, { zones: 1, dataDirectory });
  await expect(open()).rejects.toThrow(/region-2 is in use/);
  await expect(open({ fresh: true })).rejects.toThrow(/region-2 is in use/);
  await place.open({}, { zones: 1 });
});
