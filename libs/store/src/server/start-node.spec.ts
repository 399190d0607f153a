/** Starts nodes as an application would, with real sockets and disks. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { nodeId, PATTERNS, zoneId } from '@app/contracts';
import type { MemberChange } from '@app/store';
import { connectListStore, defaultListStorePolicy } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { tlsNetwork, WireClient, type WireReport } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { processIdentity } from '../adapters/process-identity.js';
import type { ClusterMember, RunningNode, StartNodeOptions } from './create-node.js';
import { startNode } from './start-node.js';

const HOST = '127.0.0.1';
const TABLES = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 100 }] as const;
const ROW = { table: 'notes', row: 'ann' };

let directory: string;
let cleanups: (() => unknown)[];
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'start-node-'));
  cleanups = [];
});
afterEach(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup();
  rmSync(directory, { recursive: true });
});

async function started(options: Partial<StartNodeOptions> = {}): Promise<RunningNode> {
  const { zone = 'zone-a' } = options;
  const running = await startNode({ zone, directory: path.join(directory, zone), tables: TABLES, ...options });
  cleanups.push(() => running.stop(0));
  return running;
}

async function write({ node, context }: RunningNode, item: string): Promise<void> {
  const { delta } = await firstValueFrom(
    node.prepare({ ...ROW, item, operation: { kind: 'add', value: new Uint8Array(0) } }, context()),
  );
  await firstValueFrom(node.commit({ ...ROW, delta: delta! }, context()));
}

async function listed({ node, context }: RunningNode): Promise<string[]> {
  const { items } = await firstValueFrom(node.list({ ...ROW, limit: 10 }, context()));
  return items.map(({ item }) => item);
}

/** Ports that were free a moment ago. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => new Promise((resolve) => server.once('listening', resolve))));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

it('a node alone keeps what was written over a restart, on another port', async () => {
  const first = await started();
  await write(first, 'milk');
  await first.stop();
  const second = await started();
  expect(second.recovery).toMatchObject({ isNew: false, cleanStop: true });
  expect(await listed(second)).toEqual(['milk']);
});

it('[A7] has its Merkle tree and item counts at once after a clean stop', async () => {
  const tables = [{ ...TABLES[0], counted: true }];
  const first = await started({ tables });
  await write(first, 'milk');
  await vi.waitFor(() => expect(first.node.stats().summary.areCountsReady).toBe(true), 30_000);
  await first.stop();
  const { node } = await started({ tables });
  expect(node.stats().summary).toMatchObject({ isTreeReady: true, areCountsReady: true, loads: 1 });
  await vi.waitFor(() => expect(node.count({ table: 'notes', item: 'milk' }).sets).toMatchObject([{ count: 1 }]), 30_000);
});

it('refuses data with a table that it lacks, and leaves it as it was', async () => {
  const withTags = [...TABLES, { name: 'tags', siblings: 'latest', maxItemsPerRow: 10, addedLater: true }] as const;
  const first = await started({ tables: withTags });
  await vi.waitFor(() => expect(first.node.members.status().features.active).toEqual(['data format 9', 'table tags']), 10_000);
  await write(first, 'milk');
  await first.stop();
  await expect(started()).rejects.toThrow(errorWith('STORE_FAILED', 'other-format', '(table tags)'));
  const second = await started({ tables: withTags });
  expect(second.recovery.cleanStop).toBe(true);
  expect(await listed(second)).toEqual(['milk']);
});

it('a client finds it by its address, and has to agree about the tables that both have', async () => {
  const reports: WireReport[] = [];
  const running = await started({ report: (report) => reports.push(report) });
  const connect = (tables: StartNodeOptions['tables']) => {
    const { address, clusterId } = running;
    const connection = connectListStore({
      seeds: [address],
      clusterId,
      zone: zoneId('zone-a'),
      nodeName: `client-${cleanups.length}`,
      tables,
      release: '1.4.0',
    });
    cleanups.push(() => connection.close());
    return connection;
  };
  const client = connect(TABLES);
  await vi.waitFor(() => expect(client.ready()).toBe(true), 10_000);
  const add = { ...ROW, item: 'milk', operation: { kind: 'add', value: new Uint8Array(0) } } as const;
  await firstValueFrom(client.store.write(add, running.context()));
  expect(await listed(running)).toEqual(['milk']);

  const newer = connect([
    { ...TABLES[0], maxItemsPerRow: 7 },
    { name: 'more', siblings: 'latest', maxItemsPerRow: 1 },
  ]);
  await vi.waitFor(() => expect(newer.ready()).toBe(true), 10_000);
  // 'more' may exist on other nodes, because this node may not be upgraded yet. 'typo' is unknown even to the client, so no node
  // can have it.
  const requests = [
    { table: 'more', code: 'STORE_TABLE_UNKNOWN' },
    { table: 'typo', code: 'REQUEST_INVALID' },
  ];
  for (const { table, code } of requests) {
    const key = { table, row: 'ann' };
    await expect(firstValueFrom(newer.store.list({ ...key, limit: 1 }, running.context()))).rejects.toMatchObject({ code });
    await expect(firstValueFrom(newer.store.write({ ...add, ...key }, running.context()))).rejects.toMatchObject({ code });
    await expect(firstValueFrom(newer.store.get({ ...key, items: ['milk'] }, running.context()))).rejects.toMatchObject({ code });
  }
  expect(await listed(running)).toEqual(['milk']);

  const other = connect([{ ...TABLES[0], siblings: 'earliest' }]);
  await vi.waitFor(() => expect(other.state().ringFailure).toContain('schema for table notes'), 10_000);
  expect(reports).toContainEqual(
    expect.objectContaining({ kind: 'peer-refused', peer: expect.objectContaining({ role: 'gateway', release: '1.4.0' }) }),
  );
});

it('three zones with the same members are one cluster, which serves without one of them', async () => {
  const ports = await freePorts(3);
  const members = ports.map((port, i): ClusterMember => ({ zone: `zone-${'abc'[i]}`, host: HOST, port }));
  const [a, b, c] = await Promise.all(members.map(({ zone }) => started({ zone, members, survive: 'zone' })));
  await write(a!, 'milk');
  expect(await listed(b!)).toEqual(['milk']);
  await c!.stop();
  await write(b!, 'bread');
  expect(await listed(a!)).toEqual(['milk', 'bread']);
});

it('with TLS, store nodes and clients show certificates, and no client can speak as a store node', async () => {
  const certificates = path.join(directory, 'certificates');
  const processes = ['store/zone-a', 'store/zone-b', 'gateway/app'].map((text) => ({
    role: text.split('/')[0]!,
    name: text.split('/')[1]!,
  }));
  makeCertificates({ directory: certificates, clusterId: 'store', processes, nowMs: Date.now() });
  const networkOf = (i: number) =>
    tlsNetwork({ mode: 'required', directory: certificateDirectory(certificates, processes[i]!), clock: systemClock });
  const ports = await freePorts(2);
  const members = ports.map((port, i): ClusterMember => ({ zone: `zone-${'ab'[i]}`, host: HOST, port }));
  const [a, b] = await Promise.all(members.map(({ zone }, i) => started({ zone, members, network: networkOf(i) })));
  const connection = connectListStore({
    seeds: [a!.address],
    clusterId: 'store',
    zone: zoneId('zone-a'),
    nodeName: 'app',
    tables: TABLES,
    network: networkOf(2),
  });
  cleanups.push(() => connection.close());
  await vi.waitFor(() => expect(connection.ready()).toBe(true), 10_000);
  const add = { ...ROW, item: 'milk', operation: { kind: 'add', value: new Uint8Array(0) } } as const;
  await firstValueFrom(connection.store.write(add, a!.context()));
  await vi.waitFor(async () => expect(await listed(b!)).toEqual(['milk']), 10_000);

  const speaking = (role: string) => {
    const identity = processIdentity({ clusterId: 'store', name: 'app', role, tables: TABLES });
    const client = new WireClient({
      address: a!.address,
      identity,
      network: networkOf(2),
      clock: systemClock,
      random: systemRandom,
    });
    cleanups.push(() => client.close());
    return firstValueFrom(client.call(PATTERNS.peer, new Uint8Array(1), a!.context()));
  };
  await expect(speaking('store')).rejects.toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED', details: { reason: 'certificate' } });
  await expect(speaking('gateway')).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
});

it('a node that is not in the list of members joins when a member is told to let it', async () => {
  const [port, joiningPort] = await freePorts(2);
  const founder = await started({ port });
  await write(founder, 'milk');
  const joining = await started({ zone: 'zone-b', port: joiningPort, members: [{ zone: 'zone-a', host: HOST, port: port! }] });
  const member = { node: nodeId('zone-b'), zone: zoneId('zone-b'), region: 'local', host: HOST, port: joiningPort!, weight: 1 };
  const answer = await new Promise((resolve) => founder.node.members.change({ kind: 'join', member }, 'test', 10_000, resolve));
  expect(answer).toMatchObject({ ok: true });
  await vi.waitFor(() => expect(joining.node.ring().members.map(({ node }) => node)).toEqual(['zone-a', 'zone-b']), 30_000);
});

it('refuses a join at another address than the configured one, which all nodes would use', async () => {
  const [port, leavingPort, newPort] = await freePorts(3);
  const members = [
    { zone: 'zone-a', host: HOST, port: port! },
    { zone: 'zone-b', host: HOST, port: leavingPort! },
  ];
  const options = { members, replicationFactor: 1 };
  const [staying, leaving] = [await started({ zone: 'zone-a', ...options }), await started({ zone: 'zone-b', ...options })];
  const change = (wanted: MemberChange) => new Promise((resolve) => staying.node.members.change(wanted, 'test', 10_000, resolve));
  await vi.waitFor(
    async () => expect(await change({ kind: 'leave', node: nodeId('zone-b') })).toMatchObject({ ok: true }),
    10_000,
  );
  await vi.waitFor(() => expect(staying.node.members.status().epoch).toBe(3), 10_000);
  await leaving.stop();
  const member = { node: nodeId('zone-b'), zone: zoneId('zone-b'), region: 'local', host: HOST, port: newPort!, weight: 1 };
  expect(await change({ kind: 'join', member })).toEqual({
    ok: false,
    reasonCode: 'address-mismatch',
    reason: `the other nodes are configured to reach zone-b at ${HOST}:${leavingPort}, not at ${HOST}:${newPort}: use the configured address, or another name`,
  });
  await started({ zone: 'zone-b', ...options });
  expect(await change({ kind: 'join', member: { ...member, port: leavingPort! } })).toMatchObject({ ok: true });
});

it('members move to other addresses in the same epoch, and their peers and clients follow', async () => {
  const ports = await freePorts(4);
  const members = ports.slice(0, 2).map((port, i): ClusterMember => ({ zone: `zone-${'ab'[i]}`, host: HOST, port }));
  let current = members.map(({ zone, port }) => ({ node: nodeId(zone), host: HOST, port }));
  const nodes = await Promise.all(members.map(({ zone }) => started({ zone, members })));
  const ring = { ...defaultListStorePolicy.ring, refreshMs: 20, retryMs: [20, 20] } as const;
  const client = connectListStore({
    seeds: current,
    currentSeeds: () => current,
    clusterId: 'store',
    zone: zoneId('zone-a'),
    nodeName: 'app',
    tables: TABLES,
    policy: { ...defaultListStorePolicy, ring },
  });
  cleanups.push(() => client.close());
  await vi.waitFor(() => expect(client.ready()).toBe(true), 10_000);
  const move = async (at: number): Promise<void> => {
    await nodes[at]!.stop(0);
    current = current.with(at, { ...current[at]!, port: ports[at + 2]! });
    nodes[at] = await started({ zone: members[at]!.zone, members, port: ports[at + 2] });
    for (const node of nodes) node.setAddresses(current);
  };

  await move(1);
  const a = nodes[0]!;
  await vi.waitFor(() => write(a, 'milk'), 10_000);
  expect(a.node.members.status()).toMatchObject({ epoch: 1, members: current });
  expect(a.node.ring().members).toMatchObject(current);
  const member = { ...a.node.ring().members[1]!, node: nodeId('b2') };
  expect(await new Promise((resolve) => a.node.members.change({ kind: 'join', member }, 'test', 1_000, resolve))).toEqual({
    ok: false,
    reasonCode: 'address-in-use',
    reason: `${HOST}:${ports[3]} is already the address of zone-b`,
  });

  await move(0);
  await vi.waitFor(
    () => expect(client.state().nodes).toMatchObject(current.map(({ port }) => ({ address: `${HOST}:${port}` }))),
    10_000,
  );
  const list = () => firstValueFrom(client.store.list({ ...ROW, limit: 1 }, a.context()));
  expect(await vi.waitFor(list, 10_000)).toMatchObject({ items: [{ item: 'milk' }] });
});

it('stops calling an initial member that has left once the current addresses no longer list it', async () => {
  const ports = await freePorts(2);
  const members = ports.map((port, i): ClusterMember => ({ zone: `zone-${'ab'[i]}`, host: HOST, port }));
  const [a, b] = await Promise.all(members.map(({ zone }) => started({ zone, members, replicationFactor: 1 })));
  const leave = () =>
    new Promise((resolve) => a!.node.members.change({ kind: 'leave', node: b!.node.id }, 'test', 10_000, resolve));
  await vi.waitFor(async () => expect(await leave()).toMatchObject({ ok: true }), 10_000);
  await vi.waitFor(() => expect(a!.node.members.status().epoch).toBe(3), 10_000);
  expect(b!.server.callers()).toHaveLength(1);
  a!.setAddresses([{ node: a!.node.id, ...a!.address }]);
  await vi.waitFor(() => expect(b!.server.callers()).toEqual([]), 10_000);
});

it('tells its peers how far its log is when it stops', async () => {
  const ports = await freePorts(2);
  const members = ports.map((port, i): ClusterMember => ({ zone: `zone-${'ab'[i]}`, host: HOST, port }));
  const [a, b] = await Promise.all(members.map(({ zone }) => started({ zone, members })));
  const told = (): number => b!.peerMessages()['zone-a']?.['witness'] ?? 0;
  await write(a!, 'milk');
  // A node reports its position once a second. Wait for a report, so that no periodic report is due when the node stops.
  const before = told();
  await vi.waitFor(() => expect(told()).toBeGreaterThan(before), { timeout: 10_000, interval: 5 });
  await write(a!, 'bread');
  const atStop = told();
  await a!.stop();
  await vi.waitFor(() => expect(told()).toBe(atStop + 1), 2_000);
});

it('says why it cannot start, and leaves the data closed', async () => {
  const member = { zone: 'zone-a', host: HOST, port: 1 };
  const refused: [Partial<StartNodeOptions>, RegExp][] = [
    [{ zone: 'zone a' }, /malformed name "zone a"/],
    [{ tables: [{ ...TABLES[0], name: 'Notes' }] }, /malformed table name "Notes"/],
    [{ replicationFactor: 3 }, /replication factor 3 needs at least that many nodes, but there are only 1/],
    [{ members: [member, { ...member, zone: 'zone-b', port: 0 }] }, /zone-b needs a fixed port/],
  ];
  for (const [options, message] of refused) {
    await expect(started(options)).rejects.toMatchObject({ code: 'REQUEST_INVALID', message: expect.stringMatching(message) });
  }

  const [port] = await freePorts(1);
  const taken = createServer().listen(port, HOST);
  await new Promise((resolve) => taken.once('listening', resolve));
  await expect(started({ port: port! })).rejects.toMatchObject({ code: 'EADDRINUSE' });
  await new Promise((resolve) => taken.close(resolve));
  await expect(started({ port: port! })).resolves.toMatchObject({ address: { host: HOST, port } });
});
