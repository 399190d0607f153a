/**
 * Tests the order of an upgrade's steps, and when an upgrade is rejected. The processes exist only as records and admin ports;
 * kept-builds.e2e-spec.ts uses real processes.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { zoneId } from '@app/contracts';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import {
  adminCall,
  type AdminConnection,
  type BuildsRecord,
  type ClusterRecord,
  type ProcessRecord,
  type UpgradeCommand,
} from '@app/cluster-admin';
import { buildsAtStart, upgrade, type UpgradeHost } from './upgrade.js';

type Process = { -readonly [Key in keyof ProcessRecord]: ProcessRecord[Key] };

let directory: string;
let servers: Server[];
let processes: Process[];
let host: UpgradeHost;
let cluster: AdminConnection;
let survive: 'zone' | 'node';
const allProcesses = (): ProcessRecord[] => [
  { ...processes[0]!, name: 'round-robin', role: 'round-robin', zone: null },
  ...processes,
];
/** The restarts so far, in order. `failing` holds the error of each process that is to fail at its start. */
let restarts: string[];
let failing: Record<string, string>;
/** The problems that store nodes report. By default, they report none. */
let waitingSlots: Record<string, number>;
let hints: Record<string, number>;
/** Further fields in the responses of a process. */
let reports: Record<string, object>;
let membership: { epoch: number; phase: string; next: null; members: readonly { node: string }[]; features?: object };
const all = (release: string) => ['a', 'b', 'c'].map((zone) => `zone-${zone} runs ${release}`).join(', ');

beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-upgrade-'));
  const adminTokenFile = path.join(directory, 'token');
  writeFileSync(adminTokenFile, 'secret');
  [servers, restarts, failing, waitingSlots, hints, membership] = [
    [],
    [],
    {},
    {},
    {},
    {
      epoch: 3,
      phase: 'stable',
      next: null,
      members: ['a1', 'b1', 'c1'].map((node) => ({ node, zone: `zone-${node[0]}`, region: 'local', weight: 1 })),
    },
  ];
  const names = [
    ['gateway', 'gateway-a', 'zone-a'],
    ['gateway', 'gateway-b', 'zone-b'],
    ['gateway', 'gateway-c', 'zone-c'],
    ['store', 'a1', 'zone-a'],
    ['store', 'b1', 'zone-b'],
    ['store', 'c1', 'zone-c'],
  ] as const;
  processes = await Promise.all(names.map(([role, name, zone]) => started(role, name, zone)));
  survive = 'zone';
  reports = {};
  cluster = {
    status: async () => ({ processes: allProcesses(), replicationFactor: 3 }) as unknown as ClusterRecord,
    admin: (process, call) => adminCall(adminTokenFile, process, call),
  };
  let builds: BuildsRecord = { release: 'v1', before: null, unfinished: null };
  host = {
    builds: () => builds,
    update: (change) => void (builds = { ...builds, ...change }),
    keepBuild: (release) => release,
    restart: async (chosen, release) => {
      restarts.push(`${chosen.join(' ')} ${release}`);
      const failures = chosen.flatMap((name) => {
        const failure = failing[`${name} ${release}`];
        Object.assign(
          processes.find((one) => one.name === name)!,
          { release, state: failure === undefined ? 'running' : 'exited' },
        );
        return failure ?? [];
      });
      return failures[0] ?? null;
    },
  };
});
afterEach(() => {
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
  rmSync(directory, { recursive: true });
});

