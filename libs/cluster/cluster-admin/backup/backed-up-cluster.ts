/** Describes a cluster for a backup: its members, settings and keys, and how the backup reaches its store nodes. */
import { existsSync, readFileSync } from 'node:fs';
import { firstValueFrom } from 'rxjs';
import { ADMIN_API, type ApplicationRights, callTo } from '@app/admin-api';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { APPLICATIONS_FILE_VARIABLE, rightsOf } from '@app/cluster-agent';
import { BACKUP_ROLE, nodeId, PATTERNS, type RingMember, type RingReply, type TriptychError } from '@app/contracts';
import { type Address, backupConfiguration, type TlsMode } from '@app/environment';
import { hostsIn, backgroundCall, processIdentity } from '@app/store';
import { CommandError, commandTo, orFail } from '@app/terminal';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, tlsNetwork, WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import type { ClusterAccess } from '../admin-call.js';
import { certificatesIn, secretFilesIn } from '../directory-layout.js';

export interface BackedUpCluster {
  /** Recorded in each restore point. */
  readonly settings: {
    readonly clusterId: string;
    readonly release: string | null;
    readonly zones: number;
    readonly nodesPerZone: number;
    readonly replicationFactor: number;
    readonly tls?: TlsMode;
    readonly authKey?: string;
    readonly dataDirectory?: string;
    readonly applications?: readonly ApplicationRights[];
  };
  /** The keys that sign session tokens; null if the backup has no access to them. */
  readonly secret: Uint8Array | null;
  readonly members: readonly Pick<RingMember, 'node' | 'host' | 'port'>[];
  /** The store nodes that are known to be down, so that a run does not wait for them. */
  readonly stopped: readonly string[];
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
}

const RING_TIMEOUT_MS = 3_000;
/**
 * A local cluster has at most this many zones, and this many nodes per zone. The layout recorded in a backup is capped at this
 * number, because a restore into a local cluster uses that layout by default.
 */
const LAYOUT_MAX = 9;

export async function readLocalCluster(
  cluster: ClusterAccess,
  dataDirectory: string,
  release: string | null,
): Promise<BackedUpCluster> {
  const record = await cluster.status();
  const { clusterId, zones, nodesPerZone, replicationFactor, builds, tls = 'off', processes } = record;
  const { authKeyFile, secretFile } = secretFilesIn(dataDirectory);
  const stores = processes.filter(({ role }) => role === 'store');
  const security = { ...(record.tls && { tls }), ...(existsSync(authKeyFile) && { authKey: readFileSync(authKeyFile, 'utf8') }) };
  const directory = certificatesIn(dataDirectory);
  const network = (): WireNetwork => {
    if (tls === 'off') return tcpNetwork();
    const self = { role: BACKUP_ROLE, name: BACKUP_ROLE };
    makeCertificates({ directory, clusterId, processes: [self], nowMs: systemClock.wallMs() });
    return tlsNetwork({ mode: tls, directory: certificateDirectory(directory, self), clock: systemClock });
  };
  return {
    settings: { clusterId, release: builds?.release ?? null, zones, nodesPerZone, replicationFactor, dataDirectory, ...security },
    members: stores.map(({ name, host, port }) => ({ node: nodeId(name), host, port })),
    stopped: stores.filter(({ state }) => state !== 'running').map(({ name }) => name),
    network: await orFail(directory, network),
    secret: (await managedSecrets(cluster)) ?? (await secretsInFile(secretFile)),
    identity: identityOf(clusterId, BACKUP_ROLE, release),
  };
}

export async function readDeployment(
  cluster: ClusterAccess & { readonly hasCredential: boolean },
  release: string | null,
): Promise<BackedUpCluster> {
  const { clusterId, nodeId: name, seeds, secretFile, tls } = backupConfiguration(cluster.variables());
  const wire = {
    identity: identityOf(clusterId, name, release),
    network: await orFail('TRIPTYCH_TLS_DIR', () => cluster.network()),
  };
  const { members, replicationFactor } = await readRing(seeds, wire);
  const sizes = [...Map.groupBy(hostsIn(members), ({ zone }) => zone).values()].map(({ length }) => length);
  const layout = { zones: Math.min(LAYOUT_MAX, sizes.length), nodesPerZone: Math.min(LAYOUT_MAX, Math.max(...sizes)) };
  const applications = await applicationsOf(cluster);
  const optional = { ...(tls && { tls: tls.mode }), ...(applications.length > 0 && { applications }) };
  const settings = { clusterId, release: null, ...layout, replicationFactor, ...optional };
  const secret = (cluster.hasCredential ? await managedSecrets(cluster) : null) ?? (await secretsInFile(secretFile));
  return { ...wire, settings, secret, members, stopped: [] };
}

async function applicationsOf(cluster: ClusterAccess & { readonly hasCredential: boolean }): Promise<ApplicationRights[]> {
  const file = cluster.variables()[APPLICATIONS_FILE_VARIABLE];
  if (file) return orFail(file, () => JSON.parse(readFileSync(file, 'utf8')) as ApplicationRights[]);
  return cluster.hasCredential ? ((await cluster.status()).credentials ?? []).map(rightsOf) : [];
}

const identityOf = (clusterId: string, name: string, release: string | null): WireIdentity =>
  processIdentity({ clusterId, name, role: BACKUP_ROLE, ...(release !== null && { release }) });

/** The keys in the cluster state take precedence, because a rotation does not update the secret file. */
async function managedSecrets(cluster: ClusterAccess): Promise<Uint8Array | null> {
  try {
    const { secrets } = await cluster.call(callTo(ADMIN_API.tokenSecrets, { timeoutMs: 5_000 }));
    return Buffer.from(`${secrets.join('\n')}\n`);
  } catch (error) {
    // A store node without an agent has no cluster state.
    if (((error as Error).cause as { status?: number } | undefined)?.status === 404) return null;
    throw error;
  }
}

const secretsInFile = async (file: string | undefined): Promise<Uint8Array | null> =>
  file === undefined ? null : orFail(file, () => readFileSync(file));

/** @throws CommandError if no seed responds */
export async function readRing(
  seeds: readonly Address[],
  wire: Pick<BackedUpCluster, 'identity' | 'network'>,
): Promise<RingReply> {
  const reasons: string[] = [];
  for (const address of seeds) {
    const client = new WireClient({ ...wire, address, clock: systemClock, random: systemRandom });
    try {
      const context = backgroundCall(systemClock, 'backup', RING_TIMEOUT_MS);
      return (await firstValueFrom(client.call(PATTERNS.ring, {}, context))) as RingReply;
    } catch (error) {
      reasons.push(`${address.host}:${address.port}: ${wireFailureReason(error, wire.identity)}`);
    } finally {
      client.close();
    }
  }
  throw new CommandError(`no store node responds:\n${reasons.join('\n')}`);
}

/** Explains why a store node rejected a call of the process with this identity. */
export function wireFailureReason(error: unknown, { role, name }: WireIdentity): string {
  const { code, reasonCode, message } = error as TriptychError;
  if (code !== 'WIRE_HANDSHAKE_REFUSED' || reasonCode !== 'certificate') return message;
  return `${message} This process needs a certificate for ${role}/${name}: ${commandTo('certificates', `${role}/${name}`)}`;
}
