/**
 * Describes a cluster for a backup, and connects to its store nodes. The nodes send their files over the wire protocol
 * (core/backup/backup-messages.ts in libs/store), both in a local cluster and in a production deployment.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { certificatesIn, secretFilesIn, type ClusterConnection, type ClusterRecord } from '@app/cluster-admin';
import { BACKUP_ROLE, nodeId, PATTERNS, type RingMember, type RingReply, type TriptychError } from '@app/contracts';
import { backupConfiguration, type Address } from '@app/environment';
import { backgroundCall, processIdentity } from '@app/store';
import { RemoteNode, type ArchiveCipher } from '@app/store/adapters';
import { CommandError, commandTo } from '@app/terminal';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, tlsNetwork, WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import type { RestorePoint } from '../format/restore-point.js';
import { orFail } from '../storage/backup-storage.js';

export interface BackedUpCluster {
  /** Recorded in each restore point. */
  readonly settings: Pick<
    RestorePoint,
    'clusterId' | 'release' | 'zones' | 'nodesPerZone' | 'replicationFactor' | 'tls' | 'authKey' | 'dataDirectory'
  >;
  /** The keys that sign session tokens; null if the backup has no access to them. */
  readonly secret: Uint8Array | null;
  readonly members: readonly Pick<RingMember, 'node' | 'host' | 'port'>[];
  /** The store nodes that are known to be down, so that a run does not wait for them. */
  readonly stopped: readonly string[];
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
}

/** The responses of the store nodes to one request. */
export interface Responses<T> {
  readonly byNode: ReadonlyMap<string, T>;
  /** For each node that is not in `byNode`, a sentence that says why it is missing. */
  readonly absences: readonly string[];
}

const RING_TIMEOUT_MS = 3_000;
/**
 * A local cluster has at most this many zones, and this many nodes per zone. The layout recorded in a backup is capped at this
 * number, because a restore into a local cluster uses that layout by default.
 */
const LAYOUT_MAX = 9;

/**
 * Reads the current members, settings and keys of a cluster.
 * @param release the release name of this build; null if unknown
 * @throws CommandError if the cluster does not respond, or its keys or certificates cannot be read
 */
export async function readCluster(connection: ClusterConnection, release: string | null): Promise<BackedUpCluster> {
  const identityOf = (clusterId: string, name: string): WireIdentity =>
    processIdentity({ clusterId, name, role: BACKUP_ROLE, ...(release !== null && { release }) });
  if (connection.dataDirectory !== null) {
    const record = await connection.status();
    const local = await readLocalCluster(record, connection.dataDirectory);
    return {
      ...local,
      secret: await readSecrets(connection, secretFilesIn(connection.dataDirectory).secretFile),
      identity: identityOf(record.clusterId, BACKUP_ROLE),
    };
  }
  const { clusterId, nodeId: name, seeds, secretFile, tls } = backupConfiguration(connection.variables());
  const wire = { identity: identityOf(clusterId, name), network: await orFail('TRIPTYCH_TLS_DIR', () => connection.network()) };
  const { members, replicationFactor } = await readRing(seeds, wire);
  const sizes = [...Map.groupBy(members, ({ zone }) => zone).values()].map(({ length }) => length);
  const layout = { zones: Math.min(LAYOUT_MAX, sizes.length), nodesPerZone: Math.min(LAYOUT_MAX, Math.max(...sizes)) };
  const settings = { clusterId, release: null, ...layout, replicationFactor, ...(tls && { tls: tls.mode }) };
  return { ...wire, settings, secret: await readSecrets(connection, secretFile), members, stopped: [] };
}

/** Prefers the keys in the cluster state, because a rotation does not update the secret file. */
async function readSecrets(connection: ClusterConnection, file: string | undefined): Promise<Uint8Array | null> {
  if (connection.origin.kind !== 'seeds') {
    try {
      const { secrets } = await connection.call<{ secrets: string[] }>({
        method: 'GET',
        path: 'token-secrets',
        timeoutMs: 5_000,
      });
      return Buffer.from(`${secrets.join('\n')}\n`);
    } catch (error) {
      // Older releases have no cluster state.
      if (((error as Error).cause as { status?: number } | undefined)?.status !== 404) throw error;
    }
  }
  return file === undefined ? null : orFail(file, () => readFileSync(file));
}

async function readLocalCluster(
  record: ClusterRecord,
  dataDirectory: string,
): Promise<Omit<BackedUpCluster, 'identity' | 'secret'>> {
  const { clusterId, zones, nodesPerZone, replicationFactor, builds, tls = 'off', processes } = record;
  const { authKeyFile } = secretFilesIn(dataDirectory);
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
  };
}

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
      reasons.push(`${address.host}:${address.port}: ${reasonOf(error, wire.identity)}`);
    } finally {
      client.close();
    }
  }
  throw new CommandError(`no store node responds:\n${reasons.join('\n')}`);
}

/**
 * Begins a backup run on every store node that responds. Call this before sending the mark (mark-nodes.ts), and close the
 * returned nodes when the run ends.
 * @param bytesPerSecond the rate limit for reading from a node
 */
export async function openNodes(
  { members, stopped, identity, network }: BackedUpCluster,
  options: { readonly cipher: ArchiveCipher | null; readonly bytesPerSecond: number },
): Promise<Responses<RemoteNode>> {
  const run = randomUUID();
  const open = async (member: (typeof members)[number]): Promise<RemoteNode | string> =>
    stopped.includes(member.node)
      ? 'it is not running'
      : RemoteNode.begin({ ...options, member, identity, network, run }).catch((error: unknown) => reasonOf(error, identity));
  const responses = { byNode: new Map<string, RemoteNode>(), absences: [] as string[] };
  for (const [index, outcome] of (await Promise.all(members.map(open))).entries()) {
    const { node } = members[index]!;
    if (typeof outcome === 'string') responses.absences.push(`${node} cannot be backed up (${outcome})`);
    else responses.byNode.set(node, outcome);
  }
  return responses;
}

function reasonOf(error: unknown, { role, name }: WireIdentity): string {
  const { code, details, message } = error as TriptychError;
  if (code === 'ROUTE_UNKNOWN') return 'it runs a release that does not support backups over the network: upgrade it';
  if (code !== 'WIRE_HANDSHAKE_REFUSED' || details['reason'] !== 'certificate') return message;
  return `${message} This process needs a certificate for ${role}/${name}: ${commandTo('certificates', `${role}/${name}`)}`;
}
