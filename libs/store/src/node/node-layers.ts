/**
 * Wires the components of a store node in layers, from the bottom up. Each function takes the finished layers below it, and returns them
 * with its own components. A component reaches one that is created later only through `Upcalls`. node-parts.ts stacks the layers.
 *
 * Constructors start timers and draw random numbers, so changing their order changes what every seed of the simulator does.
 */
import { map, NEVER, type Observable } from 'rxjs';
import type { CallContext, ListReply, ListRequest, NodeId, RowKey } from '@app/contracts';
import { TokenBucket, type TokenBucketPolicy } from '@app/time';
import { HybridLogicalClock } from '../core/causality/hybrid-logical-clock.js';
import {
  featuresKnown,
  featuresOnDemand,
  FORMAT_9_FEATURE,
  indexesIn,
  isTableInUse,
  OVERFLOW_FEATURE,
  UPDATES_FEATURE,
  UPSERTS_FEATURE,
} from '../core/membership/features.js';
import { regionTagOf } from '../core/regions/region-tag.js';
import { RowHasher } from '../core/row/row-header.js';
import { PERIODIC_UNSYNCED } from '../core/sync/unsynced-slots.js';
import { type SystemRowOf, systemRowsIn } from '../core/row/system-rows.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { backgroundCall, type RowPeerPorts } from './ask-peer.js';
import { dropLastBackupIfDamaged } from './backup/last-backup.js';
import { DecreeVotes } from './conditions/decree-votes.js';
import { ringOf } from './membership/cluster-view.js';
import type { RegionTransport } from '../ports/region-transport.js';
import { ANTI_ENTROPY_SETTINGS, AntiEntropy } from './repair/anti-entropy.js';
import { ClusterMembers, type ClusterMembersPorts } from './membership/cluster-members.js';
import { Coordinator } from './replication/coordinator.js';
import type { CoordinatorPorts } from './replication/coordinator-ports.js';
import { FORMAT_WITH_VOTES } from './storage/data-directory.js';
import { failureOf } from './store-error.js';
import { DynamicSnitch } from './replication/dynamic-snitch.js';
import { DotMinter } from './rows/dot-minter.js';
import { EpochOperations } from './membership/epoch-operations.js';
import { FailureDetector } from './membership/failure-detector.js';
import { HINT_SETTINGS, HintedHandoff } from './replication/hinted-handoff.js';
import { LatencyTracker } from './replication/latency-tracker.js';
import { PeerAnswers } from './replication/peer-answers.js';
import { PeerCalls } from './replication/peer-calls.js';
import { RoundTimes } from './regions/round-times.js';
import { RegionParts } from './regions/region-parts.js';
import { Replica } from './replication/replica.js';
import { ReplicaRoom } from './admission/replica-room.js';
import { WriteAdmission } from './admission/write-admission.js';
import { WriteConfirmations, WriteRelay } from './replication/write-relay.js';
import { RowRebuild } from './repair/row-rebuild.js';
import { RowRelease } from './membership/row-release.js';
import { notSynced } from './rows/row-records.js';
import { type RowListener, RowStore } from './rows/row-store.js';
import { RowSummary } from './summary/row-summary.js';
import { RowWatches } from './rows/row-watch.js';
import { allSlots, SlotSync } from './repair/slot-sync.js';
import { watchRefusal } from './rows/watch-refusal.js';
import { Witness } from './membership/witness.js';
import { SCRUB_SETTINGS, Scrubber } from './repair/scrubber.js';
import type { StoreNodeOptions } from './store-node-options.js';
import { BackgroundScheduler } from './background/background-scheduler.js';
import { RowListings } from './walk/row-listings.js';
import { TableWalker } from './walk/table-walker.js';
import { addIndexes } from './owners/declare-index.js';
import { IndexedLists } from './owners/indexed-lists.js';
import { IndexUpkeep } from './owners/index-upkeep.js';
import { Containment, isContained } from './containment.js';

/** At most one read in twenty is hedged. The burst covers the reads that go to a slow replica before the snitch demotes it. */
const HEDGE_BUDGET: TokenBucketPolicy = { perRequest: 0.05, burst: 20 };
/** Timeout of the quorum read that brings a watched row up to date. */
const OWN_READ_TIMEOUT_MS = 1_000;

const NO_REGIONS: RegionTransport = { call: () => NEVER, isDown: () => true, reach: () => {} };

