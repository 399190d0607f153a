/** The options of a `ClusterAgent`, and how they follow from the configuration of a process. */
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { type ProcessAddress, type ProcessRole, type Program, secretsIn } from '@app/admin-api';
import { type Address, type GatewayConfiguration, isLoopback, type StoreConfiguration, type TlsMode } from '@app/environment';
import { LocalSockets, workerChannel } from '@app/runtime';

export interface AgentOptions {
  /** TRIPTYCH_CLUSTER_DIR. */
  readonly directory: string;
  readonly clusterId: string;
  readonly name: string;
  readonly role: ProcessRole;
  readonly zone: string;
  readonly replicationFactor: number;
  /** Where other processes reach this one. */
  readonly address: ProcessAddress;
  /** Where the other processes of this host reach this one. Default: at `address`. */
  readonly sockets?: LocalSockets | undefined;
  /** The Unix time at which the OS process started. It distinguishes this process from a copy that has the same key. */
  readonly startedAtMs: number;
  /** Absent for Triptych's own programs. */
  readonly program?: Program | undefined;
  /** Whether this is a gateway whose variables give it access control. */
  readonly requiresTokens?: boolean;
  /** The address on which the admin port accepts TLS. */
  readonly listenHost: string;
  /** Admin ports of store nodes. If there are any, processes can enroll with the admin token. */
  readonly seeds: readonly Address[];
  readonly tls: TlsMode;
  /** Whether the agent writes the certificates for the wire to `directory/tls`. */
  readonly managesCertificates: boolean;
  readonly adminToken: () => string;
  /** Returns the keys in TRIPTYCH_SECRET_FILE, in hexadecimal. */
  readonly fileSecrets: () => readonly string[];
}

export interface AgentLog {
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
}

const ANY_ADDRESS = ['0.0.0.0', '::'];

/** Returns null if the process has no TRIPTYCH_CLUSTER_DIR. */
export function agentOptionsOf(
  configuration: StoreConfiguration | GatewayConfiguration,
  adminToken: () => string,
  program?: Program,
): AgentOptions | null {
  const { agent, clusterId, nodeId: name, zone, host, members, replicationFactor, adminPort, metrics, tls } = configuration;
  if (agent === undefined) return null;
  const [role, port] =
    'wirePort' in configuration ? (['store', configuration.wirePort] as const) : (['gateway', configuration.httpPort] as const);
  const advertised =
    agent.advertise ?? members.find(({ node }) => node === name)?.host ?? (ANY_ADDRESS.includes(host) ? hostname() : host);
  return {
    ...{ clusterId, name, role, zone, replicationFactor, adminToken, program },
    requiresTokens: 'auth' in configuration && configuration.auth !== null && !program?.isEmbedded,
    directory: agent.directory,
    seeds: agent.seeds,
    managesCertificates: agent.managesCertificates,
    address: { host: advertised, port, adminPort, ...(metrics && { metricsPort: metrics.port }) },
    sockets: hostSockets(agent.directory, role, advertised),
    startedAtMs: performance.timeOrigin,
    listenHost: host,
    tls: tls?.mode ?? 'off',
    fileSecrets: () => secretsIn(configuration.secretFile),
  };
}

/**
 * Finds the directory of a host's Unix sockets. It is inside the agent directory of the host's first store node, so whoever can
 * reach a socket can also read that node's keys.
 * Returns undefined for a process that can always reach its own address and has no workers beside it.
 * @param directory the agent directory of this process
 */
function hostSockets(directory: string, role: ProcessRole, advertised: string): LocalSockets | undefined {
  const isWorker = workerChannel() !== null;
  if (!isWorker && isLoopback(advertised)) return undefined;
  const first = isWorker ? directory.replace(/\/workers\/\d+$/, '') : directory;
  // A host has cluster/gateway and cluster/store. Without a data directory, the gateway's directory is inside the store node's.
  const beside = path.basename(first) === 'gateway' ? [path.join(first, '../store'), path.dirname(first)] : [];
  const find = (): string | undefined => {
    const store = (role === 'store' ? [first] : beside).find((one) => existsSync(path.join(one, 'identity.json')));
    return store && path.join(store, 'sockets');
  };
  return new LocalSockets(advertised, find);
}
