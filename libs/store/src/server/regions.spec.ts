/** Links single-node regions over real sockets. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { nodeId, PATTERNS } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { LinkFaults, tcpNetwork, tlsNetwork, WireClient, type WireIdentity } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { processIdentity } from '../adapters/process-identity.js';
import type { RegionChange } from '../core/regions/region-change.js';
import type { RunningNode, StartNodeOptions } from './create-node.js';
import { startNode } from './start-node.js';

const TABLES = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100 }] as const;

let root: string;
let cleanups: (() => unknown)[];
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'regions-'));
  cleanups = [];
});
afterEach(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup();
  rmSync(root, { recursive: true });
});

async function started(region: string, options: Partial<StartNodeOptions> = {}): Promise<RunningNode> {
  const directory = path.join(root, region);
  const running = await startNode({
    zone: 'a1',
    region,
    clusterId: region,
    storeId: 'us',
    directory,
    tables: TABLES,
    ...options,
  });
  cleanups.push(() => running.stop(0));
  return running;
}

async function change({ node }: RunningNode, request: RegionChange): Promise<void> {
  expect(await new Promise((resolve) => node.regions.changes.change(request, 'test', 10_000, resolve))).toMatchObject({
    ok: true,
  });
}

async function link(a: RunningNode, b: RunningNode): Promise<void> {
  await change(a, { kind: 'link', link: b.node.regions.status() });
  await change(b, { kind: 'link', link: a.node.regions.status() });
}

const untilLink = ({ node }: RunningNode, status: object): Promise<void> =>
  vi.waitFor(() => expect(node.regions.status().links).toMatchObject([status]), 20_000);

function callAs(caller: Partial<WireIdentity>, { address, context, clusterId }: RunningNode, pattern: string): Promise<unknown> {
  const identity = { ...processIdentity({ clusterId, name: 'eu', role: 'region', tables: TABLES }), ...caller };
  const client = new WireClient({ address, identity, network: tcpNetwork(), clock: systemClock, random: systemRandom });
  cleanups.push(() => client.close());
  return firstValueFrom(client.call(pattern, { kind: 'ping' }, context()));
}

it('serves region messages only to a linked region, and nothing else to it', async () => {
  const [us, eu] = [await started('us'), await started('eu')];
  await expect(callAs({}, us, PATTERNS.region)).rejects.toThrow(errorWith('ACCESS_DENIED', 'not-linked', 'cluster eu'));
  await link(us, eu);
  expect(await callAs({}, us, PATTERNS.region)).toMatchObject({ kind: 'pong' });
  await expect(callAs({ role: 'gateway' }, us, PATTERNS.region)).rejects.toThrow(
    errorWith('ACCESS_DENIED', 'role-not-allowed', 'Only other regions'),
  );
  for (const pattern of Object.values(PATTERNS).filter((other) => other !== PATTERNS.region))
    await expect(callAs({}, us, pattern)).rejects.toThrow(
      errorWith('ACCESS_DENIED', 'role-not-allowed', 'Other regions may not send'),
    );
});

it('connects with a certificate from the other authority, once that certificate exists', async () => {
  const store = { role: 'store', name: 'a1' };
  const certify = (clusterId: string, process: typeof store) =>
    makeCertificates({ directory: path.join(root, `ca-${clusterId}`), clusterId, processes: [process], nowMs: Date.now() });
  const networkOf = (clusterId: string, process: typeof store) =>
    tlsNetwork({
      mode: 'required',
      directory: certificateDirectory(path.join(root, `ca-${clusterId}`), process),
      clock: systemClock,
    });
  const secured = (region: string): Promise<RunningNode> => {
    certify(region, store);
    const regionNetworkOf = (other: string) => networkOf(other, { role: 'region', name: region });
    return started(region, { network: networkOf(region, store), regionNetworkOf, regionDelayMs: 5 });
  };
  const [us, eu] = [await secured('us'), await secured('eu')];
  await link(us, eu);
  await untilLink(us, { reachable: false, problem: expect.stringContaining('cannot be used') });
  certify('eu', { role: 'region', name: 'us' });
  await untilLink(us, { reachable: true, state: 'joining' });
}, 30_000);

it("applies the faults for the other region's cluster id, but not those for a local node of the same name", async () => {
  const faults = new LinkFaults();
  const [us, eu] = [await started('us', { faults }), await started('eu')];
  faults.add({ peer: 'a1', fault: 'refuse' });
  await link(us, eu);
  await untilLink(us, { reachable: true });
  faults.add({ peer: 'eu', fault: 'refuse' });
  expect(us.node.regions.links.all[0]!.isNodeDown(nodeId('a1'))).toBe(true);
}, 30_000);

it('ships its last writes before a clean stop', async () => {
  const [us, eu] = [await started('us'), await started('eu')];
  await link(us, eu);
  await untilLink(us, { reachable: true });
  const key = { table: 'notes', row: 'ann' };
  const operation = { kind: 'add', value: new Uint8Array(0) } as const;
  const { delta } = await firstValueFrom(us.node.prepare({ ...key, item: 'x', operation }, us.context()));
  await firstValueFrom(us.node.commit({ ...key, delta: delta! }, us.context()));
  await us.stop(0);
  expect(eu.node.rows.header(key).itemCount).toBe(1);
}, 30_000);

it('keeps the directory of a new cluster from older releases, and rejects another store id', async () => {
  const identityOf = (region: string): unknown => JSON.parse(readFileSync(path.join(root, region, 'identity.json'), 'utf8'));
  const [us, eu] = [await started('us'), await started('eu')];
  await vi.waitFor(() => expect(['us', 'eu'].map(identityOf)).toMatchObject([{ format: 9 }, { format: 9 }]), 10_000);
  expect(identityOf('us')).not.toHaveProperty('storeId');
  expect(identityOf('eu')).toMatchObject({ storeId: 'us' });
  await link(us, eu);
  await expect(callAs({ role: 'store', storeId: 'eu' }, eu, PATTERNS.ring)).rejects.toThrow(
    errorWith('WIRE_HANDSHAKE_REFUSED', 'store-id'),
  );
  await eu.stop(0);
  await expect(started('eu', { storeId: 'eu' })).rejects.toThrow(errorWith('STORE_FAILED', 'other-store', 'us, not eu'));
});
