/** How every command reaches a cluster, whether it is a local cluster or a production deployment. */
import { backupConfiguration, type Environment, localPath } from '@app/environment';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';
import type { AdminCall } from '@app/cluster-agent';
import { adminCall } from './admin-call.js';
import { environmentOfCluster } from './client-variables.js';
import type { ClusterRecord, ProcessRecord } from './cluster-file.js';
import { adminSocketIn, certificatesIn, secretFilesIn } from './directory-layout.js';
import { networkFor } from './operator-network.js';
import { supervisorClient } from './supervisor-client.js';
import type { SupervisorApi } from './supervisor-protocol.js';

/** How the command found the cluster. `variables` has the credential in TRIPTYCH_CLUSTER_DIR, and `seeds` has no credential. */
export type Origin =
  | { readonly kind: 'local' | 'variables' | 'seeds' }
  | { readonly kind: 'context'; readonly name: string }
  | { readonly kind: 'host'; readonly directory: string };

export interface ClusterConnection {
  readonly origin: Origin;
  /** The data directory of a local cluster; null for a production deployment. */
  readonly dataDirectory: string | null;
  /**
   * The environment variables that a gateway of this cluster uses to connect to the stores: cluster id, seeds, engines and TLS.
   */
  variables(): Environment;
  /** The network for calls to store nodes, with TLS if the cluster uses it. */
  network(): WireNetwork;
  /** @throws CommandError if the cluster is not running, or was selected by TRIPTYCH_SEEDS without a credential */
  readonly status: () => Promise<ClusterRecord>;
  /** @throws CommandError if the process rejects the call; another Error if it fails, is unreachable or times out */
  readonly admin: <T>(process: ProcessRecord, call: AdminCall) => Promise<T>;
  /**
   * Sends a call that concerns the whole cluster to any store node.
   * @throws CommandError if the call is rejected or fails. If there was a response, `cause.status` is its HTTP status.
   */
  call<T>(call: AdminCall): Promise<T>;
}

const PROBE_TIMEOUT_MS = 3_000;

/** The part of a connection that admin calls need. */
export type AdminConnection = Pick<ClusterConnection, 'status' | 'admin'>;

/**
 * Selects a cluster without a credential; commands use `openCluster`. Nothing is read or opened until a method is called.
 * @param data the value of `--data`. If it is absent, TRIPTYCH_SEEDS selects a production deployment. If both are absent, the
 *   local cluster in TRIPTYCH_DATA or `.triptych` is used.
 */
export function connectCluster(data: string | undefined, environment: Environment): ClusterConnection {
  const isLocal = data !== undefined || !environment['TRIPTYCH_SEEDS'];
  const dataDirectory = isLocal ? dataDirectoryOf(data, environment) : null;
  const variables = (): Environment => (dataDirectory === null ? environment : environmentOfCluster(dataDirectory, environment));
  const status = async (): Promise<ClusterRecord> => supervisorClient(adminSocketIn(requireAdmin(dataDirectory))).status();
  const admin: ClusterConnection['admin'] = async (process, call) =>
    adminCall(secretFilesIn(requireAdmin(dataDirectory)).adminTokenFile, process, call);
  return {
    origin: { kind: isLocal ? 'local' : 'seeds' },
    dataDirectory,
    variables,
    network: () => {
      const { clusterId, tls } = backupConfiguration(variables());
      if (dataDirectory !== null) return networkFor(tls?.mode ?? 'off', { directory: certificatesIn(dataDirectory), clusterId });
      return tls === undefined ? tcpNetwork() : tlsNetwork({ ...tls, clock: systemClock });
    },
    status,
    admin,
    call: (call) => callAnyStore({ status, admin }, call),
  };
}

/**
 * Probes all running store nodes with a read, and sends the call only to the first that responds. A call with side effects is
 * therefore sent only once.
 */
async function callAnyStore<T>({ status, admin }: AdminConnection, call: AdminCall): Promise<T> {
  const stores = (await status()).processes.filter(({ role, state }) => role === 'store' && state === 'running');
  const probe = { method: 'GET', path: 'cluster', timeoutMs: PROBE_TIMEOUT_MS } as const;
  const store = await Promise.any(stores.map((one) => admin(one, probe).then(() => one))).catch((error: AggregateError) => {
    const isOlder = error.errors.some((failure) => failure instanceof CommandError);
    const message = isOlder
      ? 'the cluster was started by an older release: stop it and start it again'
      : 'no store node responds';
    throw new CommandError(message, { cause: isOlder ? { status: 404 } : error });
  });
  return admin<T>(store, call).catch((error: Error) => {
    throw error instanceof CommandError ? error : new CommandError(error.message, { cause: error.cause });
  });
}

function requireAdmin(dataDirectory: string | null): string {
  if (dataDirectory !== null) return dataDirectory;
  throw new CommandError(
    'this command needs a credential, but TRIPTYCH_SEEDS names a production deployment without one: add --context NAME or --data DIR, or set TRIPTYCH_CLUSTER_DIR',
  );
}

/**
 * Returns a client for the supervisor, which starts and stops processes and issues access tokens.
 * @throws CommandError for a production deployment, which has no supervisor
 */
export const supervisorOf = ({ dataDirectory }: ClusterConnection): SupervisorApi =>
  supervisorClient(adminSocketIn(requireLocal(dataDirectory)));

function requireLocal(dataDirectory: string | null): string {
  if (dataDirectory !== null) return dataDirectory;
  throw new CommandError('this command needs a local cluster, but a production deployment is selected: add --data DIR');
}

/** Returns the absolute path of a local cluster's data directory. */
export function dataDirectoryOf(data: string | undefined, environment: Environment): string {
  return data === undefined ? localPath(environment['TRIPTYCH_DATA'] || '.triptych', 'TRIPTYCH_DATA') : localPath(data, '--data');
}