/** Every call from a component to one that is created after it. A constructor may use only those that lead to a finished layer. */
export interface Upcalls {
  readonly members: () => ClusterMembers;
  readonly detector: () => FailureDetector;
  readonly isDown: (node: NodeId) => boolean;
  readonly isSuspect: (node: NodeId) => boolean;
  readonly isDirectoryKnown: () => boolean;
  readonly mayAcknowledge: () => boolean;
  readonly hasVote: SlotSync['hasVote'];
  readonly hasVoteForAll: SlotSync['hasVoteForAll'];
  readonly isSyncing: () => boolean;
  readonly syncProgress: ClusterMembersPorts['syncProgress'];
  readonly beginSync: ClusterMembersPorts['beginSync'];
  readonly sessions: () => RegionParts['sessions'];
  readonly everyRegion: () => RegionParts['everyRegion'];
  readonly shipping: () => RegionParts['shipping'];
  readonly pullReports: RegionParts['pulls']['reports'];

  readonly onEpoch: () => void;
  readonly onRowChanged: RowListener;
  readonly onRowDamaged: (key: RowKey, isNew: boolean) => void;
  readonly onRowQuarantined: (key: RowKey) => void;
  readonly onHintDropped: (target: NodeId) => void;
  readonly onDecreeOverdue: Coordinator['conditions']['finish'];
}

/** What every component may use: scheduling, fault containment, the tables, and requests to peers. */
interface BaseLayer {
  readonly options: StoreNodeOptions;
  readonly upcalls: Upcalls;
  readonly scheduler: BackgroundScheduler;
  readonly containment: Containment;
  readonly operations: EpochOperations;
  readonly tables: ReadonlyMap<string, TableSchema>;
  readonly hasTable: (table: string) => boolean;
  readonly systemRowOf: SystemRowOf;
  readonly hlc: HybridLogicalClock;
  readonly latencies: LatencyTracker;
  readonly calls: PeerCalls;
}

export function baseLayer(options: StoreNodeOptions, upcalls: Upcalls): BaseLayer {
  const { view, engine, transport, clock } = options;
  const scheduler = new BackgroundScheduler(clock);
  engine.useScheduler?.(scheduler);
  const containment = new Containment(options.onFault, upcalls.onRowQuarantined);
  const operations = new EpochOperations(containment.contain);
  const tables = new Map(options.tables.map((table) => [table.name, table]));
  const hasTable = (table: string): boolean => tables.has(table);
  const systemRowOf = systemRowsIn(options.systemRows ?? []);
  const hlc = new HybridLogicalClock();
  const latencies = new LatencyTracker(clock);
  const calls = new PeerCalls({ view, transport, clock, hlc, latencies, detector: upcalls.detector, fence: upcalls.members });
  return { options, upcalls, scheduler, containment, operations, tables, hasTable, systemRowOf, hlc, latencies, calls };
}

/** The members of the cluster, and the tables and features that they have activated. */
interface MembershipLayer extends BaseLayer {
  readonly members: ClusterMembers;
  readonly inactiveTables: ReadonlySet<string>;
  readonly indexes: IndexedLists;
  /** Returns whether a known table is active. If the table is inactive and activates on first use, starts its activation. */
  readonly requestTable: (table: string) => boolean;
  /** Returns whether one of the ROW_FEATURES is active. If not, starts its activation. */
  readonly requestFeature: (feature: string) => boolean;
}

export function membershipLayer(below: BaseLayer): MembershipLayer {
  const { options, upcalls, scheduler, tables, calls } = below;
  const { view, engine, transport, clock, random } = options;
  const inactiveTables = new Set(tables.keys());
  const indexes = new IndexedLists(engine);
  const applyMembership = (): void => {
    const { membership } = view;
    if (membership !== null) {
      const zones = membership.members.map(({ zone }) => zone);
      scheduler.takeTurnsWith(zones, view.zone);
      options.onMembers?.();
      indexes.declared(indexesIn(membership.features));
    }
    for (const table of tables.values()) if (isTableInUse(table, membership?.features ?? [])) inactiveTables.delete(table.name);
  };
  const members = new ClusterMembers({
    view,
    engine,
    clock,
    random,
    founding: options.founding,
    seeds: options.seeds ?? [],
    features: featuresKnown([...tables.values()]),
    onDemand: featuresOnDemand([...tables.values()]),
    isWithheld: (feature) => feature === OVERFLOW_FEATURE && options.hasEarlierCallers?.() === true,
    send: calls.sendUnfenced,
    isDown: upcalls.isDown,
    isDirectoryKnown: upcalls.isDirectoryKnown,
    connectTo: (member) => transport.connectTo?.(member) ?? (() => {}),
    syncProgress: upcalls.syncProgress,
    beginSync: upcalls.beginSync,
    onEpoch: () => {
      applyMembership();
      upcalls.onEpoch();
    },
    onEpochApplied: (tookMs) => upcalls.detector().epochApplied(tookMs),
  });
  applyMembership();
  const requestTable = (table: string): boolean => {
    if (!inactiveTables.has(table)) return true;
    if (tables.get(table)!.activatedByUse === true) members.demandFeatures();
    return false;
  };
  const requestFeature = (feature: string): boolean => {
    if (members.membership?.features?.includes(feature) === true) return true;
    members.demandFeatures(feature === UPSERTS_FEATURE ? [UPDATES_FEATURE, feature] : [feature]);
    return false;
  };
  return { ...below, members, inactiveTables, indexes, requestTable, requestFeature };
}

