/**
 * Starts a store node: opens its data, connects to its peers, and serves clients and peers over TCP.
 *
 *     const tables = [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 1_000 }] as const;
 *     const running = await startNode({ zone: 'zone-a', directory: 'data', tables });
 *     ...
 *     await running.stop();
 *
 * `running.node` reads and writes, for the rows of which it holds a copy (examples/store-node.ts). From other processes, or with
 * more nodes than copies, use `connectListStore` of @app/store-client, with `running.address` among its seeds and the same
 * tables: it finds a replica of each row, and retries.
 *
 * This is a cluster of one node. For one over three zones, start a node in each with the same `members`:
 *
 *     const members = ['zone-a', 'zone-b', 'zone-c'].map((zone, i) => ({ zone, host: `10.0.0.${i + 1}`, port: 4000 }));
 *     await startNode({ zone: 'zone-a', directory: 'data', tables, members });
 */
import { firstValueFrom, lastValueFrom } from 'rxjs';
import {
  ID_PATTERN,
  InvariantViolation,
  nodeId,
  TriptychError,
  zoneId,
  type CallContext,
  type RingMember,
  type Tracing,
} from '@app/contracts';
import { systemClock, systemRandom, type Clock } from '@app/time';
import {
  tcpNetwork,
  WireServer,
  type CallAccount,
  type ConnectionEvent,
  type LinkFaults,
  type WireAddress,
  type WireNetwork,
  type WireReport,
} from '@app/wire';
import { openLmdbEngine } from '../adapters/lmdb-engine.js';
import { processIdentity } from '../adapters/process-identity.js';
import { readRestorePoint } from '../adapters/restore-point-file.js';
import { ServedBackups } from '../adapters/served-backups.js';
import { WirePeerTransport } from '../adapters/wire-peer-transport.js';
import { initialMembership } from '../core/membership/membership.js';
import { checkLayout, type Survival } from '../core/ring/check-layout.js';
import { digestKeyOf } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { ClusterView } from '../node/membership/cluster-view.js';
import type { StoreNodeOptions } from '../node/node-parts.js';
import { StoreNode } from '../node/store-node.js';
import type { Recovery, StorageEngine } from '../ports/storage-engine.js';
import { closedToBackups, handleBackupMessages, handlePackedMessages, handlePlainMessages } from './node-messages.js';
import { PeerMessageCounts } from './peer-message-counts.js';

export const DRAIN_GRACE_MS = 5_000;
const CALL_TIMEOUT_MS = 5_000;
const TABLE_NAME = /^[a-z-]{1,32}$/;

export interface ClusterMember {
  readonly zone: string;
  readonly host: string;
  readonly port: number;
  /** Unique in the cluster. Default: the zone's name. */
  readonly node?: string;
  /** Default: 'local'. */
  readonly region?: string;
  /** Share of the rows relative to other members, above 0. Default: 1. */
  readonly weight?: number;
}

export interface StartNodeOptions extends Partial<ClusterMember> {
  readonly zone: string;
  /** Holds the node's data. Created if it does not exist. */
  readonly directory: string;
  /** The same on every node and client of the cluster, except for tables that are `addedLater`. */
  readonly tables: readonly TableSchema[];
  /**
   * The nodes that found the cluster, the same list on each. Default: this node alone. A node that is not in the list waits until
   * an administrator lets it join (`node.members.change` at a member).
   */
  readonly members?: readonly ClusterMember[];
  /** Where to listen. Default: as in this node's entry in `members`, or else 127.0.0.1 and any free port, which only suits a single node. */
  readonly host?: string;
  readonly port?: number;
  /** Keeps clusters apart: nodes and clients of another are refused. Default: 'store'. */
  readonly clusterId?: string;
  /** The build that this process runs. Peers and clients see it. */
  readonly release?: string;
  /** Copies of each row, fixed when the cluster is founded. Default: 3, or as many as there are members. */
  readonly replicationFactor?: number;
  /** What the cluster must survive without losing a quorum: the start and later membership changes are checked. Default: 'nothing'. */
  readonly survive?: Survival;
  /** The data directory, where the caller has opened it: with other settings, say, or by openOrSetAside. `stop` closes it. */
  readonly opened?: { readonly engine: StorageEngine; readonly recovery: Recovery };
  readonly clock?: Clock;
  /** Default: TCP without encryption. `tlsNetwork` adds TLS. */
  readonly network?: WireNetwork;
  readonly faults?: LinkFaults;
  /** Records the calls of traced requests. */
  readonly tracing?: Tracing;
  /**
   * Called for refused peers, lost connections and failed handlers. The default ignores all but an InvariantViolation, which it throws
   * as an uncaught exception, because a node with a broken invariant must not go on.
   */
  readonly report?: (report: WireReport) => void;
  /** Called when a connection to a peer opens, fails or is closed. */
  readonly onConnection?: (event: ConnectionEvent) => void;
}

