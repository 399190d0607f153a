/**
 * Keeps enough of the disk free for a node to get out of a shortage by itself. Removing data first takes more space: the removals
 * are logged, and the files shrink only after a checkpoint and a copy of the table have been written, one after the other. Neither
 * is larger than the table. The **reserve** is therefore the size of the tables of all workers, which may purge at the same time,
 * plus a **margin** for the log, hints and the writes in flight.
 *
 * A fixed share of the disk would be too small for the copy, and a quota as in etcd would need a setting and miss other programs'
 * files. write-admission.ts decides which writes are rejected at each level.
 */
import { type Cancel, type Clock, pollTimers } from '@app/time';
import type { Scheduler } from '../../ports/scheduler.js';
import type { EngineSpace, StorageEngine } from '../../ports/storage-engine.js';

/** At `low`, operators are warned. At `reserve`, the node has no room for adds. At `spent`, half of the margin is gone too. */
export type DiskLevel = 'ok' | 'low' | 'reserve' | 'spent';

export interface NodeFiles {
  readonly tableBytes: number;
  /** The space that can be used for a copy of the table: an unfinished copy, and all checkpoints but one. */
  readonly reusableBytes: number;
  readonly checkpointBytes: number;
}

export interface DiskUsage {
  readonly freeBytes: number;
  /** This node, and then the other workers of its host. */
  readonly nodes: readonly [NodeFiles, ...NodeFiles[]];
}

export interface ReserveState {
  readonly level: DiskLevel;
  readonly reserveBytes: number;
  readonly marginBytes: number;
  /** The free space beyond the reserve. Negative within the reserve. */
  readonly headroomBytes: number;
}

export interface ReservePorts {
  readonly engine: Pick<StorageEngine, 'state' | 'stats' | 'takeCheckpoint'>;
  readonly space: EngineSpace;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, 'watchLag'>;
  /** Returns null if the system cannot report its free space. */
  readonly measure: () => DiskUsage | null;
  /** Counts the changes that have removed items. */
  readonly removals: () => number;
  readonly onLevel: (level: DiskLevel) => void;
}

const MIB = 2 ** 20;
/** A share of the space that the store can have, with bounds for each worker. */
const MARGIN = { share: 1 / 16, minBytes: 16 * MIB, maxBytes: 512 * MIB };
const LOW_SHARE = 1 / 5;
/** Writes cannot use up this much headroom between two slow measurements. */
const NEAR_BYTES = 512 * MIB;
const MEASURE_EVERY_MS = { near: 100, far: 1_000 };
/** The pause after a reclaim is also at least twice its duration. */
const REST_MS = 3_000;
/** A reclaim that has failed is repeated after this many pauses, unless more is removed. */
const RESTS_AFTER_FAILURE = 10;
/** Gives a reclaim about a third of the time while adds are at stake. All zones may reclaim at once, and must still serve reads. */
const URGENT_LAG = 0.75;

export const hasRoom = (level: DiskLevel): boolean => level === 'ok' || level === 'low';

export function reserveOf({ freeBytes, nodes }: DiskUsage, before: DiskLevel): ReserveState {
  let [totalBytes, copyBytes] = [freeBytes, 0];
  for (const { tableBytes, reusableBytes, checkpointBytes } of nodes) {
    totalBytes += tableBytes + reusableBytes + checkpointBytes;
    copyBytes += Math.max(0, tableBytes - reusableBytes);
  }
  const shareBytes = Math.floor((totalBytes * MARGIN.share) / nodes.length);
  const marginBytes = nodes.length * Math.min(Math.max(shareBytes, MARGIN.minBytes), MARGIN.maxBytes);
  const reserveBytes = copyBytes + marginBytes;
  const headroomBytes = freeBytes - reserveBytes;
  const limits: readonly [DiskLevel, number][] = [
    ['spent', -marginBytes / 2],
    // Adds resume only with some room, or they would stop and start with every write.
    ['reserve', hasRoom(before) ? 0 : marginBytes / 8],
    ['low', Math.max(marginBytes, totalBytes * LOW_SHARE)],
  ];
  const level = limits.find(([, bytes]) => headroomBytes < bytes)?.[0] ?? 'ok';
  return { level, reserveBytes, marginBytes, headroomBytes };
}

export class DiskReserve {
  state: ReserveState = { level: 'ok', reserveBytes: 0, marginBytes: 0, headroomBytes: Infinity };
  /** The count of removals when the table was last rewritten. An earlier run may have removed items too. */
  #reclaimedRemovals = -1;
  #restsUntilMs = 0;
  #failed: { readonly removals: number; readonly untilMs: number } | null = null;
  #cancelTimer: Cancel = () => {};

  constructor(private readonly ports: ReservePorts) {
    this.#look();
  }

  stop(): void {
    this.#cancelTimer();
  }

  #look(): void {
    const { engine, space, clock, measure, onLevel } = this.ports;
    if (engine.state !== 'open') return;
    const usage = measure();
    if (usage !== null) {
      const before = this.state.level;
      const { level, marginBytes } = (this.state = reserveOf(usage, before));
      space.spareBytes = marginBytes / usage.nodes.length / 8;
      if (level !== before) onLevel(level);
      if (level !== 'ok') this.#reclaimIfDue(usage);
      else if (before !== 'ok' && space.isCheckpointFailing) engine.takeCheckpoint();
    }
    const delayMs = MEASURE_EVERY_MS[this.state.headroomBytes < NEAR_BYTES ? 'near' : 'far'];
    this.#cancelTimer = pollTimers(clock).after(delayMs, () => this.#look());
  }

  #reclaimIfDue({ nodes }: DiskUsage): void {
    const { engine, space, clock, scheduler } = this.ports;
    const [beganMs, removals] = [clock.monotonicMs(), this.ports.removals()];
    if (beganMs < this.#restsUntilMs || (removals === this.#failed?.removals && beganMs < this.#failed.untilMs)) return;
    const { level, headroomBytes, marginBytes } = this.state;
    const [{ tableBytes }] = nodes;
    const worthBytes = Math.max(marginBytes / nodes.length / 4, tableBytes / 16);
    const unusedBytes = tableBytes - space.usedTableBytes;
    // Scattered removals free no whole pages, so only a rewrite shows what they are worth.
    const rewritesTable = hasRoom(level)
      ? unusedBytes > Math.max(worthBytes, tableBytes / 4)
      : unusedBytes > worthBytes || removals !== this.#reclaimedRemovals;
    const trimsLog = headroomBytes < marginBytes + worthBytes && engine.stats().logBytes > worthBytes;
    if (!rewritesTable && !trimsLog) return;
    this.#restsUntilMs = Infinity;
    const lag = (): number => (this.state.headroomBytes < marginBytes / 2 ? URGENT_LAG : 0);
    const watches = (['checkpoint', 'purge'] as const).map((kind) => scheduler.watchLag(kind, lag));
    space.reclaim(rewritesTable, (error) => {
      for (const unwatch of watches) unwatch();
      const nowMs = clock.monotonicMs();
      const restMs = Math.max(REST_MS, 2 * (nowMs - beganMs));
      this.#restsUntilMs = nowMs + restMs;
      this.#failed = error === undefined ? null : { removals, untilMs: nowMs + RESTS_AFTER_FAILURE * restMs };
      if (error === undefined && rewritesTable) this.#reclaimedRemovals = removals;
    });
  }
}
