/**
 * Assembles a store node from the layers in node-layers.ts. Request handling is in store-node.ts.
 *
 * Some components need each other: the failure detector sends pings through `PeerCalls`, which reports every reply to the detector.
 * No order of creation avoids that, so all calls to a later component are listed here, in `upcalls`. An event emitter would also break the
 * cycles, but would hide who reacts to a change, and in which order.
 */
import type { NodeId } from '@app/contracts';
import { OVERFLOW_FEATURE, UPDATES_FEATURE, UPSERTS_FEATURE } from '../core/membership/features.js';
import { rowsIn } from './walk/rows-in.js';
import { isEmpty } from './rows/row-store.js';
import type { StoreNodeOptions } from './store-node-options.js';
import type { StoreNodeStats } from './store-node-stats.js';
import { ChangeJournals } from './rows/change-journals.js';
import { WaitingCalls } from './rows/waiting-calls.js';
import {
  baseLayer,
  healthLayer,
  type ListRows,
  membershipLayer,
  type OutboundLayer,
  outboundLayer,
  recoveryLayer,
  repairLayer,
  requestLayer,
  rowLayer,
  syncLayer,
  type Upcalls,
} from './node-layers.js';

export interface NodeParts extends OutboundLayer {
  /** Null until `journalsOf` is called for the first follower, so that other clusters pay nothing. */
  journals: ChangeJournals | null;
  readonly waits: WaitingCalls;
}

/** Creates the components, which start their background work. */
export function startParts(options: StoreNodeOptions, list: ListRows): NodeParts {
  const upcalls: Upcalls = {
    members: () => membership.members,
    detector: () => health.detector,
    isDown: (node) => health.detector.isDown(node),
    isSuspect: (node) => health.detector.isSuspect(node),
    isDirectoryKnown: () => recovery.witness.isKnown,
    mayAcknowledge: () => recovery.witness.mayAcknowledge,
    hasVote: (key) => sync.slotSync.hasVote(key),
    hasVoteForAll: (slots) => sync.slotSync.hasVoteForAll(slots),
    isSyncing: () => sync.slotSync.waitingSlots > 0,
    syncProgress() {
      const { waitingSlots: slotsLeft, rowsPulled } = sync.slotSync.stats();
      return { slotsLeft, rowsPulled };
    },
    beginSync: (slots, record, settled) => sync.slotSync.markUnsynced(slots, 'joining', { beside: [record], settled }),
    sessions: () => parts.regions.sessions,
    everyRegion: () => parts.regions.everyRegion,
    shipping: () => parts.regions.shipping,
    pullReports: () => parts.regions.pulls.reports(),

    onEpoch() {
      parts.regions.links.epochChanged();
      parts.slotSync.sourcesChanged();
      parts.release.epochChanged();
      parts.operations.epochChanged();
      parts.summary.ringChanged();
      parts.watches.recheckAll();
      parts.waits.epochChanged();
    },
    onRowChanged(key, before, after, gains, growth) {
      parts.minter.rowDurable(key, after.context);
      parts.summary.changed(key, before, after, gains, growth);
      parts.watches.rowChanged(key);
      parts.waits.rowChanged(key);
      const { agreement } = parts.coordinator.conditions;
      if (agreement.proposers.size > 0) agreement.rowChanged(key);
      // Only a row that has moved to other nodes loses its context.
      if (parts.journals !== null && !isEmpty(after)) parts.journals.changed(key);
      if (after.itemCount < before.itemCount) parts.room.removals++;
      options.clock.activity?.note();
    },
    onRowDamaged(key, isNew) {
      rows.roundTimes.drop();
      if (!isNew) return rows.rebuild.marked(key);
      requests.coordinator.commits.rowDamaged(key);
      rows.rebuild.damaged(key);
      rows.summary.damaged(key);
    },
    onRowQuarantined(key) {
      rows.summary.damaged(key);
      rows.indexes.doubt(key);
    },
    onHintDropped: (target) => repair.antiEntropy.compareSoon(target),
    onDecreeOverdue: (key, decree) => requests.coordinator.conditions.finish(key, decree),
  };

  const membership = membershipLayer(baseLayer(options, upcalls));
  const rows = rowLayer(membership);
  const health = healthLayer(rows);
  const sync = syncLayer(health);
  const recovery = recoveryLayer(sync);
  const repair = repairLayer(recovery);
  const requests = requestLayer(repair);
  const waits = new WaitingCalls({
    clock: options.clock,
    epoch: () => options.view.epoch,
    digestOf: (key) => (rows.hasTable(key.table) && options.view.placementOf(key) !== null ? rows.rows.digest(key) : null),
    journals: () => parts.journals,
    contain: rows.containment.contain,
  });
  const parts: NodeParts = { ...outboundLayer(requests, list), journals: null, waits };
  activateStoredFeatures(parts);
  return parts;
}

/** A directory that was restored from a backup has rows, but no active features. */
function activateStoredFeatures(parts: NodeParts): void {
  const { recovery } = parts.options;
  for (const table of parts.inactiveTables) if (hasRows(parts, table)) parts.requestTable(table);
  if (recovery?.hasUpdates === true) parts.requestFeature(recovery.hasUpserts ? UPSERTS_FEATURE : UPDATES_FEATURE);
  if (recovery?.hasOverflow === true) parts.requestFeature(OVERFLOW_FEATURE);
}

export const hasRows = ({ options }: NodeParts, table: string): boolean => rowsIn(options.engine, table).next().done !== true;

export const journalsOf = (parts: NodeParts): ChangeJournals =>
  (parts.journals ??= new ChangeJournals(parts.listings, parts.options.clock, parts.options.random));

export function statsOf(parts: NodeParts): StoreNodeStats {
  const { peers, ...stalls } = parts.detector.stats();
  const health = Object.entries(peers).map(([node, status]) => [node, { ...status, ...parts.latencies.latency(node as NodeId) }]);
  const { blockedRows } = parts.rebuild;
  return {
    engine: parts.options.engine.stats(),
    asked: parts.calls.counts(),
    damagedRows: parts.rebuild.waitingCount - blockedRows.length,
    firstDamagedRow: parts.rebuild.firstWaiting,
    containment: parts.containment.stats(blockedRows),
    rebuiltRows: parts.rebuild.rebuiltCount,
    hints: parts.handoff.stats(),
    relayedWrites: parts.relay.relayedCount,
    antiEntropy: parts.antiEntropy.stats(),
    scrub: parts.scrubber.stats(),
    summary: parts.summary.stats(),
    indexes: parts.indexUpkeep.status(),
    slotSync: parts.slotSync.stats(),
    witness: parts.witness.stats(),
    membership: parts.members.status(),
    regions: parts.regions.status(),
    release: parts.release.stats(),
    watches: parts.watches.stats(),
    followers: parts.journals?.lags() ?? [],
    peers: Object.fromEntries(health),
    ...stalls,
  };
}

/** Stops all background work. The caller closes the engine. */
export function stopParts(parts: NodeParts): void {
  parts.scheduler.stop();
  parts.room.stop();
  parts.regions.stop();
  parts.watches.stop();
  parts.waits.stop();
  parts.members.stop();
  parts.release.stop();
  parts.witness.stop();
  parts.slotSync.stop();
  parts.scrubber.stop();
  parts.detector.stop();
  parts.antiEntropy.stop();
  parts.summary.stop();
  parts.indexUpkeep.stop();
  parts.handoff.stop();
  parts.confirmations.stop();
  parts.relay.stop();
  parts.votes.stop();
  parts.rebuild.stop();
}
