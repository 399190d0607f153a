/** `triptych tls required` and `tls off` on a cluster that devices use. */
import { connect } from 'node:net';
import type { CommonState } from '@app/admin-api';
import { processIdentity } from '@app/store';
import { SeededRandom, systemClock, systemRandom } from '@app/time';
import { tcpNetwork, type TlsState, WireClient, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { adminCall } from '../../../libs/cluster/cluster-admin/admin-call.js';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { COMMIT } from '../../support/commit-under-test.js';
import { expectNoFailures } from '../../support/failed-requests.js';
import { localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { RecordedDevices } from '../../support/load/recorded-devices.js';

const ZONES = ['a', 'b', 'c'];

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster({ nodesPerZone: 1 });
});
afterAll(() => cluster?.end());

async function turnTls(mode: string): Promise<string | undefined> {
  const said: string[] = [];
  expect(await runOn(cluster.dataDirectory, ['tls', mode], (line) => said.push(line))).toBe(0);
  return said.at(-1);
}

/** What gateways and store nodes say of TLS. */
async function tlsStates(): Promise<unknown[]> {
  const asked = cluster.processes.filter(({ adminPort }) => adminPort !== null);
  const states = asked.map((one) =>
    adminCall<CommonState>(`${cluster.dataDirectory}/admin.token`, one, { method: 'GET', path: 'state', timeoutMs: 5_000 }),
  );
  return (await Promise.all(states)).map(({ tls }) => tls);
}

function clientOver(network: WireNetwork): WireClient {
  const { host, port } = cluster.processes.find(({ name }) => name === 'a1')!;
  const identity = processIdentity({ clusterId: cluster.clusterId, name: 'catalog-loader', role: 'gateway' });
  return new WireClient({ address: { host, port }, peer: 'a1', identity, network, clock: systemClock, random: systemRandom });
}

/** Asks a store node for the ring. */
async function ringOver(network: WireNetwork): Promise<unknown> {
  const client = clientOver(network);
  try {
    return await firstValueFrom(
      client.call('store.ring', null, {
        deadlineMs: systemClock.monotonicMs() + 5_000,
        traceId: 't',
        priority: 'read',
        principal: { kind: 'service', name: 'test' },
      }),
    );
  } finally {
    client.close();
  }
}

/** What a stranger gets who sends something else than TLS: the time until it is disconnected, ms. */
function strangerAt(port: number): Promise<number> {
  const beganMs = performance.now();
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => socket.write('GET / HTTP/1.1\r\n\r\n'));
    socket
      .on('error', () => {})
      .resume()
      .on('close', () => resolve(performance.now() - beganMs));
  });
}

it('TLS is turned on, the keys are rotated, and TLS is turned off while the cluster serves: no request of a device that tries a second gateway fails, and connections without it are refused', async () => {
  const seed = COMMIT.seed;
  const devices = new RecordedDevices({
    gateways: ZONES.map((zone) => cluster.gateway(zone)),
    users: ['ann', 'bob'],
    films: ['alien-1979', 'brazil-1985', 'contact-1997'],
    devices: [
      { level: 'QUORUM', keepsToken: false },
      { level: 'SESSION', keepsToken: true },
    ],
    random: new SeededRandom(seed),
    attempts: 2,
  });
  expect(await tlsStates()).toEqual(Array(6).fill(null));
  expect(await ringOver(tcpNetwork())).toMatchObject({ members: expect.any(Array) });
  devices.start();
  await devices.answered(20);

  const program = clientOver(tcpNetwork());
  program.connect();
  await expect(turnTls('required')).rejects.toThrow(/^a1 has 1 connection without TLS/);
  program.close();
  expect(await turnTls('required')).toBe('done: TLS between processes is required');
  expect(await tlsStates()).toEqual(Array(6).fill(expect.objectContaining({ mode: 'required', unprotectedConnections: 0 })));
  await devices.answered(20);
  await expect(ringOver(tcpNetwork())).rejects.toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED', details: { reason: 'tls' } });
  expect(await ringOver(cluster.connection.network())).toMatchObject({ members: expect.any(Array) });
  expect(await strangerAt(cluster.processes.find(({ name }) => name === 'b1')!.port)).toBeLessThan(5_000);

  const issuers = async (): Promise<string[]> => ((await tlsStates()) as TlsState[]).map(({ issuer }) => issuer!);
  const [oldIssuer] = await issuers();
  expect(await runOn(cluster.dataDirectory, ['rotate', 'all'], () => {})).toBe(0);
  expect(await issuers()).not.toContain(oldIssuer);
  await devices.answered(20);
  expect(await ringOver(cluster.connection.network())).toMatchObject({ members: expect.any(Array) });

  expect(await turnTls('off')).toBe('done: TLS between processes is off');
  expect(await tlsStates()).toEqual(Array(6).fill(null));
  await devices.answered(20);
  await devices.stop();
  await expectNoFailures(devices.givenUp);
});
