/** The metrics of a store node. `npm run docs` lists them in docs/reference/monitoring.md. */
import {
  followerMetrics,
  MetricsText,
  problemMetrics,
  processMetrics,
  type ProcessNames,
  type ProcessStatus,
  type Sample,
  tlsMetrics,
} from '@app/metrics';
import { lastBackupMs, type StoreNodeStats, type StoreUsage } from '@app/store';
import type { CreatedNode, RunningNode } from '@app/store/server';
import type { TlsState } from '@app/wire';
import { type StorageState, storageStateOf } from '../health/storage-watch.js';
import { regionMetrics } from './region-metrics.js';

export interface StoreFigures {
  readonly names: ProcessNames;
  readonly running: {
    readonly node: Pick<RunningNode['node'], 'stats'>;
    readonly engine: Pick<RunningNode['engine'], 'state' | 'isFull' | 'get'>;
    readonly reserve?: RunningNode['reserve'];
    readonly server: Pick<RunningNode['server'], 'callsByPattern'>;
    readonly tenants?: Pick<CreatedNode['tenants'], 'usage'>;
    readonly followerLags?: CreatedNode['followerLags'];
  };
  /** Free space on the file system of the data directory. */
  readonly freeBytes: () => number;
  readonly tls: () => TlsState | null;
  readonly status?: () => ProcessStatus;
  /** The names of the processes that were removed from the cluster. */
  readonly removed?: readonly string[];
}

const PATTERN_PREFIX = /^store\./;

export function storeMetrics({ names, running, freeBytes, tls, status, removed = [] }: StoreFigures): string {
  const text = new MetricsText();
  const stats = running.node.stats();
  processMetrics(text, names);
  calls(text, running.server);
  storage(text, stats, storageStateOf(running.engine), freeBytes());
  text.gauge(
    'triptych_disk_reserve_bytes',
    'The free space below which the node has no room for adds.',
    running.reserve?.state.reserveBytes ?? 0,
  );
  replicas(text, stats);
  regionMetrics(text, stats.regions);
  followerMetrics(text, running.followerLags?.read());
  lastBackupMetrics(text, running.engine);
  if (running.tenants !== undefined) usageMetrics(text, running.tenants.usage());
  const { peers, stalls, stalledMs, membership } = stats;
  text
    .gauge(
      'triptych_peer_up',
      'Whether this node considers the peer to be up.',
      Object.entries(peers).map(([peer, { state }]) => [{ peer }, Number(state !== 'down')]),
    )
    .gauge(
      'triptych_removed_process',
      'Always 1. The label names a store node or gateway that was removed from the cluster.',
      removed.map((node) => [{ node }, 1]),
    )
    .counter('triptych_event_loop_stalls_total', 'Number of event loop stalls.', stalls)
    .counter('triptych_event_loop_stalled_seconds_total', 'Total duration of event loop stalls.', stalledMs / 1_000)
    .gauge('triptych_membership_epoch', 'Membership epoch that this node is using.', membership.epoch)
    .gauge(
      'triptych_membership_strangers',
      'Nodes that contact this node with a conflicting member list, and are ignored.',
      membership.gossip.strangers.length,
    );
  tlsMetrics(text, tls());
  if (status !== undefined) readiness(text, status());
  return text.toString();
}

function readiness(text: MetricsText, { notReadyReason, problems }: ProcessStatus): void {
  text.gauge(
    'triptych_store_ready',
    'Whether the store node is ready, as reported by /health/ready.',
    Number(notReadyReason === null),
  );
  problemMetrics(text, problems);
}

function calls(text: MetricsText, server: StoreFigures['running']['server']): void {
  const patterns = [...server.callsByPattern()].map(([pattern, ended]) => ({ call: pattern.replace(PATTERN_PREFIX, ''), ended }));
  text
    .counter(
      'triptych_store_calls_total',
      'Calls to this node by outcome. `peer` calls come from other store nodes, and all others from gateways.',
      patterns.flatMap(({ call, ended }) =>
        (['answered', 'failed', 'expired', 'cancelled'] as const).map((outcome): Sample => [{ call, outcome }, ended[outcome]]),
      ),
    )
    .latencies(
      'triptych_store_call_duration_seconds',
      'Duration of successful calls. `list` and `get` wait for a read quorum, `commit` for a write quorum on disk.',
      patterns.filter(({ ended }) => ended.latencies.count > 0).map(({ call, ended }) => [{ call }, ended.latencies]),
    );
}

