/**
 * Starts the current programs on the host directories that a release recorded: two linked regions, in data format 5 to 8. Each region
 * first runs alone, so that replication from the other region cannot hide data loss. Each test depends on the previous tests.
 */
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { openState, readIdentity } from '@app/cluster-agent';
import { systemClock } from '@app/time';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { redatedAuthority } from '../../libs/cluster/certificates/authority.js';
import { ROOT } from '../repository/source-tree.js';
import { requireCurrentBuild } from '../support/current-build.js';
import type { ExpectedOfHosts } from './record-data.js';
import { patiently, readCart, withCart } from './recorded-application.js';
import { copyOfRecord, recorded } from './records.js';
import { AS_SERVICE } from '@app/services';
import { HOSTS, hostsOf, type Region, REGIONS, TwoRegions } from './two-regions.js';

const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * The hosts renew their own certificates, but a CA expires after ten years, and an operator would have rotated it by then. If the
 * CA in the copy has expired or is about to, this function gives it new validity dates instead, and keeps its key.
 */
function extendExpiringAuthority(directory: string, region: Region): void {
  const agent = path.join(directory, `${region}-a/cluster/store`);
  const authority = openState(agent, systemClock).get('authorities')![0]!;
  if (new X509Certificate(authority.certificate).validToDate.getTime() > Date.now() + DAY_MS) return;
  const { certificate } = redatedAuthority(authority, readIdentity(agent)!.clusterId, Date.now());
  const inJson = (text: string): string => text.replaceAll('\n', '\\n');
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!/(ca\.crt|state\.json)$/.test(name)) continue;
    const text = readFileSync(path.join(directory, name), 'utf8');
    const updated = text
      .replaceAll(authority.certificate, certificate)
      .replaceAll(inJson(authority.certificate), inJson(certificate));
    writeFileSync(path.join(directory, name), updated);
  }
}

describe.each(recorded('hosts'))('the deployment in %s', (at) => {
  const expected = JSON.parse(readFileSync(path.join(ROOT, at, 'expected.json'), 'utf8')) as ExpectedOfHosts;
  const { application } = expected;
  let directory: string;
  let regions: TwoRegions;

  beforeAll(async () => {
    await requireCurrentBuild('cluster');
    directory = copyOfRecord(at);
    for (const region of REGIONS) extendExpiringAuthority(directory, region);
    regions = new TwoRegions(directory, expected.workers ?? 1);
    await regions.untilPortsAreFree();
  });
  afterAll(async () => {
    await regions.stop(HOSTS, 'SIGKILL');
    rmSync(directory, { recursive: true });
  });

  async function start(region: Region): Promise<void> {
    for (const host of hostsOf(region)) regions.serve(host);
    await regions.untilHealthy(hostsOf(region), 'ready');
  }

  async function expectAllData(region: Region): Promise<void> {
    expect(expected.reads.length).toBeGreaterThan(5);
    for (const host of hostsOf(region)) {
      for (const { request, body } of expected.reads) {
        const response = await regions.retriedRequest(host, { ...request, headers: { Consistency: 'all', ...request.headers } });
        expect(response, `${host} ${request.path}`).toMatchObject({ status: 200, body });
      }
    }
    if (application) expect(await withCart(application.credentials[region], readCart)).toEqual(application.cart);
  }

  it('serves all data in the added region, and accepts the cursors and session tokens of both regions', async () => {
    await start('eu');
    await expectAllData('eu');
    await regions.stop(hostsOf('eu'), 'SIGTERM');
  });

  it('serves all data in the first region, and accepts the cursors and session tokens of both regions', async () => {
    await start('us');
    await expectAllData('us');
  });

  it("accepts the operator's credential, and has its runtime settings", async () => {
    const { settings } = JSON.parse(await regions.triptych('settings', '--json', '--context', 'us')) as {
      settings: { name: string; value: string }[];
    };
    expect(Object.fromEntries(settings.map(({ name, value }) => [name, value]))).toMatchObject(expected.settings);
  });

  it('accepts a retry token, and does not bring back the film that was removed after the first attempt', async () => {
    expect((await regions.retriedRequest('us-b', expected.retry)).status).toBe(200);
    await expectAllData('us');
  });

  it.runIf(application)("merges a new update with the recorded ones, through the application's credential", () =>
    withCart(application!.credentials.us, async (cart) => {
      await patiently(() => cart.update({ user: 'ann', item: 'emma', fields: { quantity: 9 } }, AS_SERVICE));
      expect(await readCart(cart)).toEqual({ ...application!.cart, emma: { ...application!.cart['emma'], quantity: 9 } });
    }),
  );

  it('replicates in both directions without a new link', async () => {
    await start('eu');
    for (const [from, to] of [
      ['us-a', 'eu-c'],
      ['eu-a', 'us-c'],
    ] as const) {
      const favorite = { path: `/v1/users/cleo/favorites/from-${from}` };
      expect((await regions.retriedRequest(from, { ...favorite, method: 'PUT' })).status).toBeLessThan(300);
      await regions.until(`${to} has the write of ${from}`, async () => (await regions.request(to, favorite)).status === 200);
    }
  });
});
