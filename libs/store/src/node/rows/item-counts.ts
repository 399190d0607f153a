/**
 * Counts how many rows of a table hold an item: "how many lists hold this film". Each node counts its own rows, separately for each set of
 * replicas (replica-sets.ts), so asking one node of each set covers the ring exactly once. Slots with the same replicas need no separate
 * counts: in three zones of k nodes that makes k^2 numbers per item, not up to 4,096.
 *
 * The counts are in memory and follow every durable change of a row. They are rebuilt from the records, in the background, after a start,
 * when the ring's replica sets change (the old counts answer meanwhile), and a minute after a row was found damaged. A node that has just
 * started answers no counts for some minutes, about four for a million rows; other replicas do.
 *
 * Refused: counts on disk, updated in the row's batch. That is one more record per add, for a number that may be late anyway.
 *
 * A node counts at most ITEMS_MAX items (some 30 MB in nine sets) and answers only for those it counts.
 */
import { TriptychError, type CountReply, type CountRequest, type NodeId, type RowKey } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { LEAF_COUNT, slotOfLeaf } from '../../core/merkle/merkle-tree.js';
import { replicaSets, type ReplicaSets } from '../../core/ring/replica-sets.js';

import type { TokenRing } from '../../core/ring/token-ring.js';
import type { RowStore } from './row-store.js';

export const ITEMS_MAX = 200_000;
const BUILD_PAUSE_MS = 25;
const BUILD_RETRY_MS = 1_000;
/** After damage. By then the row has usually been rebuilt, and other damage has been found. */
const RECOUNT_AFTER_MS = 60_000;
/** Rows read per turn, fewer if they are long: about 3 ms of work. */
const ROWS_MAX = 128;
const ITEMS_PER_TURN = 2_048;

export type ItemGains = ReadonlyMap<string, number>;

export interface ItemCountsPorts {
  readonly rows: Pick<RowStore, 'rowsOfLeaves' | 'itemNames'>;
  readonly clock: Clock;
  readonly self: NodeId;
  readonly ring: () => TokenRing | null;
  readonly isCounted: (table: string) => boolean;
  readonly hasVoteForAll: (slots: Uint8Array) => boolean;
}

export class ItemCounts {
  #answering: ReplicaSetCounts | null = null;
  #building: ReplicaSetCounts | null = null;
  #rowsAtOnce = ROWS_MAX;
  #cancelBuild: Cancel = () => {};
  #cancelRecount: Cancel | null = null;
  #isStopped = false;

  constructor(private readonly ports: ItemCountsPorts) {
    this.#startCounting(0);
  }

  get isReady(): boolean {
    return this.#building === null && this.#answering !== null;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelBuild();
    this.#cancelRecount?.();
  }

  rowChanged(key: RowKey, leaf: number, gains: ItemGains): void {
    if (gains.size === 0 || !this.ports.isCounted(key.table)) return;
    this.#answering?.changed(key, leaf, gains);
    this.#building?.changed(key, leaf, gains);
  }

  ringChanged(): void {
    this.#startCounting(0);
  }