/** This node's rows, their hash tree and counts, and the rebuilding of damaged rows. */
interface RowLayer extends MembershipLayer {
  readonly rows: RowStore;
  readonly hasher: RowHasher;
  readonly siblingRuleOf: (table: string) => TableSchema['siblings'];
  readonly minter: DotMinter;
  readonly room: ReplicaRoom;
  readonly admission: WriteAdmission;
  readonly roundTimes: RoundTimes;
  readonly votes: DecreeVotes;
  readonly rebuild: RowRebuild;
  readonly summary: RowSummary;
  readonly listings: RowListings;
  readonly indexUpkeep: IndexUpkeep;
  /** The common ports of the components that exchange rows with peers. */
  readonly rowPorts: RowPeerPorts &
    Pick<StoreNodeOptions, 'view'> &
    Pick<BaseLayer, 'scheduler' | 'hasTable'> & { readonly walker: TableWalker };
}

export function rowLayer(below: MembershipLayer): RowLayer {
  const { options, upcalls, scheduler, containment, tables, hasTable, calls } = below;
  const { view, engine, clock, random } = options;
  const siblingRuleOf = (table: string): TableSchema['siblings'] => tables.get(table)?.siblings ?? 'latest';
  const roundTimes = new RoundTimes(engine, [...tables.keys()]);
  const room = new ReplicaRoom({ view, clock, send: calls.send, isDown: upcalls.isDown });
  const admission = new WriteAdmission({ view, engine, room, tables, systemRowOf: below.systemRowOf, hasVote: upcalls.hasVote });
  const minter = new DotMinter(random);
  const hasher = new RowHasher(options.digestKey);
  const rows = new RowStore(
    engine,
    hasher,
    siblingRuleOf,
    upcalls.onRowDamaged,
    upcalls.onRowChanged,
    (table) => tables.get(table)?.durability ?? 'commit',
    options.inlineRowBytes,
    containment,
    admission,
    below.indexes,
  );
  const walker = new TableWalker({ engine, scheduler, clock, contain: containment.contain });
  const rowPorts = { view, rows, clock, scheduler, walker, ask: calls.ask, hasTable };
  const listings = new RowListings({ ...rowPorts, hasher, hasVoteForAll: upcalls.hasVoteForAll });
  const hasRoom = (): boolean => room.level === 'ok' && !admission.isReadOnly;
  const indexUpkeep = new IndexUpkeep({
    ...rowPorts,
    engine,
    lists: below.indexes,
    hasRoom,
    declare: (indexes, settled) => addIndexes(below.members, indexes, 'restore', clock.wallMs(), settled),
  });
  const votes = new DecreeVotes({
    ...rowPorts,
    engine,
    digestKey: options.digestKey,
    mayVote: (key) => upcalls.hasVote(key) && upcalls.mayAcknowledge() && !admission.isReadOnly,
    onOverdue: upcalls.onDecreeOverdue,
  });
  const rebuild = new RowRebuild({ ...rowPorts, takeVotes: votes.take });
  const summary = new RowSummary(
    {
      engine,
      rows,
      hasher,
      hashKey: options.digestKey,
      clock,
      self: view.self,
      ring: () => (view.epoch === 0 ? null : ringOf(view.describe().members, view.replicationFactor)),
      countedTables: [...tables.values()].filter(({ counted }) => counted === true).map(({ name }) => name),
      hasVoteForAll: upcalls.hasVoteForAll,
      damagedRows: () => [...rebuild.damagedRows, ...containment.quarantined.values()],
      isAwaited: upcalls.isSyncing,
      isMeasured: (key) => below.systemRowOf(key)?.isAdmittedAtReserve !== true,
      scheduler,
      walker,
    },
    options.summary,
  );
  return {
    ...below,
    rows,
    hasher,
    siblingRuleOf,
    minter,
    room,
    admission,
    roundTimes,
    votes,
    rebuild,
    summary,
    listings,
    indexUpkeep,
    rowPorts,
  };
}

