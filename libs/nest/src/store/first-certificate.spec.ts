import path from 'node:path';
import { pino } from 'pino';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { newAuthority } from '@app/certificates';
import { type AgentOptions, writeTlsDirectory } from '@app/cluster-agent';
import { zoneId } from '@app/contracts';
import { ConnectionLog } from '@app/logging';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { processIdentity } from '@app/store';
import { systemClock } from '@app/time';
import { tlsNetwork, WireServer } from '@app/wire';
import { agentCluster, freePort } from '../../../cluster/cluster-agent/testing/agent-cluster.js';
import { ClusterConnection } from './cluster-connection.js';

const [host, clusterId, log] = ['127.0.0.1', 'films', pino({ enabled: false })];

/** Starts a store node with only its wire port open. The admin port, which issues certificates, opens with `openAdminPort`. */
async function storeNode(mode: 'required' | 'optional' = 'required') {
  const cluster = agentCluster();
  const directories = cluster.directoriesOf('a');
  const address = { host, port: await freePort(), adminPort: await freePort() };
  await (await cluster.init('a', { address })).stop();
  const incoming = new ConnectionLog(log, systemClock);
  const network = tlsNetwork({ mode, directory: path.join(directories.store, 'tls'), clock: systemClock });
  const identity = processIdentity({ clusterId, name: 'a1', role: 'store' });
  const server = new WireServer({ identity, network, clock: systemClock, report: (report) => incoming.incoming(report) });
  onTestFinished(() => server.close());
  await firstValueFrom(server.listen(address));

  async function startGateway() {
    const over: Partial<AgentOptions> = { tls: mode, seeds: [{ host, port: address.adminPort }] };
    const started = await cluster.start(directories.gateway, over);
    const { agent } = started;
    const options = { clusterId, zone: 'a', seeds: [address], tls: { mode, directory: path.join(directories.gateway, 'tls') } };
    const name = { name: agent.options.name, zone: zoneId('a'), release: null };
    const connection = new ClusterConnection(options, name, new LiveSettings(DEFAULT_SETTINGS), log, null, agent);
    onTestFinished(() => connection.onApplicationShutdown());
    connection.onModuleInit();
    return {
      agent,
      stop: () => connection.onApplicationShutdown().then(() => started.stop()),
      downReasons: () => [...connection.connections.connections.values()].map(({ downReason }) => downReason),
      handshakeFailures: () => [...connection.connections.handshakeFailures(), ...incoming.handshakeFailures()],
    };
  }
  const openAdminPort = () => cluster.start(directories.store, { address });
  return { cluster, directories, network, startGateway, openAdminPort };
}
const SOON = { timeout: 10_000, interval: 10 };

it('a gateway fails no handshake before it has its first certificate, even after a restart, and reports a long wait', async () => {
  const { cluster, startGateway, openAdminPort } = await storeNode();
  const startWaiting = async () => {
    const started = await startGateway();
    await expect.poll(started.downReasons, SOON).toContainEqual(expect.any(String));
    expect([started.handshakeFailures(), started.agent.problems()]).toEqual([[], []]);
    return started;
  };
  await (await startWaiting()).stop();
  const gateway = await startWaiting();
  await cluster.eventually(() =>
    expect(gateway.agent.problems()).toEqual([
      { kind: 'certificate', detail: expect.stringMatching(/first certificate: no store node has responded yet/) },
    ]),
  );

  await openAdminPort();
  await cluster.eventually(() => expect(gateway.downReasons()).toContain(null));
  expect([gateway.handshakeFailures(), gateway.agent.problems()]).toEqual([[], []]);
}, 30_000);

it('a gateway that has a certificate needs no admin port to connect, and reports a store node that it does not trust', async () => {
  const { cluster, directories, network, startGateway, openAdminPort } = await storeNode();
  const store = await openAdminPort();
  const first = await startGateway();
  await cluster.eventually(() => expect(first.downReasons()).toContain(null));
  await first.stop();
  await store.stop();
  const second = await startGateway();
  await expect.poll(second.downReasons, SOON).toContain(null);
  await second.stop();

  store.agent.state.set({ authorities: [newAuthority(clusterId, Date.now())] });
  writeTlsDirectory(path.join(directories.store, 'tls'), store.agent.issue([{ clusterId, role: 'store', name: 'a1' }])!);
  network.reload();
  const third = await startGateway();
  await expect.poll(third.handshakeFailures, SOON).toContainEqual(expect.objectContaining({ direction: 'outgoing' }));
}, 30_000);

it('a gateway connects without a certificate while TLS is optional', async () => {
  const gateway = await (await storeNode('optional')).startGateway();
  await expect.poll(gateway.downReasons, SOON).toContain(null);
}, 30_000);
