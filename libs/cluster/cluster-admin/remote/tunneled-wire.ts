/** Lets a command call the store nodes of a production deployment through the admin port of one of them. */
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';
import { ADMIN_API, callTo, type ClusterDescription } from '@app/admin-api';
import { writeTlsDirectory } from '@app/cluster-agent';
import { type Address, backupConfiguration, type Environment, textOfAddresses } from '@app/environment';
import { processDirectory } from '@app/files';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { plainSockets, tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';
import type { EntryPoint } from './entry-point.js';

const FOLLOW_EVERY_MS = 5_000;
const RENEW_AFTER_MS = 30 * 24 * 60 * 60 * 1000;

export interface WireAccess {
  variables(): Environment;
  network(): WireNetwork;
}

/** @throws CommandError if the credential is read-only, or the cluster needs a certificate that it cannot issue */
export async function tunneledWire(entry: EntryPoint, environment: Environment): Promise<WireAccess> {
  let cluster = await entry.describe();
  const { clusterId, node, caller, replicationFactor, tls, managesCertificates, processes } = cluster;
  if (caller.role === 'read-only' || caller.role === 'gateway')
    throw new CommandError(`${caller.name} has the role ${caller.role}, and this command needs the role admin`);
  if (cluster.isWaitingForZones)
    throw new CommandError('the cluster is waiting for hosts in three zones: triptych status shows what is missing');
  if (tls === 'required' && !managesCertificates && !environment['TRIPTYCH_TLS_DIR'])
    throw new CommandError(
      'the cluster uses certificates from your own CA: select a certificate with TRIPTYCH_TLS_DIR and TRIPTYCH_NODE_ID',
    );
  const certificate = tls === 'required' && managesCertificates ? new OwnCertificate(entry) : null;
  await certificate?.update(cluster);
  // A continuous backup runs for months, during which nodes are replaced and the CA is rotated.
  const follow = async (): Promise<void> => {
    cluster = await entry.describe();
    await certificate?.update(cluster);
  };
  setInterval(() => void follow().catch(() => {}), FOLLOW_EVERY_MS).unref();

  // During a migration from Cassandra, the store nodes are the target.
  const seedsVariable = environment['TRIPTYCH_ENGINE'] === 'cassandra' ? 'TRIPTYCH_MIGRATE_SEEDS' : 'TRIPTYCH_SEEDS';
  const variables = (): Environment => ({
    ...environment,
    TRIPTYCH_CLUSTER_ID: clusterId,
    TRIPTYCH_ZONE: processes.find(({ name }) => name === node)?.zone,
    [seedsVariable]: textOfAddresses(cluster.processes.flatMap(({ role, address }) => (role === 'store' && address) || [])),
    TRIPTYCH_REPLICATION_FACTOR: String(replicationFactor),
    TRIPTYCH_TLS: tls === 'required' ? tls : 'off',
    ...(certificate && { TRIPTYCH_TLS_DIR: certificate.directory, TRIPTYCH_NODE_ID: certificate.name }),
  });
  const dial = (address: Address): Duplex => dialThrough(entry, address);
  return {
    variables,
    network() {
      const { tls: files } = backupConfiguration(variables());
      if (files !== undefined) return tlsNetwork({ ...files, clock: systemClock, dial });
      return tcpNetwork({
        ...plainSockets,
        connect(address, opened) {
          process.nextTick(opened);
          return dial(address) as Socket;
        },
      });
    },
  };
}

/** The command's certificate, in a private directory that is deleted when the process exits. */
class OwnCertificate {
  readonly directory = processDirectory('triptych-tls-');
  name = '';
  #issued = { authorities: '', atMs: 0 };

  constructor(private readonly entry: EntryPoint) {}

  /** Obtains a new certificate if the CAs have changed, or the current one is due for renewal. */
  async update(cluster: ClusterDescription): Promise<void> {
    const now = { authorities: cluster.authorities.join(), atMs: Date.now() };
    if (now.authorities === this.#issued.authorities && now.atMs - this.#issued.atMs < RENEW_AFTER_MS) return;
    const issued = await this.entry.call(callTo(ADMIN_API.issueCommandCertificate, { timeoutMs: 5_000 }));
    writeTlsDirectory(this.directory, issued);
    [this.name, this.#issued] = [issued.name, now];
  }
}

/** Returns a stream synchronously, as `net.connect` does. The stream buffers writes until the tunnel is open. */
function dialThrough(entry: EntryPoint, address: Address): Duplex {
  const [near, far] = duplexPair();
  // Emulate a socket, which closes when its peer ends the connection. One side of a `duplexPair` would remain open.
  near.once('end', () => near.destroy());
  entry.tunnel(address).then(
    (socket) => {
      if (near.destroyed) return void socket.destroy();
      near.once('close', () => socket.destroy());
      socket.on('error', (error) => near.destroy(error)).once('close', () => far.end());
      far.pipe(socket).pipe(far);
    },
    (error: Error) => near.destroy(error),
  );
  return near;
}