/** Which peers are down, and which are slow. */
interface HealthLayer extends RowLayer {
  readonly detector: FailureDetector;
  readonly snitch: DynamicSnitch;
  readonly isDown: Upcalls['isDown'];
}

export function healthLayer(below: RowLayer): HealthLayer {
  const { options, upcalls, calls, latencies } = below;
  const { view, transport, clock, random } = options;
  const { isDown, isSuspect } = upcalls;
  const snitch = new DynamicSnitch({ clock, ask: calls.ask, latencies, isDown, isSuspect });
  const detector = new FailureDetector(
    {
      clock,
      random,
      peers: () => view.peers,
      isUnconnected: (node) => transport.isDown(node),
      ping: (node, context) => calls.send(node, { kind: 'ping', from: view.self }, context, () => {}),
      onBeat: () => snitch.probe(),
      onStall: () => latencies.stalled(),
    },
    options.failureDetector,
  );
  return { ...below, detector, snitch, isDown };
}

/** Withholds this node's vote for the slots whose rows it may lack, and copies those rows from its peers. */
interface SyncLayer extends HealthLayer {
  readonly slotSync: SlotSync;
}

export function syncLayer(below: HealthLayer): SyncLayer {
  const { options, upcalls, containment, tables, calls, minter, roundTimes, rebuild, summary, rowPorts, isDown } = below;
  const { tree } = summary;
  const hasPeriodic = hasPeriodicTable(below);
  const slotSync: SlotSync = new SlotSync(
    {
      ...rowPorts,
      engine: options.engine,
      compressor: options.compressor,
      askSlots: calls.send,
      takeVotes: below.votes.take,
      onSortedPage: () => {
        // A node that only gains slots still reports the counts of its others.
        if (slotSync.isAmnesic) summary.postponeCounts();
      },
      isDown,
      // If no table is periodic now, assume that any table may have been periodic in the previous run.
      wasPeriodic: (table) => !hasPeriodic || tables.get(table)?.durability === 'periodic',
      renewActor: () => minter.renewActor(),
      onUnsynced: () => roundTimes.drop(),
      isDirectoryKnown: upcalls.isDirectoryKnown,
      tree,
      isTreeReady: () => tree.isReady,
      awaitsLostStores: options.directoryMemory !== undefined,
      // The tree excludes damaged rows, so its hashes are usable only when no row is damaged. Reading it may find damage.
      treeOver: (slots) => {
        const hashes = tree.isReady ? tree.over(slots) : null;
        if (containment.hasQuarantinedIn(slots)) return null;
        return rebuild.waitingCount === 0 ? hashes : null;
      },
    },
    options.slotSync,
  );
  return { ...below, slotSync };
}

const hasPeriodicTable = ({ tables }: BaseLayer): boolean =>
  [...tables.values()].some(({ durability }) => durability === 'periodic');

/** Finds out whether the data directory has lost writes since the last run: first from its log, and then from the peers. */
interface RecoveryLayer extends SyncLayer {
  readonly witness: Witness;
}

const NEW_DIRECTORY = { isNew: true, cleanStop: false, sameDirectory: true, isCut: false, wasPeriodic: false };

export function recoveryLayer(below: SyncLayer): RecoveryLayer {
  const { options, calls, members, slotSync } = below;
  const { view, engine, clock, random } = options;
  const { isNew, cleanStop, sameDirectory, isCut, wasPeriodic } = options.recovery ?? NEW_DIRECTORY;
  const hasPeriodic = hasPeriodicTable(below);
  if (isCut) slotSync.markUnsynced(allSlots(), 'cut-log');
  else if ((hasPeriodic || wasPeriodic) && !isNew && !cleanStop)
    slotSync.markUnsynced(allSlots(), 'unclean-stop', { scope: PERIODIC_UNSYNCED });
  const witness = new Witness({
    self: view.self,
    engine,
    clock,
    random,
    sameDirectory,
    memory: options.directoryMemory,
    peers: () => (view.peers.length > 0 ? view.witnessPeers : (options.seeds ?? [])),
    counts: (peer) => view.peers.length === 0 || view.otherHosts.includes(peer),
    witnesses: () => view.witnesses,
    ask: calls.send,
    isAmnesic: () => slotSync.isAmnesic,
    hasFormat9: () => members.membership?.features?.includes(FORMAT_9_FEATURE) === true,
    // A new cluster enters no epoch that would raise the format. A restored directory with updates does, and needs its own until then.
    onNewInFormat9() {
      if (options.recovery?.hasUpdates !== true) failureOf(() => engine.raiseFormat(FORMAT_WITH_VOTES));
    },
    forgetAll: (reason, record, settled) => {
      members.enterDoubt();
      slotSync.markUnsynced(allSlots(), reason, { beside: [record], settled });
    },
  });
  return { ...below, witness };
}