async function started(role: 'gateway' | 'store', name: string, zone: string): Promise<Process> {
  const server = createServer((_, outgoing) => {
    const targets = Object.fromEntries(Object.entries(hints).map(([target, waitingCount]) => [target, { waitingCount }]));
    const store = { damagedRows: 0, slotSync: { waitingSlots: waitingSlots[name] ?? 0 }, hints: { targets }, membership };
    const peers = Object.fromEntries(['a1', 'b1', 'c1'].map((peer) => [peer, { state: 'up' }]));
    outgoing.end(JSON.stringify({ replicationFactor: 3, storage: { state: 'open' }, store, peers, ...reports[name] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  servers.push(server);
  const { port } = server.address() as AddressInfo;
  return {
    name,
    role,
    zone: zoneId(zone),
    region: 'local',
    host: '127.0.0.1',
    port,
    adminPort: port,
    dataDirectory: null,
    pid: 1,
    state: 'running',
    since: '',
    exit: null,
    release: 'v1',
  };
}

/**
 * Returns the output of an upgrade. If the upgrade fails, the last line is the reason.
 * @param build null to roll back
 */
async function run(
  build: string | null,
  { zone, ending = new AbortController() }: { zone?: string; ending?: AbortController } = {},
): Promise<string[]> {
  const said: string[] = [];
  const command: UpgradeCommand = { build, ...(zone !== undefined && { zone }) };
  const output = plainOutput((line) => said.push(line));
  await upgrade(
    { cluster, processes: allProcesses, survive, returnTimeoutMs: 100, output, signal: ending.signal },
    host,
    command,
  ).catch((error: Error) => said.push(error.message));
  return said;
}

it('restarts zone after zone, and leaves the round robin alone', async () => {
  const steps = ['a', 'b', 'c'].flatMap((zone) => [
    `zone-${zone}: restarting gateway-${zone}, ${zone}1 from v2`,
    `zone-${zone}: serving, and up to date`,
  ]);
  expect(await run('v2')).toEqual([...steps, `done: ${all('v2')}`]);
  expect(restarts).toEqual(['gateway-a a1 v2', 'gateway-b b1 v2', 'gateway-c c1 v2']);
  expect(await run('v2')).toEqual([`nothing to do: ${all('v2')}`]);
  survive = 'node';
  expect((await run('v3'))[0]).toBe(
    'warning: this cluster does not survive the loss of a zone: requests fail while processes restart',
  );
});

it('returns to the build before, once', async () => {
  expect(await run(null)).toEqual(['there is no earlier build to roll back to']);
  await run('v2');
  await run('v3');
  expect((await run(null)).at(-1)).toBe(`done: ${all('v2')}`);
  expect(await run(null)).toEqual(['there is no earlier build to roll back to']);
});

it('names a node that an interrupted `add` has left, which the others would never reach', async () => {
  processes.push(await started('store', 'b2', 'zone-b'));
  expect(await run('v2')).toEqual(['b2 is not a member: run npx triptych members remove b2']);
  expect(restarts).toEqual([]);
});

it('takes one zone if it is named', async () => {
  expect((await run('v2', { zone: 'zone-b' })).at(-1)).toBe('done: zone-a runs v1, zone-b runs v2, zone-c runs v1');
  expect(await run('v2', { zone: 'b1' })).toEqual(['there is no zone "b1": choose one of zone-a, zone-b, zone-c']);
  expect((await run(null)).at(-1)).toBe(`done: ${all('v1')}`);
});

it('ends at a zone that does not start, which a better build or the one before replaces first', async () => {
  failing = { 'b1 v2': 'b1 exited with code 3' };
  const now =
    'Now zone-a runs v2, zone-b runs v2, zone-c runs v1. Repeat the command to continue, or return to v1 with: npx triptych upgrade --rollback';
  expect((await run('v2')).at(-1)).toBe(`zone-b did not come back: b1 exited with code 3. ${now}`);
  restarts = [];
  failing = { 'a1 v3': 'a1 exited with code 4' };
  expect((await run('v3')).at(-1)).toContain(
    'zone-a did not come back: a1 exited with code 4. Now zone-a runs v3, zone-b runs v3, zone-c runs v1.',
  );
  // The rollback skips v2, which never ran in all zones.
  expect((await run(null)).at(-1)).toBe(`done: ${all('v1')}`);
  expect(restarts).toEqual(['gateway-b b1 v3', 'gateway-a a1 v3', 'gateway-a a1 v1', 'gateway-b b1 v1']);
});

it.each([
  ['it has all its rows', () => (waitingSlots = { a1: 3 }), 'a1 still has to fetch 3 slots of the ring'],
  ['it has got all hints', () => (hints = { a1: 7 }), 'b1 still has 7 hints for a1'],
])('waits for a zone until %s', async (_, spoil, reason) => {
  const restart = host.restart.bind(host);
  host.restart = (names, release) => {
    if (release === 'v2') spoil();
    return restart(names, release);
  };
  expect((await run('v2')).at(-1)).toContain(
    `zone-a did not come back within 0.1 s: ${reason}. Now zone-a runs v2, zone-b runs v1`,
  );
  expect(restarts).toEqual(['gateway-a a1 v2']);
});

it('stops no zone while another is not up to date, or down', async () => {
  waitingSlots = { c1: 5 };
  expect((await run('v2')).at(-1)).toBe(
    `zone-a was not stopped within 0.1 s: c1 still has to fetch 5 slots of the ring. Now ${all('v1')}. Repeat the command to continue`,
  );
  waitingSlots = {};
  processes.find(({ name }) => name === 'b1')!.state = 'exited';
  const refusal = [
    'not running: b1 (exited). Only one zone may be down at a time: start or resume these processes first, with npx triptych process',
  ];
  expect([await run('v2'), await run('v2', { zone: 'zone-a' })]).toEqual([refusal, refusal]);
  expect(restarts).toEqual([]);
  // The zone that is down can itself be upgraded.
  expect((await run('v2', { zone: 'zone-b' })).at(-1)).toBe('done: zone-a runs v1, zone-b runs v2, zone-c runs v1');
});

it('stops no zone that ok-to-stop rejects, unless the cluster was not created to survive its loss', async () => {
  reports = { 'gateway-b': { settingsVersion: 1, settings: [{ name: 'write-level', value: 'all' }] } };
  expect((await run('v2')).at(-1)).toMatch(/^zone-a was not stopped .* not ok to stop .* with write-level=all/);
  expect(restarts).toEqual([]);
  survive = 'node';
  expect((await run('v2')).at(-1)).toBe(`done: ${all('v2')}`);
});

it.each(['zone', 'node'] as const)('with --survive %s, waits even for a gateway that the cluster could spare', async (loss) => {
  survive = loss;
  servers
    .find((server) => (server.address() as AddressInfo).port === processes[2]!.port)!
    .removeAllListeners('request')
    .on('request', (request) => request.socket.destroy());
  expect((await run('v2')).at(-1)).toContain('zone-a was not stopped within 0.1 s: gateway-c does not respond');
});

it('ends at a zone that a gateway no longer reaches, and can roll that zone back', async () => {
  const restart = host.restart.bind(host);
  host.restart = (names, release) => {
    reports = release === 'v2' ? { 'gateway-b': { store: { nodes: [{ node: 'a1', connection: 'down' }] } } } : {};
    return restart(names, release);
  };
  expect((await run('v2')).at(-1)).toContain('zone-a did not come back within 0.1 s: gateway-b cannot reach a1');
  expect((await run(null)).at(-1)).toBe(`done: ${all('v1')}`);
});

it('is refused beside a membership change', async () => {
  membership = { ...membership, phase: 'joint' };
  expect(await run('v2')).toEqual(['a membership change is in progress: wait until it ends, or cancel it']);
});

it('can be interrupted between zones, and repeated', async () => {
  const ending = new AbortController();
  const restart = host.restart.bind(host);
  host.restart = (names, release) => {
    ending.abort();
    return restart(names, release);
  };
  expect((await run('v2', { ending })).at(-1)).toContain(
    'the upgrade was interrupted. Now zone-a runs v2, zone-b runs v1, zone-c runs v1.',
  );
  expect((await run('v2')).at(-1)).toBe(`done: ${all('v2')}`);
  expect(restarts).toEqual(['gateway-a a1 v2', 'gateway-b b1 v2', 'gateway-c c1 v2']);
});

it('does not go back once a feature is in use that the build before may not know', async () => {
  membership = { ...membership, phase: 'stable', features: { active: ['old'], waiting: [] } };
  await run('v2');
  membership = { ...membership, phase: 'stable', features: { active: ['old', 'table ratings'], waiting: [] } };
  const refusal = ['cannot roll back to v1: the cluster now uses table ratings, which that release may not support'];
  expect(await run(null)).toEqual(refusal);
  // Rebuilding v1 and upgrading to it is rejected too.
  expect(await run('v1')).toEqual(refusal);
});

it('after a new start, the build of the last run is the one before', () => {
  const last = (release: string, before: string | null): ClusterRecord =>
    ({
      processes,
      builds: { release, before: before === null ? null : { release: before, features: ['old'] }, unfinished: null },
    }) as unknown as ClusterRecord;
  const before = (release: string, previous: ClusterRecord | null) => buildsAtStart(release, previous).before;
  expect(before('v1', null)).toBeNull();
  expect(before('v2', last('v1', 'v0'))).toEqual({ release: 'v1', features: ['data format 9'] });
  expect(buildsAtStart('v2', { ...last('0.4.0-cde52104', null), processes: [] }).before?.features).toEqual([]);
  expect(before('v1', last('v1', 'v0'))).toEqual({ release: 'v0', features: ['old'] });
  expect(before('v0', last('v2', 'v0'))).toBeNull();
  // Only a part of the cluster ran v2.
  expect(before('v3', last('v2', 'v1'))).toEqual({ release: 'v1', features: ['old'] });
});