export interface RunningNode {
  readonly node: StoreNode;
  readonly address: WireAddress;
  readonly clusterId: string;
  /** The backup and the time from which the data directory was restored; null if it was not. */
  readonly restorePoint: string | null;
  readonly engine: StorageEngine;
  readonly recovery: Recovery;
  readonly server: WireServer;
  /** For a call that this process makes itself. @param timeoutMs how long it waits for the reply, default 5,000 */
  readonly context: (timeoutMs?: number) => CallContext;
  /** Requests received from peers, by peer and kind: `{ b1: { apply: 3 } }`. */
  readonly peerMessages: () => Record<string, Record<string, number>>;
  readonly peerCalls: () => CallAccount;
  /** Sends clients to other nodes and lets calls in flight end, for at most `graceMs`. */
  readonly drain: (graceMs?: number) => Promise<void>;
  /** Drains, then closes everything. Settles when the data is closed. */
  readonly stop: (graceMs?: number) => Promise<void>;
}

/**
 * Settles once the node listens.
 * @throws TriptychError REQUEST_INVALID when a name is malformed, the members cannot hold the data or `replicationFactor` has changed; what openLmdbEngine throws;
 * STORE_FAILED when the data uses tables that `tables` lacks; the system's error when the node cannot listen. The data is closed again.
 */