/** The background work that makes replicas converge, finds damage, and deletes the rows that have moved to other nodes. */
interface RepairLayer extends RecoveryLayer {
  readonly release: RowRelease;
  readonly applyHints: RowStore['applyAll'];
  readonly handoff: HintedHandoff;
  readonly antiEntropy: AntiEntropy;
  readonly scrubber: Scrubber;
}

export function repairLayer(below: RecoveryLayer): RepairLayer {
  const { options, upcalls, scheduler, tables, calls, members, rows, admission, summary, rowPorts, isDown, slotSync } = below;
  const { view, engine, clock, random } = options;
  const release = new RowRelease({ ...rowPorts, isEnteringEpoch: () => members.isEnteringEpoch });
  // Hints that can never be applied would fill the queue. Repair replaces them, unless a hint may be a write's only copy (F17).
  const applyHints: RowStore['applyAll'] = (key, deltas, settle) =>
    rows.applyAll(key, deltas, (error) => settle(isContained(error) && !tables.get(key.table)?.sloppy ? undefined : error));
  const handoff = new HintedHandoff(
    {
      engine,
      clock,
      scheduler,
      random,
      send: calls.send,
      view,
      applyLocally: (key, delta, settled) => applyHints(key, [delta], settled),
      isDown,
      hasRoom: () => !admission.isRestricted,
      onDropped: upcalls.onHintDropped,
    },
    options.hints ?? HINT_SETTINGS,
  );
  const antiEntropy = new AntiEntropy(
    {
      ...rowPorts,
      tree: summary.tree,
      askTree: calls.send,
      random,
      isDown,
      isReceivingHints: (node) => handoff.isReplayingTo(node),
      hasVoteForAll: (slots) => slotSync.hasVoteForAll(slots),
    },
    options.antiEntropy ?? ANTI_ENTROPY_SETTINGS,
  );
  return { ...below, release, applyHints, handoff, antiEntropy, scrubber: createScrubber(below, handoff) };
}

function createScrubber(below: RecoveryLayer, handoff: HintedHandoff): Scrubber {
  const { options, members, hasher, siblingRuleOf, roundTimes, summary, rowPorts, slotSync, witness } = below;
  const { view, engine } = options;
  return new Scrubber(
    {
      ...rowPorts,
      engine,
      hasher,
      siblingRuleOf,
      tree: summary.tree,
      isReplica: (key) => view.placementOf(key) !== null,
      indexesRewritten: (key) => summary.damaged(key),
      dropHint: (recordKey) => handoff.dropDamaged(recordKey),
      indexes: below.indexes,
      rewriteNodeRecords: () => {
        members.rewriteRecords();
        slotSync.rewriteRecord();
        witness.rewriteRecords();
        below.votes.rewriteRecords();
        below.indexes.save();
        if (view.membership?.regions !== undefined) roundTimes.rewriteRecord();
        dropLastBackupIfDamaged(engine);
      },
    },
    options.scrub ?? SCRUB_SETTINGS,
  );
}

/** Serves requests: those of peers as a replica, and those of clients as their coordinator. */
interface RequestLayer extends RepairLayer {
  readonly confirmations: WriteConfirmations;
  readonly relay: WriteRelay;
  readonly answers: PeerAnswers;
  readonly coordinator: Coordinator;
}

