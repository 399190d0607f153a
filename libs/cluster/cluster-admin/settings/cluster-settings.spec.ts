import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ADMIN_HOST, adminServer, type AdminHandler } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { systemRandom } from '@app/time';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { UsageError } from '@app/terminal';
import type { ClusterRecord, ProcessRecord } from '../cluster-file.js';
import { lagLines, readVersions } from './gateway-versions.js';
import { adminCall, type AdminConnection } from '../admin-call.js';
import { changeSettings, type SettingsChange } from './cluster-settings.js';

const token = randomBytes(32).toString('hex');
let directory: string;
let adminTokenFile: string;
let processes: ProcessRecord[];
const servers: { close(): Promise<unknown> }[] = [];
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-settings-'));
  adminTokenFile = path.join(directory, 'admin.token');
  writeFileSync(adminTokenFile, token, { mode: 0o600 });
  processes = [];
});
afterEach(async () => {
  for (const server of servers.splice(0)) await server.close();
  rmSync(directory, { recursive: true });
});

interface FakeGateway {
  /** Undefined for a host that is waiting for the initial members. */
  version?: number | null;
  readonly posted: unknown[];
}

/**
 * Starts a fake gateway that reports the given settings version.
 * @param post handles a change; by default, the gateway accepts and applies the change
 */
async function gateway(name: string, version?: number | null, post?: (fake: FakeGateway) => unknown): Promise<FakeGateway> {
  const fake: FakeGateway = { ...(version !== undefined && { version }), posted: [] };
  const take = (): unknown => {
    fake.version = (fake.version ?? 0) + 1;
    return { version: fake.version, changed: [{ name: 'read-level', from: null, to: 'one' }] };
  };
  const routes: AdminHandler[] = [
    {
      method: 'GET',
      path: 'state',
      handle: () => ({ gateway: name, ...('version' in fake && { settingsVersion: fake.version }) }),
    },
    {
      method: 'POST',
      path: 'settings',
      handle(body) {
        fake.posted.push(body);
        return post === undefined ? take() : post(fake);
      },
    },
  ];
  const server = adminServer(routes, { token, random: systemRandom, log: { error: () => {} } });
  await server.listen({ host: ADMIN_HOST, port: 0 });
  servers.push(server);
  const adminPort = (server.server.address() as AddressInfo).port;
  processes.push({ name, role: 'gateway', state: 'running', adminPort } as ProcessRecord);
  return fake;
}

/** Starts a fake gateway that accepts connections and closes them without responding. */
async function silentGateway(name: string): Promise<void> {
  const server = createServer((socket) => socket.destroy()).listen(0, ADMIN_HOST);
  await once(server, 'listening');
  servers.push({ close: () => new Promise((resolve) => server.close(resolve)) });
  processes.push({ name, role: 'gateway', state: 'running', adminPort: (server.address() as AddressInfo).port } as ProcessRecord);
}

const cluster: AdminConnection = {
  status: () => Promise.resolve({ processes } as unknown as ClusterRecord),
  admin: (process, call) => adminCall(adminTokenFile, process, call),
};
const change = (set: SettingsChange['set'], reason?: string) => changeSettings(cluster, { set, reason }, 100);

it('sends a change to the gateway that knows most, and names those that do not follow', async () => {
  const [a, b] = [await gateway('gateway-a', 4), await gateway('gateway-b', 7)];
  await gateway('gateway-c');
  const { lines } = await change({ 'read-level': 'one', 'experiment.new-rows': '5%', 'user-limit': null }, 'why not');
  expect(a.posted).toEqual([]);
  expect(b.posted).toEqual([
    { set: { 'read-level': 'one', 'experiment.new-rows': '5%', 'user-limit': null }, by: expect.any(String), reason: 'why not' },
  ]);
  expect(lines).toEqual([
    'read-level: unset -> one',
    expect.stringMatching(/^version 8 of the settings is in effect on gateway-b after \d\.\d s$/),
    'gateway-a still runs version 4 of the settings, not 8: it may be cut off from the store',
    'gateway-c has not read the settings yet',
  ]);
});

it('turns to the next gateway if one fails, but not if the change is refused', async () => {
  await gateway('gateway-a', 3, () => {
    throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
  });
  const refusing = await gateway('gateway-b', 2, () => {
    throw new TriptychError('REQUEST_INVALID', 'user-limit is "0": expected more');
  });
  const last = await gateway('gateway-c', 1);
  const changing = change({ 'user-limit': '0' });
  await expect(changing).rejects.toThrow(/^user-limit is "0": expected more$/);
  await expect(changing).rejects.toBeInstanceOf(UsageError);
  expect([refusing.posted.length, last.posted.length]).toEqual([1, 0]);
});

it('says so if no gateway can do it', async () => {
  await expect(change({ a: '1' })).rejects.toThrow('no gateway responds');
  await gateway('gateway-b', 1, () => {
    throw new TriptychError('STORE_WRITE_UNCERTAIN', 'who knows');
  });
  await expect(change({ a: '1' })).rejects.toThrow(
    'the request failed on every gateway: gateway-b responded with status 503: who knows. The change may have been applied anyway: check with npx triptych settings --history',
  );
});

it('status names gateways that are lagLines, and says nothing while there are no changes', async () => {
  await gateway('gateway-a', 0);
  await gateway('gateway-b', null);
  await silentGateway('gateway-d');
  const told = async (): Promise<string[]> => lagLines(await readVersions(cluster));
  expect(await told()).toEqual([]);
  await gateway('gateway-c', 2);
  expect(await told()).toEqual([
    'gateway-a still runs version 0 of the settings, not 2: it may be cut off from the store',
    'gateway-b has not read the settings yet',
    'gateway-d does not respond: it will read the settings when it recovers',
  ]);
});
