/** Lets a command call the store nodes of a production deployment through the admin port of one of them. */
import { mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Duplex, duplexPair } from 'node:stream';
import { type CommandCertificate, writeTlsDirectory } from '@app/cluster-agent';
import { type Address, backupConfiguration, type Environment, textOfAddresses } from '@app/environment';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { plainSockets, tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';
import type { EntryPoint } from './entry-point.js';

export interface WireAccess {
  variables(): Environment;
  network(): WireNetwork;
}

/** @throws CommandError if the credential is read-only, or the cluster needs a certificate that it cannot issue */
export async function tunneledWire(entry: EntryPoint, environment: Environment): Promise<WireAccess> {
  const { clusterId, node, caller, replicationFactor, tls, managesCertificates, processes } = await entry.describe();
  if (caller.role === 'read-only' || caller.role === 'gateway')
    throw new CommandError(`${caller.name} has the role ${caller.role}, and this command needs the role admin`);
  if (tls === 'required' && !managesCertificates && !environment['TRIPTYCH_TLS_DIR'])
    throw new CommandError(
      'the cluster uses certificates from your own CA: set TRIPTYCH_TLS_DIR and TRIPTYCH_NODE_ID to one of them',
    );
  const stores = processes.filter(({ role }) => role === 'store');
  // During a migration from Cassandra, the store nodes are the target.
  const seedsVariable = environment['TRIPTYCH_ENGINE'] === 'cassandra' ? 'TRIPTYCH_MIGRATE_SEEDS' : 'TRIPTYCH_SEEDS';
  const variables: Environment = {
    ...environment,
    TRIPTYCH_CLUSTER_ID: clusterId,
    TRIPTYCH_ZONE: stores.find(({ name }) => name === node)?.zone,
    [seedsVariable]: textOfAddresses(stores.flatMap(({ address }) => address ?? [])),
    TRIPTYCH_REPLICATION_FACTOR: String(replicationFactor),
    TRIPTYCH_TLS: tls === 'required' ? tls : 'off',
    ...(tls === 'required' && managesCertificates && (await certificateVariables(entry))),
  };
  const dial = (address: Address): Duplex => dialThrough(entry, address);
  return {
    variables: () => variables,
    network() {
      const { tls: files } = backupConfiguration(variables);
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

/** Keeps the certificate in a private directory until the process exits. */
async function certificateVariables(entry: EntryPoint): Promise<Environment> {
  const issued = await entry.call<CommandCertificate>({ method: 'POST', path: 'certificates', timeoutMs: 5_000 });
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-tls-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  writeTlsDirectory(directory, issued);
  return { TRIPTYCH_TLS_DIR: directory, TRIPTYCH_NODE_ID: issued.name };
}

/** Returns a stream at once, as a socket would be. It buffers what is written until the tunnel is open. */
function dialThrough(entry: EntryPoint, address: Address): Duplex {
  const [near, far] = duplexPair();
  // A socket closes when its peer ends, but a half of a pair would remain open.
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