export function requestLayer(below: RepairLayer): RequestLayer {
  const { options, upcalls, containment, tables, hasTable, hlc, latencies, calls, members, requestTable, requestFeature } = below;
  const { rows, minter, admission, rebuild, rowPorts, detector, snitch, isDown, slotSync, witness, handoff } = below;
  const { operations, votes } = below;
  const { view, clock, random } = options;
  const storeHints: HintedHandoff['storeHints'] = (node, key, deltas) => handoff.storeHints(node, key, deltas);
  const relayPorts = { clock, view, send: calls.send, isDown, storeHints };
  const confirmations = new WriteConfirmations(relayPorts, minter.actor);
  const relay = new WriteRelay(relayPorts);
  const replica = new Replica(
    rows,
    below.antiEntropy,
    hlc,
    clock,
    slotSync,
    witness,
    (...hint) => handoff.storeAsStandIn(...hint),
    hasTable,
    relay,
    below.applyHints,
    (key) => rebuild.isBlocked(key),
    votes,
  );
  const answers = new PeerAnswers(replica, members, hlc, clock, upcalls.pullReports, containment.contain);
  const ports: CoordinatorPorts = {
    ...rowPorts,
    self: view.self,
    hlc,
    minter,
    hasVote: (key) => slotSync.hasVote(key),
    admission,
    checkWritable: (key) => {
      admission.checkWritable();
      // A write to a lost slot would disappear when the volumes return.
      if (!witness.mayAcknowledge || slotSync.mayBeLost(key)) throw notSynced(key);
    },
    tables,
    requestTable,
    requestFeature,
    detector,
    storeHints,
    confirmations,
    storeAsStandIn: (...hint) => handoff.storeAsStandIn(...hint),
    sessions: upcalls.sessions,
    inReadOrder: (key, others) => snitch.order(key, others),
    hedgeDelayMs: (node) => latencies.hedgeDelayMs(node),
    everyRegion: upcalls.everyRegion,
    hasRegions: () => view.membership?.regions !== undefined,
    shipping: upcalls.shipping,
    hedgeBudget: new TokenBucket(options.hedgeBudget ?? HEDGE_BUDGET),
  };
  const coordinator: Coordinator = new Coordinator(ports, {
    random,
    votes,
    isActive: () => members.membership?.features?.includes(FORMAT_9_FEATURE) === true,
    regionTag: regionTagOf(view.clusterId),
    read: ({ table, row }, level, context) =>
      operations
        .run<ListReply>((call) => coordinator.list({ table, row, limit: 1, level }, context, call))
        .pipe(map(({ achieved }) => achieved)),
    commitChosen: (...write) => operations.run((call) => coordinator.commits.commitChosen(...write, call), true),
  });
  return { ...below, confirmations, relay, answers, coordinator };
}

/** Sends changes beyond the cluster: to other regions, and to the clients that watch rows. */
export interface OutboundLayer extends RequestLayer {
  readonly regions: RegionParts;
  readonly watches: RowWatches;
}

/** The node's list operation, which brings a watched row up to date. */
export type ListRows = (request: ListRequest, context: CallContext) => Observable<ListReply>;

export function outboundLayer(below: RequestLayer, list: ListRows): OutboundLayer {
  const { options, containment, operations, tables, hlc, calls, members, requestTable, requestFeature } = below;
  const { rows, admission, roundTimes, rebuild, summary, rowPorts, isDown, slotSync, witness, coordinator } = below;
  const { view, engine, clock, random } = options;
  const regions = new RegionParts({
    ...rowPorts,
    own: { name: view.clusterId, storeId: view.clusterId, ...options.region, clusterId: view.clusterId },
    transport: options.regionTransport ?? NO_REGIONS,
    engine,
    random,
    send: calls.send,
    isDown,
    tables,
    requestTable,
    requestFeature,
    tree: summary.tree,
    members,
    commitShipped: (write, context) => operations.run((call) => coordinator.commits.commitShipped(write, context, call)),
    list: (request, context) => operations.run((call) => coordinator.list(request, context, call)),
    slotSync,
    rebuild,
    witness,
    hlc,
    roundTimes,
    containment,
  });
  const watches = new RowWatches(
    {
      rows,
      clock,
      contain: containment.contain,
      refusal: (key) =>
        watchRefusal(key, { view, rows, admission, tables, requestTable, isDown, hasVote: (row) => slotSync.hasVote(row) }) ??
        (admission.isLeftBehind(key) ? admission.behindError() : null),
      regionTag: () => regions.sessions.tag,
      readAtQuorum: (key, seen) =>
        list(
          { table: key.table, row: key.row, limit: 1, level: 'QUORUM', seen },
          backgroundCall(clock, view.self, OWN_READ_TIMEOUT_MS),
        ),
    },
    options.watches,
  );
  return { ...below, regions, watches };
}