function storage(text: MetricsText, { engine, scrub, summary }: StoreNodeStats, state: StorageState, freeBytes: number): void {
  text
    .gauge(
      'triptych_storage_open',
      'Whether the node accepts writes. 0 after its disk has filled up or failed.',
      Number(state === 'open'),
    )
    .gauge('triptych_disk_free_bytes', 'Free space on the file system of the data directory.', freeBytes)
    .gauge('triptych_log_bytes', 'Size of the commit log.', engine.logBytes)
    .gauge('triptych_log_pending_batches', 'Writes that are not yet on disk.', engine.pendingBatches)
    .counter('triptych_log_batches_total', 'Writes that reached the disk.', engine.batches)
    .counter('triptych_log_syncs_total', 'Syncs of the commit log. Concurrent writes share a sync.', engine.syncs)
    .counter('triptych_checkpoints_total', 'Checkpoints taken.', engine.checkpoints)
    .counter(
      'triptych_checkpoint_failures_total',
      'Checkpoints that failed. The log grows until one succeeds.',
      engine.checkpointFailures,
    )
    .counter(
      'triptych_corrupt_records_total',
      'Records that failed their checksum. They are repaired instead of being served.',
      engine.corruptRecords,
    )
    .gauge('triptych_derived_data_ready', 'Whether the Merkle tree or the item counts have been loaded or built.', [
      [{ part: 'tree' }, Number(summary.isTreeReady)],
      [{ part: 'counts' }, Number(summary.areCountsReady)],
    ])
    .counter(
      'triptych_derived_data_corrections_total',
      'Merkle leaves and item counts that disagreed with the rows and were corrected.',
      summary.leavesCorrected + summary.countsCorrected + scrub.leavesRepaired,
    )
    .gauge('triptych_damaged_files', 'Damaged files found by the scrubber.', scrub.damagedFiles.length);
}

function replicas(text: MetricsText, { hints, antiEntropy, slotSync, damagedRows, rebuiltRows }: StoreNodeStats): void {
  text
    .gauge(
      'triptych_hints_waiting',
      'Hints stored for a peer until it is reachable again.',
      Object.entries(hints.targets).map(([peer, { waitingCount }]) => [{ peer }, waitingCount]),
    )
    .gauge('triptych_hints_waiting_bytes', 'Total size of the waiting hints.', hints.waitingBytes)
    .counter('triptych_hints_stored_total', 'Hints stored for peers.', hints.stored)
    .counter('triptych_hints_replayed_total', 'Hints delivered to peers.', hints.replayed)
    .counter(
      'triptych_hints_dropped_total',
      'Hints dropped because the peer was down for too long. Anti-entropy repairs the affected rows.',
      hints.dropped,
    )
    .counter('triptych_anti_entropy_rounds_total', 'Anti-entropy rounds with a peer.', antiEntropy.rounds)
    .counter('triptych_anti_entropy_failed_rounds_total', 'Anti-entropy rounds that failed.', antiEntropy.failedRounds)
    .counter('triptych_anti_entropy_repaired_rows_total', 'Rows repaired by anti-entropy.', antiEntropy.rowsRepaired)
    .gauge(
      'triptych_slots_without_vote',
      'Ring slots, out of 4096, that this replica must sync before it counts towards their quorums.',
      slotSync.waitingSlots,
    )
    .gauge(
      'triptych_damaged_rows',
      'Damaged rows on this node. They do not count towards a quorum until they are rebuilt.',
      damagedRows,
    )
    .counter('triptych_rebuilt_rows_total', 'Damaged rows that were rebuilt from other replicas.', rebuiltRows);
}

/** The alerts TriptychBackupOld and TriptychNoBackup use this metric. */
function lastBackupMetrics(text: MetricsText, engine: Pick<RunningNode['engine'], 'get'>): void {
  text.gauge(
    'triptych_last_backup_timestamp_seconds',
    'Restore point of the last complete backup that included this node, or 0 if there is none. Use the maximum over all nodes.',
    (lastBackupMs(engine) ?? 0) / 1_000,
  );
}

function usageMetrics(text: MetricsText, { calls, listBytes, ringShare, applications }: StoreUsage): void {
  const byCaller = (field: 'calls' | 'delayed' | 'rejected' | 'watches'): Sample[] =>
    calls.map((one) => [{ application: one.application ?? '', list: one.list }, one[field]]);
  const measured = listBytes === null ? [] : applications;
  text
    .counter('triptych_list_calls_total', 'Reads, writes and watches that this node was asked to coordinate.', byCaller('calls'))
    .counter('triptych_list_calls_delayed_total', 'Calls that had to wait in the fair queue.', byCaller('delayed'))
    .counter('triptych_list_calls_rejected_total', 'Calls that waited too long or exceeded a limit.', byCaller('rejected'))
    .gauge('triptych_list_watches', 'Open watches.', byCaller('watches'))
    .gauge(
      'triptych_list_bytes',
      "Size of the list's items on this node.",
      Object.entries(listBytes ?? {}).map(([list, bytes]) => [{ list }, bytes]),
    )
    .gauge(
      'triptych_application_bytes',
      'Size of the lists that the application may write, on this node.',
      measured.map(({ name, bytes }) => [{ application: name }, bytes]),
    )
    .gauge(
      'triptych_application_limit_bytes',
      "This node's part of the application's storage limit.",
      measured.flatMap(({ name, maxBytes }): Sample[] =>
        maxBytes === null ? [] : [[{ application: name }, maxBytes * ringShare]],
      ),
    );
}
