/** A cluster on several machines: its store nodes send pieces of their files (core/backup/backup-messages.ts in libs/store). */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { CommandError, commandTo } from '@app/terminal';
import type { Address, BackupConfiguration } from '@app/environment';
import { BACKUP_ROLE, PATTERNS, TriptychError, type RingMember, type RingReply } from '@app/contracts';
import { backgroundCall, processIdentity, type Mark, type MarkAnswer } from '@app/store';
import { RemoteNode, type ArchiveCipher } from '@app/store/adapters';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, tlsNetwork, WireClient, type WireIdentity, type WireNetwork } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { absentStore, type BackedUpCluster, type BackedUpStore } from './backed-up-cluster.js';
import { orRefuse } from '../storage/backup-storage.js';

const RING_TIMEOUT_MS = 3_000;
/** What `npm start` can have, where this backup may be restored without naming a layout. */
const LAYOUT_MAX = 9;

export interface WirePorts {
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  /** The most that is copied from the nodes. */
  readonly bytesPerSecond: number;
}

/** @throws CommandError if the certificates cannot be used */
export async function wirePorts(
  { clusterId, nodeId, tls }: BackupConfiguration,
  release: string | null,
  bytesPerSecond: number,
): Promise<WirePorts> {
  const identity = processIdentity({ clusterId, name: nodeId, role: BACKUP_ROLE, ...(release !== null && { release }) });
  const network =
    tls === undefined ? tcpNetwork() : await orRefuse(tls.directory, () => tlsNetwork({ ...tls, clock: systemClock }));
  return { identity, network, bytesPerSecond };
}

/** Asks for the members. @throws CommandError if no seed answers, with the reasons */
export async function clusterOverWire(
  { clusterId, seeds, secretFile, tls }: BackupConfiguration,
  ports: WirePorts,
): Promise<BackedUpCluster> {
  const { members, replicationFactor } = await ringAt(seeds, ports);
  const inZone = new Map<string, number>();
  for (const { zone } of members) inZone.set(zone, (inZone.get(zone) ?? 0) + 1);
  const run = randomUUID();
  return {
    clusterId,
    release: null,
    zones: Math.min(LAYOUT_MAX, inZone.size),
    nodesPerZone: Math.min(LAYOUT_MAX, Math.max(...inZone.values())),
    replicationFactor,
    ...(tls !== undefined && { tls: tls.mode }),
    secret: secretFile === undefined ? null : await orRefuse(secretFile, () => readFileSync(secretFile)),
    open: (cipher) => Promise.all(members.map((member) => storeOverWire(member, run, cipher, ports))),
  };
}

async function ringAt(seeds: readonly Address[], ports: WirePorts): Promise<RingReply> {
  const reasons: string[] = [];
  for (const address of seeds) {
    const client = new WireClient({ ...ports, address, clock: systemClock, random: systemRandom });
    try {
      return (await firstValueFrom(
        client.call(PATTERNS.ring, {}, backgroundCall(systemClock, 'backup', RING_TIMEOUT_MS)),
      )) as RingReply;
    } catch (error) {
      reasons.push(`${address.host}:${address.port}: ${reasonOf(error, ports)}`);
    } finally {
      client.close();
    }
  }
  throw new CommandError(`no store node answers:\n${reasons.join('\n')}`);
}

/** One that does not answer takes no part. */
async function storeOverWire(
  member: RingMember,
  run: string,
  cipher: ArchiveCipher | null,
  ports: WirePorts,
): Promise<BackedUpStore> {
  const name = member.node;
  // Also if a file is damaged.
  const isLost = (error: unknown): boolean => error instanceof TriptychError;
  let node: RemoteNode;
  try {
    node = await RemoteNode.begin({ ...ports, member, run, cipher });
  } catch (error) {
    return absentStore(name, reasonOf(error, ports));
  }
  const mark = async (sent: Mark): Promise<MarkAnswer | string> => {
    try {
      return await node.mark(sent);
    } catch (error) {
      return `${name} has not written the mark (${reasonOf(error, ports)})`;
    }
  };
  const standing = () => node.standing().catch((error: unknown) => `${name} does not respond (${reasonOf(error, ports)})`);
  return {
    name,
    standing,
    mark,
    completed: (sent) => node.completed(sent),
    copy: (...words) => node.copy(...words),
    isLost,
    close: () => node.close(),
  };
}

function reasonOf(error: unknown, { identity }: WirePorts): string {
  const { code, details, message } = error as TriptychError;
  if (code === 'ROUTE_UNKNOWN') return 'it runs an older release, which has no backups over the network: upgrade it';
  if (code !== 'WIRE_HANDSHAKE_REFUSED' || details['reason'] !== 'certificate') return message;
  const own = `${identity.role}/${identity.name}`;
  return `${message} This process is ${own}, and needs a certificate of that name: ${commandTo('certificates', own)}`;
}
