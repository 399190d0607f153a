/**
 * Creates the components of a store node and wires them together. Some components depend on each other. In that case, the one
 * created first accesses the other through a function. Request handling is in store-node.ts.
 */
import { NEVER, Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';
import type { CallContext, ListReply, ListRequest, NodeId, RowKey } from '@app/contracts';
import { TokenBucket, type TokenBucketPolicy } from '@app/time';
import { HybridLogicalClock } from '../core/causality/hybrid-logical-clock.js';
import { featuresKnown, featuresOnDemand, isTableInUse, UPDATES_FEATURE, UPSERTS_FEATURE } from '../core/membership/features.js';
import { RowHasher } from '../core/row/row-header.js';
import { PERIODIC_UNSYNCED } from '../core/sync/unsynced-slots.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { backgroundCall } from './ask-peer.js';
import { dropLastBackupIfDamaged } from './backup/last-backup.js';
import { rowsIn } from './rows/rows-in.js';
import { TABLES } from './default-tables.js';
import { ringOf } from './membership/cluster-view.js';
import type { RegionTransport } from '../ports/region-transport.js';
import { ANTI_ENTROPY_SETTINGS, AntiEntropy } from './repair/anti-entropy.js';
import { ClusterMembers } from './membership/cluster-members.js';
import { Coordinator } from './replication/coordinator.js';
import { DynamicSnitch } from './replication/dynamic-snitch.js';
import { DotMinter } from './rows/dot-minter.js';
import { EpochOperations } from './membership/epoch-operations.js';
import { FailureDetector } from './membership/failure-detector.js';
import { HINT_SETTINGS, HintedHandoff, isObsoleteHint } from './replication/hinted-handoff.js';
import { LatencyTracker } from './replication/latency-tracker.js';
import { PeerAnswers } from './replication/peer-answers.js';
import { PeerCalls } from './replication/peer-calls.js';
import { RoundTimes } from './regions/round-times.js';
import { RegionParts } from './regions/region-parts.js';
import { Replica } from './replication/replica.js';
import { ReplicaRoom } from './replication/replica-room.js';
import { WriteConfirmations, WriteRelay } from './replication/write-relay.js';
import { RowRebuild } from './repair/row-rebuild.js';
import { RowRelease } from './membership/row-release.js';
import { notSynced } from './rows/row-records.js';
import { isEmpty, RowStore } from './rows/row-store.js';
import { RowSummary } from './summary/row-summary.js';
import { RowWatches } from './rows/row-watch.js';
import { allSlots, SlotSync } from './repair/slot-sync.js';
import { watchRefusal } from './rows/watch-refusal.js';
import { Witness } from './membership/witness.js';
import { SCRUB_SETTINGS, Scrubber } from './repair/scrubber.js';
import type { StoreNodeOptions } from './store-node-options.js';
import type { StoreNodeStats } from './store-node-stats.js';
import { BackgroundScheduler } from './background/background-scheduler.js';
import { Containment, isContained } from './containment.js';
import { ChangeJournals } from './rows/change-journals.js';

/** At most one read in twenty is hedged. The burst covers the reads that go to a slow replica before the snitch demotes it. */
const HEDGE_BUDGET: TokenBucketPolicy = { perRequest: 0.05, burst: 20 };
/** Timeout of the quorum read that brings a watched row up to date. */
const OWN_READ_TIMEOUT_MS = 1_000;

const NO_REGIONS: RegionTransport = { call: () => NEVER, isDown: () => true, reach: () => {} };

export class NodeParts {
  readonly rows: RowStore;
  readonly members: ClusterMembers;
  readonly room: ReplicaRoom;
  readonly containment: Containment;
  readonly operations: EpochOperations;
  readonly coordinator: Coordinator;
  readonly answers: PeerAnswers;
  readonly rebuild: RowRebuild;
  readonly regions: RegionParts;
  readonly #handoff: HintedHandoff;
  readonly #confirmations: WriteConfirmations;
  readonly #relay: WriteRelay;
  readonly summary: RowSummary;
  readonly scheduler: BackgroundScheduler;
  readonly #antiEntropy: AntiEntropy;
  readonly #scrubber: Scrubber;
  readonly slotSync: SlotSync;
  readonly #release: RowRelease;
  readonly watches: RowWatches;
  readonly witness: Witness;
  /** Returns whether a known table is active. If the table is inactive and activates on first use, starts its activation. */
  readonly requestTable: (table: string) => boolean;
  readonly #latencies: LatencyTracker;
  readonly detector: FailureDetector;
  readonly #hlc = new HybridLogicalClock();
  readonly #calls: PeerCalls;
  #journals: ChangeJournals | null = null;
  readonly #tables: ReadonlyMap<string, TableSchema>;

  /** @param list the node's list operation, used to bring a watched row up to date */
  constructor(
    private readonly options: StoreNodeOptions,
    list: (request: ListRequest, context: CallContext) => Observable<ListReply>,
  ) {
    const { view, engine, transport, clock, random } = options;
    const scheduler = (this.scheduler = new BackgroundScheduler(clock));
    engine.useScheduler?.(scheduler);
    const containment = (this.containment = new Containment(options.onFault, (key) => this.summary.damaged(key)));
    const { contain } = containment;
    this.operations = new EpochOperations(contain);
    const membersChanged = (): void => {
      scheduler.takeTurnsWith(view.membership?.members.map(({ zone }) => zone) ?? [], view.zone);
      options.onMembers?.();
    };
    const tables = (this.#tables = new Map((options.tables ?? TABLES).map((table) => [table.name, table])));
    const waitingTables = new Set(tables.keys());
    const useTables = (): void => {
      for (const table of tables.values())
        if (isTableInUse(table, view.membership?.features ?? [])) waitingTables.delete(table.name);
    };
    const requestTable = (table: string): boolean => {
      if (!waitingTables.has(table)) return true;
      if (tables.get(table)!.activatedByUse === true) this.members.demandFeatures();
      return false;
    };
    this.requestTable = requestTable;
    this.#latencies = new LatencyTracker(clock);
    this.#calls = new PeerCalls({
      view,
      transport,
      clock,
      hlc: this.#hlc,
      latencies: this.#latencies,
      detector: () => this.detector,
      fence: () => this.members,
    });
    const { ask, send } = this.#calls;
    this.members = new ClusterMembers({
      view,
      engine,
      clock,
      random,
      founding: options.founding,
      seeds: options.seeds ?? [],
      features: featuresKnown([...tables.values()]),
      onDemand: featuresOnDemand([...tables.values()]),
      send: this.#calls.sendUnfenced,
      isDown: (node) => this.detector.isDown(node),
      isDirectoryKnown: () => this.witness.isKnown,
      connectTo: (member) => transport.connectTo?.(member) ?? (() => {}),
      syncProgress: () => {
        const { waitingSlots: slotsLeft, rowsPulled } = this.slotSync.stats();
        return { slotsLeft, rowsPulled };
      },
      beginSync: (slots, record, settled) => this.slotSync.markUnsynced(slots, 'joining', { beside: [record], settled }),
      onEpoch: () => {
        membersChanged();
        useTables();
        this.regions.links.epochChanged();
        this.slotSync.sourcesChanged();
        this.#release.epochChanged();
        this.operations.epochChanged();
        this.summary.ringChanged();
        this.watches.recheckAll();
      },
    });
    if (view.membership !== null) membersChanged();
    useTables();
    const siblingRuleOf = (table: string): TableSchema['siblings'] => tables.get(table)?.siblings ?? 'latest';
    const roundTimes = new RoundTimes(engine, [...tables.keys()]);
    const onDamage = (key: RowKey, isNew: boolean): void => {
      roundTimes.drop();
      if (!isNew) return this.rebuild.marked(key);
      this.coordinator.commits.rowDamaged(key);
      this.rebuild.damaged(key);
      this.summary.damaged(key);
    };
    const room = (this.room = new ReplicaRoom({
      view,
      tables,
      clock,
      send,
      hasVote: (key) => this.slotSync.hasVote(key),
      isDown: (node) => this.detector.isDown(node),
    }));
    const minter = new DotMinter(random);
    const hasher = new RowHasher(options.digestKey);
    this.rows = new RowStore(
      engine,
      hasher,
      siblingRuleOf,
      onDamage,
      (key, before, after, gains) => {
        minter.rowDurable(key, after.context);
        this.summary.changed(key, before, after, gains);
        this.watches.rowChanged(key);
        // Only a row that has moved to other nodes loses its context.
        if (this.#journals !== null && !isEmpty(after)) this.#journals.changed(key);
        if (after.itemCount < before.itemCount) room.removals++;
        clock.activity?.note();
      },
      (table) => tables.get(table)?.durability ?? 'commit',
      options.inlineRowBytes,
      containment,
    );
    this.rows.room = room;
    // Hints that can never be applied would fill the queue. Repair replaces them, unless a hint may be a write's only copy (F17).
    const applyHints: RowStore['applyAll'] = (key, deltas, settle) =>
      this.rows.applyAll(key, deltas, (error) =>
        settle(isContained(error) && !tables.get(key.table)?.sloppy ? undefined : error),
      );
    this.summary = new RowSummary(
      {
        engine,
        rows: this.rows,
        hasher,
        hashKey: options.digestKey,
        clock,
        self: view.self,
        ring: () => (view.epoch === 0 ? null : ringOf(view.describe().members, view.replicationFactor)),
        countedTables: [...tables.values()].filter(({ counted }) => counted === true).map(({ name }) => name),
        hasVoteForAll: (slots) => this.slotSync.hasVoteForAll(slots),
        damagedRows: () => [...this.rebuild.damagedRows, ...containment.quarantined.values()],
        isAwaited: () => this.slotSync.waitingSlots > 0,
        scheduler,
      },
      options.summary,
    );
    const { tree } = this.summary;
    const shared = { view, rows: this.rows, clock, scheduler, ask, hasTable: this.hasTable };
    this.detector = new FailureDetector(
      {
        clock,
        random,
        peers: () => view.peers,
        isUnconnected: (node) => transport.isDown(node),
        ping: (node, context) => send(node, { kind: 'ping', from: view.self }, context, () => {}),
        onBeat: () => snitch.probe(),
        onStall: () => this.#latencies.stalled(),
      },
      options.failureDetector,
    );
    const isDown = (node: NodeId): boolean => this.detector.isDown(node);
    const snitch = new DynamicSnitch({
      clock,
      ask: shared.ask,
      latencies: this.#latencies,
      isDown,
      isSuspect: (node) => this.detector.isSuspect(node),
    });
    const hasPeriodic = [...tables.values()].some(({ durability }) => durability === 'periodic');
    this.slotSync = new SlotSync(
      {
        ...shared,
        engine,
        compressor: options.compressor,
        askSlots: send,
        onSortedPage: () => {
          // A node that only gains slots still reports the counts of its others.
          if (this.slotSync.isAmnesic) this.summary.postponeCounts();
        },
        isDown,
        // If no table is periodic now, assume that any table may have been periodic in the previous run.
        wasPeriodic: (table) => !hasPeriodic || tables.get(table)?.durability === 'periodic',
        renewActor: () => minter.renewActor(),
        onUnsynced: () => roundTimes.drop(),
        isDirectoryKnown: () => this.witness.isKnown,
        tree,
        isTreeReady: () => tree.isReady,
        // The tree excludes damaged rows, so its hashes are usable only when no row is damaged. Reading it may find damage.
        treeOver: (slots) => {
          const hashes = tree.isReady ? tree.over(slots) : null;
          if (containment.hasQuarantinedIn(slots)) return null;
          return this.rebuild.waitingCount === 0 ? hashes : null;
        },
      },
      options.slotSync,
    );
    const { isNew, cleanStop, sameDirectory, isCut, wasPeriodic } = options.recovery ?? {
      isNew: true,
      cleanStop: false,
      sameDirectory: true,
      isCut: false,
      wasPeriodic: false,
    };
    if (isCut) this.slotSync.markUnsynced(allSlots(), 'cut-log');
    else if ((hasPeriodic || wasPeriodic) && !isNew && !cleanStop)
      this.slotSync.markUnsynced(allSlots(), 'unclean-stop', { scope: PERIODIC_UNSYNCED });
    this.witness = new Witness({
      self: view.self,
      engine,
      clock,
      random,
      sameDirectory,
      peers: () => (view.peers.length > 0 ? view.witnessPeers : (options.seeds ?? [])),
      counts: (peer) => view.peers.length === 0 || view.otherHosts.includes(peer),
      witnesses: () => view.witnesses,
      ask: send,
      isAmnesic: () => this.slotSync.isAmnesic,
      forgetAll: (reason, record, settled) => {
        this.members.enterDoubt();
        this.slotSync.markUnsynced(allSlots(), reason, { beside: [record], settled });
      },
    });
    this.#release = new RowRelease({ ...shared, isEnteringEpoch: () => this.members.isEnteringEpoch });
    this.rebuild = new RowRebuild(shared);
    this.#handoff = new HintedHandoff(
      {
        engine,
        clock,
        scheduler,
        random,
        send,
        view,
        applyLocally: (key, delta, settled) => applyHints(key, [delta], settled),
        isDown,
        hasRoom: () => engine.isFull !== true && !room.isSpent,
        onDropped: (target) => this.#antiEntropy.compareSoon(target),
      },
      options.hints ?? HINT_SETTINGS,
    );
    this.#antiEntropy = new AntiEntropy(
      {
        ...shared,
        tree,
        askTree: send,
        random,
        isDown,
        isReceivingHints: (node) => this.#handoff.isReplayingTo(node),
        hasVoteForAll: (slots) => this.slotSync.hasVoteForAll(slots),
      },
      options.antiEntropy ?? ANTI_ENTROPY_SETTINGS,
    );
    this.watches = new RowWatches(
      {
        rows: this.rows,
        clock,
        contain,
        refusal: (key) =>
          watchRefusal(key, {
            view,
            rows: this.rows,
            engine,
            tables,
            requestTable,
            isDown,
            hasVote: (row) => this.slotSync.hasVote(row),
          }) ?? (room.isLeftBehind(key) ? room.behindError() : null),
        regionTag: () => this.regions.sessions.tag,
        readAtQuorum: (key, seen) =>
          list(
            { table: key.table, row: key.row, limit: 1, level: 'QUORUM', seen },
            backgroundCall(clock, view.self, OWN_READ_TIMEOUT_MS),
          ),
      },
      options.watches,
    );
    this.#scrubber = new Scrubber(
      {
        ...shared,
        engine,
        hasher,
        siblingRuleOf,
        tree,
        isReplica: (key) => view.placementOf(key) !== null,
        indexesRewritten: (key) => this.summary.damaged(key),
        dropHint: (recordKey) => this.#handoff.dropDamaged(recordKey),
        rewriteNodeRecords: () => {
          this.members.rewriteRecords();
          this.slotSync.rewriteRecord();
          this.witness.rewriteRecords();
          if (view.membership?.regions !== undefined) roundTimes.rewriteRecord();
          dropLastBackupIfDamaged(engine);
        },
      },
      options.scrub ?? SCRUB_SETTINGS,
    );
    const storeHints: HintedHandoff['storeHints'] = (node, key, deltas) => this.#handoff.storeHints(node, key, deltas);
    const relayPorts = { clock, view, send, isDown, storeHints };
    this.#confirmations = new WriteConfirmations(relayPorts, minter.actor);
    this.#relay = new WriteRelay(relayPorts);
    const replica = new Replica(
      this.rows,
      this.#antiEntropy,
      this.#hlc,
      clock,
      this.slotSync,
      this.witness,
      (...hint) => this.#handoff.storeAsStandIn(...hint),
      this.hasTable,
      this.#relay,
      applyHints,
      (key) => this.rebuild.isBlocked(key),
    );
    this.answers = new PeerAnswers(replica, this.members, this.#hlc, clock, () => this.regions.pulls.reports(), contain);
    this.coordinator = new Coordinator({
      ...shared,
      self: view.self,
      hlc: this.#hlc,
      minter,
      hasVote: (key) => this.slotSync.hasVote(key),
      room,
      isReadOnly: () => engine.state !== 'open' || engine.isFull === true,
      checkWritable: (key) => {
        if (engine.state !== 'open' || engine.isFull === true) throw readOnly(view.self);
        if (!this.witness.mayAcknowledge) throw notSynced(key);
      },
      tables,
      requestTable,
      requestUpdates: this.requestUpdates,
      detector: this.detector,
      storeHints,
      confirmations: this.#confirmations,
      storeAsStandIn: (...hint) => this.#handoff.storeAsStandIn(...hint),
      sessions: () => this.regions.sessions,
      inReadOrder: (key, others) => snitch.order(key, others),
      hedgeDelayMs: (node) => this.#latencies.hedgeDelayMs(node),
      everyRegion: () => this.regions.everyRegion,
      hasRegions: () => view.membership?.regions !== undefined,
      shipping: () => this.regions.shipping,
      hedgeBudget: new TokenBucket(options.hedgeBudget ?? HEDGE_BUDGET),
    });
    this.regions = new RegionParts({
      ...shared,
      own: { name: view.clusterId, storeId: view.clusterId, ...options.region, clusterId: view.clusterId },
      transport: options.regionTransport ?? NO_REGIONS,
      engine,
      random,
      send,
      isDown,
      tables,
      requestTable,
      requestUpdates: this.requestUpdates,
      tree,
      members: this.members,
      commitShipped: (write, context) =>
        this.operations.run((call) => this.coordinator.commits.commitShipped(write, context, call)),
      list: (request, context) => this.operations.run((call) => this.coordinator.list(request, context, call)),
      slotSync: this.slotSync,
      rebuild: this.rebuild,
      witness: this.witness,
      hlc: this.#hlc,
      roundTimes,
      containment,
    });
    // A directory that was restored from a backup has rows, but no active features.
    for (const table of waitingTables) if (rowsIn(engine, table).next().done !== true) requestTable(table);
    if (options.recovery?.hasUpdates === true)
      this.requestUpdates(options.recovery.hasUpserts ? UPSERTS_FEATURE : UPDATES_FEATURE);
  }

  /** Returns whether one of the DELTA_FEATURES is active. If not, starts its activation. */
  requestUpdates = (feature: string): boolean => {
    if (this.members.membership?.features?.includes(feature) === true) return true;
    this.members.demandFeatures([UPDATES_FEATURE, feature]);
    return false;
  };

  /** Created by the first follower, so that other clusters pay nothing. */
  get journals(): ChangeJournals {
    return (this.#journals ??= new ChangeJournals(this.rows, this.options.clock, this.options.random));
  }

  hasTable = (table: string): boolean => this.#tables.has(table);

  /** Advances this node's clock to the reading of a restored version, so that later writes are dated after that version. */
  observe(hlc: number): void {
    this.#hlc.observe(hlc, this.options.clock.wallMs());
  }

  tablesWithRows(): string[] {
    return [...this.#tables.keys()].filter((table) => rowsIn(this.options.engine, table).next().done !== true);
  }

  discardObsoleteHints(done: () => void): void {
    this.#handoff.discard((key, delta) => isObsoleteHint(this.rows, key, delta), done);
  }

  stats(): StoreNodeStats {
    const { blockedRows } = this.rebuild;
    return {
      engine: this.options.engine.stats(),
      asked: this.#calls.counts(),
      damagedRows: this.rebuild.waitingCount - blockedRows.length,
      firstDamagedRow: this.rebuild.firstWaiting,
      containment: this.containment.stats(blockedRows),
      rebuiltRows: this.rebuild.rebuiltCount,
      hints: this.#handoff.stats(),
      relayedWrites: this.#relay.relayedCount,
      antiEntropy: this.#antiEntropy.stats(),
      scrub: this.#scrubber.stats(),
      summary: this.summary.stats(),
      slotSync: this.slotSync.stats(),
      witness: this.witness.stats(),
      membership: this.members.status(),
      regions: this.regions.status(),
      release: this.#release.stats(),
      watches: this.watches.stats(),
      followers: this.#journals?.lags() ?? [],
      ...this.#peerStats(),
    };
  }

  #peerStats(): Pick<StoreNodeStats, 'peers' | 'stalls' | 'stalledMs'> {
    const { peers, ...stalls } = this.detector.stats();
    const health = Object.entries(peers).map(([node, status]) => [
      node,
      { ...status, ...this.#latencies.latency(node as NodeId) },
    ]);
    return { peers: Object.fromEntries(health), ...stalls };
  }

  /** Stops all background work. The caller closes the engine. */
  stop(): void {
    this.scheduler.stop();
    this.room.stop();
    this.regions.stop();
    this.watches.stop();
    this.members.stop();
    this.#release.stop();
    this.witness.stop();
    this.slotSync.stop();
    this.#scrubber.stop();
    this.detector.stop();
    this.#antiEntropy.stop();
    this.summary.stop();
    this.#handoff.stop();
    this.#confirmations.stop();
    this.#relay.stop();
    this.rebuild.stop();
  }
}

const readOnly = (node: NodeId): TriptychError =>
  new TriptychError('STORE_READ_ONLY', `the disk of ${node} is full or has failed, so the node is read-only`, { node });