export async function startNode(options: StartNodeOptions): Promise<RunningNode> {
  const {
    tables,
    directory,
    clusterId = 'store',
    clock = systemClock,
    network = tcpNetwork(),
    faults,
    report = throwInvariantViolation,
  } = options;
  const self = ringMemberOf(options);
  const members = options.members?.map(ringMemberOf) ?? [self];
  const own = members.find(({ node }) => node === self.node);
  const { replicationFactor = Math.min(3, members.length), survive = 'nothing' } = options;
  checkNames([clusterId, ...[self, ...members].flatMap(({ node, zone }) => [node, zone])], tables);
  checkMembers(members, replicationFactor, survive);

  const restorePoint = readRestorePoint(directory);
  const settings = { cutsTail: tables.some(({ durability }) => durability === 'periodic') };
  const { engine, recovery } = options.opened ?? openLmdbEngine({ directory, clusterId, nodeId: self.node, clock, settings });
  const identity = {
    ...processIdentity({ clusterId, name: self.node, role: 'store', tables, release: options.release }),
    restorePoint,
  };
  const shared = { identity, network, clock, random: systemRandom, ...(faults && { faults }) };
  const host = options.host ?? own?.host ?? self.host;
  const port = options.port ?? own?.port ?? self.port;
  const server = new WireServer({ ...shared, report, ...(options.tracing && { tracing: options.tracing }) });
  // The node is made before it listens, and only then is a free port known.
  const address = { node: self.node, host, port };
  const transport = new WirePeerTransport({
    ...shared,
    self: self.node,
    members,
    ...(options.onConnection && { onConnection: options.onConnection }),
  });
  const nodeOptions: StoreNodeOptions = {
    view: new ClusterView(own ?? self, clusterId, replicationFactor, options.members === undefined ? [address] : members),
    founding: own === undefined ? null : initialMembership(members, replicationFactor, survive),
    seeds: members.map((member) => member.node),
    // A configured address takes precedence over the one that a node had when it joined.
    onMembers: (all) => transport.reach([...all, ...members]),
    engine,
    transport,
    clock,
    random: systemRandom,
    digestKey: digestKeyOf(clusterId),
    recovery,
    tables,
  };
  let node: StoreNode;
  try {
    node = new StoreNode(nodeOptions);
  } catch (error) {
    transport.close();
    await closed(engine);
    throw error;
  }
  const counts = new PeerMessageCounts();
  handlePackedMessages(closedToBackups(server), node, counts);
  handlePlainMessages(closedToBackups(server), node);
  const backups = new ServedBackups({ node, engine, directory, clock });
  handleBackupMessages(server, backups);

  const drain = once(async (graceMs = DRAIN_GRACE_MS) => {
    const drained = lastValueFrom(server.drain(graceMs), { defaultValue: undefined });
    // Clients have been told by now to call other nodes.
    node.endWatches();
    await drained;
  });
  const stop = once(async (graceMs) => {
    await drain(graceMs);
    backups.close();
    node.farewell();
    // Its messages are sent at the end of this turn.
    await new Promise<void>((sent) => network.defer(sent));
    node.stop();
    transport.close();
    await closed(engine);
  });
  try {
    address.port = await firstValueFrom(server.listen({ host, port }));
  } catch (error) {
    await stop(0);
    throw error;
  }
  return {
    node,
    address: { host, port: address.port },
    clusterId,
    restorePoint: restorePoint ?? null,
    engine,
    recovery,
    server,
    context: (timeoutMs = CALL_TIMEOUT_MS) => {
      const deadlineMs = clock.monotonicMs() + timeoutMs;
      return { deadlineMs, traceId: self.node, priority: 'write', principal: { kind: 'service', name: self.node } };
    },
    peerMessages: () => counts.counts(),
    peerCalls: () => transport.account(),
    drain,
    stop,
  };
}

function ringMemberOf(member: Pick<StartNodeOptions, keyof ClusterMember>): RingMember {
  const { zone, node = zone, region = 'local', host = '127.0.0.1', port = 0, weight = 1 } = member;
  return { node: nodeId(node), zone: zoneId(zone), region, host, port, weight };
}

function checkNames(names: readonly string[], tables: readonly TableSchema[]): void {
  const name = names.find((text) => !ID_PATTERN.test(text));
  if (name !== undefined)
    throw invalid(`malformed name "${name}": clusters, nodes and zones have 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
  const table = tables.find(({ name: text }) => !TABLE_NAME.test(text));
  if (table !== undefined) throw invalid(`malformed table name "${table.name}": expected 1 to 32 characters of a-z and -`);
}

function checkMembers(members: readonly RingMember[], replicationFactor: number, survive: Survival): void {
  const layout = checkLayout(members, replicationFactor, survive);
  if (!layout.ok) throw invalid(`this layout cannot hold the data: ${layout.reason}`);
  const unreachable = members.length > 1 && members.find(({ port }) => port === 0);
  if (unreachable) throw invalid(`node ${unreachable.node} needs a fixed port, so that the other members can reach it`);
}

const invalid = (message: string): TriptychError => new TriptychError('REQUEST_INVALID', message);

/** Later calls wait for the first. */
function once(run: (graceMs?: number) => Promise<void>): (graceMs?: number) => Promise<void> {
  let settled: Promise<void> | null = null;
  return (graceMs) => (settled ??= run(graceMs));
}

const closed = (engine: StorageEngine): Promise<void> =>
  new Promise((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));

function throwInvariantViolation(report: WireReport): void {
  if (report.kind !== 'handler-failed' || !(report.error instanceof InvariantViolation)) return;
  const { error } = report;
  setImmediate(() => {
    throw error;
  });
}
