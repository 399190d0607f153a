/** How every command reaches a cluster, whether it is a local cluster or a production deployment. */
import { backupConfiguration, type Environment, localPath } from '@app/environment';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';
import { adminCall, type AdminCall } from './admin-call.js';
import { environmentOfCluster } from './client-variables.js';
import type { ClusterRecord, ProcessRecord } from './cluster-file.js';
import { adminSocketIn, certificatesIn, secretFilesIn } from './directory-layout.js';
import { networkFor } from './operator-network.js';
import { supervisorClient } from './supervisor-client.js';
import type { SupervisorApi } from './supervisor-protocol.js';

export interface ClusterConnection {
  /** The data directory of a local cluster; null for a production deployment. */
  readonly dataDirectory: string | null;
  /**
   * The environment variables that a gateway of this cluster uses to connect to the stores: cluster id, seeds, engines and TLS.
   */
  variables(): Environment;
  /** The network for calls to store nodes, with TLS if the cluster uses it. */
  network(): WireNetwork;
  /** @throws CommandError if the cluster is not running, or is a production deployment */
  status(): Promise<ClusterRecord>;
  /** @throws CommandError if the process rejects the call; another Error if it fails, is unreachable or times out */
  admin<T>(process: ProcessRecord, call: AdminCall): Promise<T>;
}

/** The part of a connection that admin calls need. */
export type AdminConnection = Pick<ClusterConnection, 'status' | 'admin'>;

/**
 * Selects a cluster. Nothing is read or opened until a method is called.
 * @param data the value of `--data`. If it is absent, TRIPTYCH_SEEDS selects a production deployment. If both are absent, the
 *   local cluster in TRIPTYCH_DATA or `.triptych` is used.
 */
export function connectCluster(data: string | undefined, environment: Environment): ClusterConnection {
  const isLocal = data !== undefined || !environment['TRIPTYCH_SEEDS'];
  const dataDirectory = isLocal ? dataDirectoryOf(data, environment) : null;
  const variables = (): Environment => (dataDirectory === null ? environment : environmentOfCluster(dataDirectory, environment));
  return {
    dataDirectory,
    variables,
    network: () => {
      const { clusterId, tls } = backupConfiguration(variables());
      if (dataDirectory !== null) return networkFor(tls?.mode ?? 'off', { directory: certificatesIn(dataDirectory), clusterId });
      return tls === undefined ? tcpNetwork() : tlsNetwork({ ...tls, clock: systemClock });
    },
    status: async () => supervisorClient(adminSocketIn(requireLocal(dataDirectory))).status(),
    admin: async (process, call) => adminCall(secretFilesIn(requireLocal(dataDirectory)).adminTokenFile, process, call),
  };
}

/**
 * Returns a client for the supervisor, which starts and stops processes and issues access tokens.
 * @throws CommandError for a production deployment, which has no supervisor
 */
export const supervisorOf = ({ dataDirectory }: ClusterConnection): SupervisorApi =>
  supervisorClient(adminSocketIn(requireLocal(dataDirectory)));

function requireLocal(dataDirectory: string | null): string {
  if (dataDirectory !== null) return dataDirectory;
  throw new CommandError('this command needs a local cluster, but TRIPTYCH_SEEDS names a production deployment: add --data DIR');
}

/** Returns the absolute path of a local cluster's data directory. */
export function dataDirectoryOf(data: string | undefined, environment: Environment): string {
  return data === undefined ? localPath(environment['TRIPTYCH_DATA'] || '.triptych', 'TRIPTYCH_DATA') : localPath(data, '--data');
}