  recount(): void {
    if (this.#isStopped) return;
    this.#cancelRecount ??= this.ports.clock.after(RECOUNT_AFTER_MS, () => {
      this.#cancelRecount = null;
      this.#startCounting(0, true);
    });
  }

  answer({ table, item }: CountRequest): CountReply {
    if (!this.ports.isCounted(table))
      throw new TriptychError('REQUEST_INVALID', `items of table ${String(table)} are not counted`);
    return this.#answering?.answer(table, item, this.ports.hasVoteForAll) ?? { ring: '', sets: [] };
  }

  #startCounting(delayMs: number, isForced = false): void {
    const ring = this.ports.ring();
    if (ring === null || this.#isStopped) return;
    const division = replicaSets(ring);
    const current = this.#building ?? this.#answering;
    if (!isForced && current?.division.name === division.name) return;
    this.#building = new ReplicaSetCounts(division, this.ports.self);
    this.#cancelBuild();
    this.#cancelBuild = this.ports.clock.after(delayMs, () => this.#countMoreRows(this.#building!));
  }

  #countMoreRows(building: ReplicaSetCounts): void {
    const { rows, clock, isCounted } = this.ports;
    let page: ReturnType<RowStore['rowsOfLeaves']>;
    let itemCount = 0;
    try {
      page = rows.rowsOfLeaves(building.countedTo, this.#rowsAtOnce);
      const found = page.rows
        .filter(({ key }) => isCounted(key.table))
        .map((each) => ({ ...each, names: rows.itemNames(each.key) }));
      for (const { key, leaf, names } of found) {
        itemCount += names.length;
        for (const name of names) building.add(key.table, name, leaf, 1);
      }
    } catch (error) {
      if (!(error instanceof TriptychError)) throw error;
      this.#cancelBuild = clock.after(BUILD_RETRY_MS, () => this.#countMoreRows(building));
      return;
    }
    this.#rowsAtOnce = Math.max(1, Math.min(ROWS_MAX, Math.floor((page.rows.length * ITEMS_PER_TURN) / Math.max(1, itemCount))));
    building.countedTo = page.upTo;
    if (page.upTo < LEAF_COUNT) {
      this.#cancelBuild = clock.after(BUILD_PAUSE_MS, () => this.#countMoreRows(building));
      return;
    }
    this.#answering = building;
    this.#building = null;
  }
}

class ReplicaSetCounts {
  countedTo = 0;
  /** By table and item. */
  readonly #counts = new Map<string, Map<string, Uint32Array>>();
  #itemCount = 0;
  readonly #ownSets: readonly { readonly nodes: readonly NodeId[]; readonly slots: number; readonly isIn: Uint8Array }[];
  readonly #ownIndexOf: Int16Array;
  /** The limit was reached: an item without a count here may be one of those left out. */
  #isFull = false;

  constructor(
    readonly division: ReplicaSets,
    self: NodeId,
  ) {
    const own = [...division.sets.entries()].filter(([, { nodes }]) => nodes.includes(self));
    const slotsOf = (set: number): Uint8Array => new Uint8Array(division.setOfSlot.map((each) => Number(each === set)));
    this.#ownSets = own.map(([set, { nodes, slots }]) => ({ nodes, slots, isIn: slotsOf(set) }));
    this.#ownIndexOf = new Int16Array(division.sets.length).fill(-1);
    own.forEach(([set], index) => (this.#ownIndexOf[set] = index));
  }

  changed({ table }: RowKey, leaf: number, gains: ItemGains): void {
    if (leaf >= this.countedTo) return;
    for (const [item, gain] of gains) this.add(table, item, leaf, gain);
  }

  add(table: string, item: string, leaf: number, gain: number): void {
    const index = this.#ownIndexOf[this.division.setOfSlot[slotOfLeaf(leaf)]!]!;
    if (index < 0) return;
    let ofTable = this.#counts.get(table);
    if (ofTable === undefined) this.#counts.set(table, (ofTable = new Map()));
    let counts = ofTable.get(item);
    if (counts === undefined) {
      if (gain < 0) return;
      this.#isFull ||= this.#itemCount >= ITEMS_MAX;
      if (this.#isFull) return;
      ofTable.set(item, (counts = new Uint32Array(this.#ownSets.length)));
      this.#itemCount++;
    }
    counts[index] = Math.max(0, counts[index]! + gain);
    if (counts[index] === 0 && counts.every((count) => count === 0)) {
      ofTable.delete(item);
      this.#itemCount--;
    }
  }

  answer(table: string, item: string, hasVoteForAll: (slots: Uint8Array) => boolean): CountReply {
    const counts = this.#counts.get(table)?.get(item);
    const isKnown = counts !== undefined || !this.#isFull;
    const sets = this.#ownSets.map(({ nodes, slots, isIn }, index) => ({ nodes, slots, isIn, count: counts?.[index] ?? 0 }));
    const sure = isKnown ? sets.filter(({ isIn }) => hasVoteForAll(isIn)) : [];
    return { ring: this.division.name, sets: sure.map(({ nodes, slots, count }) => ({ nodes, slots, count })) };
  }
}
