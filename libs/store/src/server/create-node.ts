/**
 * Assembles a store node from its storage, its connections to peers and its server. `startNode` runs the result without Nest, and
 * `StoreModule` runs it as a Nest microservice.
 */
import { lastValueFrom } from 'rxjs';
import {
  type CallContext,
  ID_PATTERN,
  InvariantViolation,
  nodeId,
  PATTERNS,
  type RingMember,
  serviceContext,
  type SystemRows,
  type Tracing,
  TriptychError,
  zoneId,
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
import { diskUsageOf } from '../adapters/disk-usage.js';
import { openLmdbEngine } from '../adapters/lmdb-engine.js';
import { processIdentity } from '../adapters/process-identity.js';
import { readPurges, writePurges } from '../adapters/purge-file.js';
import { BackupMemory } from '../adapters/backup-memory.js';
import { readRestorePoint } from '../adapters/restore-point-file.js';
import { ServedBackups } from '../adapters/served-backups.js';
import { WirePeerTransport } from '../adapters/wire-peer-transport.js';
import { WireRegionTransport } from '../adapters/wire-region-transport.js';
import { zstdCompressor } from '../adapters/zstd-compressor.js';
import { allMembers, initialMembership, inLatestFormat } from '../core/membership/membership.js';
import { checkLayout, type Survival } from '../core/ring/check-layout.js';
import { digestKeyOf } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { ClusterView, type MemberAddress } from '../node/membership/cluster-view.js';
import { DiskReserve } from '../node/storage/disk-reserve.js';
import { PurgeRounds } from '../node/storage/purge-rounds.js';
import type { StoreNodeOptions } from '../node/store-node-options.js';
import { StoreNode } from '../node/store-node.js';
import type { DirectoryMemory } from '../ports/directory-memory.js';
import type { Recovery, StorageEngine } from '../ports/storage-engine.js';
import { FollowerLags } from './follower-lags.js';
import { NodeMessages } from './node-messages.js';
import { ringShareOf } from './sharing/store-usage.js';
import { Tenants } from './sharing/tenants.js';

export const DRAIN_GRACE_MS = 5_000;
const CALL_TIMEOUT_MS = 5_000;
const TABLE_NAME = /^[a-z-]{1,32}$/;

/** The zone, address and weight of a store node in a cluster's initial member list. */
export interface ClusterMember {
  readonly zone: string;
  readonly host: string;
  readonly port: number;
  /** The node's name, unique in the cluster. Defaults to the zone's name. */
  readonly node?: string;
  /** Defaults to 'local'. */
  readonly region?: string;
  /** The node's share of the rows relative to other members. Must be positive. Defaults to 1. */
  readonly weight?: number;
}

/** Configures an embedded store node, which needs only `zone`, `directory` and `tables` to run as a single-node cluster. */
export interface StartNodeOptions extends Partial<ClusterMember> {
  readonly zone: string;
  /** The node's data directory. Created if it does not exist. */
  readonly directory: string;
  /** Must be the same on every node and client of the cluster, except for tables marked `addedLater`. */
  readonly tables: readonly TableSchema[];
  /** Default: none. Applications can then use only their lists, and the disk reserve applies to every row. @internal */
  readonly systemRows?: readonly SystemRows[];
  /**
   * The cluster's initial members, identical on every node. Defaults to this node alone. A node that is not in the list waits
   * until an administrator adds it, by calling `node.members.change` on a member.
   */
  readonly members?: readonly ClusterMember[];
  /**
   * The address to listen on. Defaults to this node's entry in `members`. Without such an entry, the node listens on 127.0.0.1
   * and any free port, which is only suitable for a single-node cluster.
   */
  readonly host?: string;
  readonly port?: number;
  /** The cluster's name. Nodes and clients with a different name are rejected. Defaults to 'store'. */
  readonly clusterId?: string;
  /**
   * The store to which the cluster belongs as one region. Defaults to `clusterId`, and is fixed when the data directory is created.
   * A cluster with another cluster's store id rejects clients until it has joined that store (docs/operate/regions.md).
   */
  readonly storeId?: string;
  /** The build that this process runs, as reported to peers and clients. */
  readonly release?: string;
  /** Number of copies of each row, fixed at bootstrap. Defaults to 3, or to the number of members if that is lower. */
  readonly replicationFactor?: number;
  /**
   * The loss (a zone, a node or nothing) after which every row must still have a quorum. It is checked at startup and on
   * membership changes. Defaults to 'nothing'.
   */
  readonly survive?: Survival;
  /** An engine that the caller has already opened, for example with custom settings or by `openOrSetAside`. `stop` closes it. */
  readonly opened?: { readonly engine: StorageEngine; readonly recovery: Recovery };
  /** @internal */
  readonly directoryMemory?: DirectoryMemory | undefined;
  readonly clock?: Clock;
  /** Defaults to unencrypted TCP. Use `tlsNetwork` for TLS. */
  readonly network?: WireNetwork;
  /** Returns the network for connections to a linked cluster. It may throw while certificates are missing. Defaults to `network`. */
  readonly regionNetworkOf?: (clusterId: string) => WireNetwork;
  /** An artificial one-way delay on the connections to other regions, in ms. Defaults to 0. */
  readonly regionDelayMs?: number;
  readonly faults?: LinkFaults;
  /** Records the calls of traced requests. */
  readonly tracing?: Tracing;
  /**
   * Called for rejected peers, lost connections and failed handlers. By default, an InvariantViolation during a write is rethrown
   * as an uncaught exception, because the node must not continue after one, and everything else is ignored.
   */
  readonly report?: (report: WireReport) => void;
  /** Called when a connection to a peer opens, fails or is closed. */
  readonly onConnection?: (event: ConnectionEvent) => void;
}

/** A store node that runs in this process, with its address and the functions that drain and stop it. */
export interface RunningNode {
  readonly node: StoreNode;
  readonly address: WireAddress;
  readonly clusterId: string;
  /** The backup and point in time from which the data directory was restored, or null if it was not restored. */
  readonly restorePoint: string | null;
  readonly engine: StorageEngine;
  readonly recovery: Recovery;
  /** Removes deleted items from the node's files, by default within 7 days. */
  readonly purges: Pick<PurgeRounds, 'setLimit' | 'state'>;
  /** Absent for an engine that cannot reclaim space. @internal */
  readonly reserve?: Pick<DiskReserve, 'state'> | undefined;
  readonly server: WireServer;
  /** Creates the context for an in-process call. `timeoutMs` defaults to 5,000. */
  readonly context: (timeoutMs?: number) => CallContext;
  /** Requests received from peers, by peer and kind: `{ b1: { apply: 3 } }`. */
  readonly peerMessages: () => Record<string, Record<string, number>>;
  readonly peerCalls: () => CallAccount;
  /**
   * Sets the addresses that the nodes currently advertise, and reconnects to the peers that have moved. These addresses override
   * `members` and the addresses that nodes joined with. They are not stored, so set them again after a restart.
   */
  readonly setAddresses: (current: readonly MemberAddress[]) => void;
  /** Tells clients to use other nodes, and waits up to `graceMs` for in-flight calls to finish. */
  readonly drain: (graceMs?: number) => Promise<void>;
  /** Drains the node, then closes everything. Resolves once the storage engine is closed. */
  readonly stop: (graceMs?: number) => Promise<void>;
}

export interface CreatedNode extends RunningNode {
  /** @internal */
  readonly messages: NodeMessages;
  /** @internal */
  readonly backupMemory: BackupMemory;
  /** @internal */
  readonly tenants: Pick<Tenants, 'setLimits' | 'usage'>;
  /** @internal */
  readonly followerLags: Pick<FollowerLags, 'read'>;
  /** Records the port on which `server` listens. It differs from the configured port if that was 0. */
  readonly setPort: (port: number) => void;
}

/**
 * Returns a node whose server has no handlers, and is not listening yet. The node already connects to its peers, so the
 * caller should listen without delay. Throws the same errors as `startNode`, except for a failure to listen.
 */
export async function createNode(options: StartNodeOptions): Promise<CreatedNode> {
  const {
    tables,
    directory,
    clusterId = 'store',
    storeId = clusterId,
    clock = systemClock,
    network = tcpNetwork(),
    faults,
    report = throwInvariantViolation,
  } = options;
  const self = ringMemberOf(options);
  const members = options.members?.map(ringMemberOf) ?? [self];
  const own = members.find(({ node }) => node === self.node);
  const { replicationFactor = Math.min(3, members.length), survive = 'nothing' } = options;
  checkNames([clusterId, storeId, ...[self, ...members].flatMap(({ node, zone }) => [node, zone])], tables);
  checkMembers(members, replicationFactor, survive);

  const restorePoint = readRestorePoint(directory);
  const settings = { cutsTail: tables.some(({ durability }) => durability === 'periodic') };
  const { engine, recovery } =
    options.opened ?? openLmdbEngine({ directory, clusterId, storeId, nodeId: self.node, clock, settings });
  const identity = {
    ...processIdentity({ clusterId, name: self.node, role: 'store', tables, release: options.release }),
    restorePoint,
    storeId,
  };
  const shared = { identity, network, clock, random: systemRandom, ...(faults && { faults }) };
  const host = options.host ?? own?.host ?? self.host;
  const port = options.port ?? own?.port ?? self.port;
  const server = new WireServer({ ...shared, report, ...(options.tracing && { tracing: options.tracing }) });
  server.expectPeers(members.length - 1);
  // An automatically chosen port is not known until the server listens, so `setPort` updates both addresses.
  const address = { host, port };
  const onlyMember = { node: self.node, ...address };
  const transport = new WirePeerTransport({
    ...shared,
    self: self.node,
    members,
    ...(options.onConnection && { onConnection: options.onConnection }),
  });
  const view = new ClusterView(own ?? self, clusterId, replicationFactor, options.members === undefined ? [onlyMember] : members);
  let seeds = members;
  const reachPeers = (): void => {
    const peers = view.membership === null ? members : [...allMembers(view.membership), ...seeds];
    transport.reach(peers.map((peer) => view.located(peer)));
    server.expectPeers(new Set(peers.map(({ node }) => node)).size - 1);
  };
  const nodeOptions: StoreNodeOptions = {
    view,
    founding: own === undefined ? null : inLatestFormat(initialMembership(members, replicationFactor, survive)),
    seeds: members.map((member) => member.node),
    onMembers: reachPeers,
    engine,
    transport,
    clock,
    random: systemRandom,
    compressor: zstdCompressor,
    digestKey: digestKeyOf(storeId),
    region: { name: self.region, storeId },
    regionTransport: new WireRegionTransport({
      ...{ clusterId, clock, random: systemRandom, faults, release: options.release, onConnection: options.onConnection },
      networkOf: options.regionNetworkOf ?? (() => network),
      delayMs: options.regionDelayMs ?? 0,
    }),
    recovery,
    directoryMemory: options.directoryMemory,
    tables,
    systemRows: options.systemRows,
    hasEarlierCallers: () => server.callers().some(({ isEarlier }) => isEarlier),
  };
  let node: StoreNode;
  try {
    node = new StoreNode(nodeOptions);
  } catch (error) {
    transport.close();
    await closed(engine);
    throw error;
  }
  const tenants = new Tenants({
    clock,
    admission: node.admission,
    sizes: node.summary.sizes,
    systemRowOf: node.systemRowOf,
    ringShare: () => ringShareOf(view.ownSlots),
  });
  const backupMemory = new BackupMemory({ node, engine }, directory, !recovery.sameDirectory);
  const backups = new ServedBackups({ node, engine, directory, clock, scheduler: node.scheduler, memory: backupMemory });
  const messages = new NodeMessages(node, tenants, backups);
  const purges = new PurgeRounds({
    engine,
    clock,
    discardHints: (done) => node.discardObsoleteHints(() => node.removeOrphans(done)),
    history: readPurges(directory),
    save: (history) => writePurges(directory, history),
    stagger: systemRandom.fraction(),
  });
  for (const kind of ['hints', 'index', 'checkpoint', 'purge'] as const) node.scheduler.watchLag(kind, purges.lag);
  const reserve =
    engine.space &&
    new DiskReserve({
      engine,
      space: engine.space,
      clock,
      scheduler: node.scheduler,
      measure: () => diskUsageOf(directory),
      removals: () => node.room.removals,
      onLevel: (level) => node.room.setLevel(level),
    });

  const drain = once(async (graceMs = DRAIN_GRACE_MS) => {
    const drained = lastValueFrom(server.drain(graceMs), { defaultValue: undefined });
    // By now, clients have been told to use other nodes.
    node.endWatches();
    await drained;
  });
  const stop = once(async (graceMs) => {
    await drain(graceMs);
    await new Promise<void>((flushed) => node.regions.shipping.flush(flushed));
    backups.close();
    purges.stop();
    reserve?.stop();
    node.farewell();
    // The farewell messages are flushed at the end of this event loop iteration.
    await new Promise<void>((sent) => network.defer(sent));
    node.stop();
    transport.close();
    await closed(engine);
  });
  return {
    node,
    address,
    clusterId,
    restorePoint: restorePoint ?? null,
    engine,
    recovery,
    purges,
    tenants,
    followerLags: new FollowerLags({ node, engine, clusterId, clock }),
    reserve,
    server,
    context: (timeoutMs = CALL_TIMEOUT_MS) => serviceContext(self.node, clock.monotonicMs() + timeoutMs, 'write'),
    peerMessages: () => messages.peerCounts.counts(),
    peerCalls: () => transport.account(),
    setAddresses: (current) => {
      view.setAddresses(current);
      // Stop calling initial members that have left for good, because another node may now have their address.
      seeds = members.filter((seed) => current.some(({ node: name }) => name === seed.node));
      reachPeers();
    },
    drain,
    stop,
    messages,
    backupMemory,
    setPort: (bound) => void (address.port = onlyMember.port = bound),
  };
}

function ringMemberOf(member: Pick<StartNodeOptions, keyof ClusterMember>): RingMember {
  const { zone, node = zone, region = 'local', host = '127.0.0.1', port = 0, weight = 1 } = member;
  return { node: nodeId(node), zone: zoneId(zone), region, host, port, weight };
}

function checkNames(names: readonly string[], tables: readonly TableSchema[]): void {
  const name = names.find((text) => !ID_PATTERN.test(text));
  if (name !== undefined)
    throw invalid(`malformed name "${name}": cluster, node and zone names must be 1 to 128 characters from A-Z a-z 0-9 . _ ~ -`);
  const table = tables.find(({ name: text }) => !TABLE_NAME.test(text));
  if (table !== undefined) throw invalid(`malformed table name "${table.name}": expected 1 to 32 characters from a-z and -`);
}

function checkMembers(members: readonly RingMember[], replicationFactor: number, survive: Survival): void {
  const layout = checkLayout(members, replicationFactor, survive);
  if (!layout.ok) throw invalid(`this layout cannot hold the data: ${layout.reason}`);
  const unreachable = members.length > 1 && members.find(({ port }) => port === 0);
  if (unreachable) throw invalid(`node ${unreachable.node} needs a fixed port, so that the other members can reach it`);
}

const invalid = (message: string): TriptychError => new TriptychError('REQUEST_INVALID', message);

/** Wraps `run` so that it runs only once. Later calls return the first call's promise. */
function once(run: (graceMs?: number) => Promise<void>): (graceMs?: number) => Promise<void> {
  let settled: Promise<void> | null = null;
  return (graceMs) => (settled ??= run(graceMs));
}

const closed = (engine: StorageEngine): Promise<void> =>
  new Promise((resolve, reject) => engine.close((error) => (error === undefined ? resolve() : reject(error))));

const CHANGES_STATE: ReadonlySet<string> = new Set([
  PATTERNS.activateOverflow,
  PATTERNS.commit,
  PATTERNS.commitAll,
  PATTERNS.declareIndex,
  PATTERNS.peer,
  PATTERNS.region,
  PATTERNS.restore,
]);

/** Whether a handler broke an invariant while it may have been changing state, which the node could then replicate. */
export const isFatal = (report: WireReport): boolean =>
  report.kind === 'handler-failed' && report.error instanceof InvariantViolation && CHANGES_STATE.has(report.pattern);

function throwInvariantViolation(report: WireReport): void {
  if (!isFatal(report)) return;
  const { error } = report;
  setImmediate(() => {
    throw error;
  });
}
