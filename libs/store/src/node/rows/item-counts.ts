/**
 * Counts how many rows of a table contain an item, such as how many lists contain a film. Each node counts its own rows
 * separately for each replica set (replica-sets.ts), so querying one node per set covers the ring exactly once. Slots with the
 * same replicas share a count, so three zones of k nodes need k^2 counts per item instead of up to 4,096.
 *
 * The counts are kept in memory and updated on every durable change. Storing them would cost an extra record per add, for a
 * number that is allowed to lag anyway. They are rebuilt in the background after startup, when the replica sets change (the old
 * counts are served meanwhile), and one minute after a row is found damaged. The initial build takes about four minutes per
 * million rows, during which other replicas serve the counts.
 *
 * A node tracks at most ITEMS_MAX items (about 30 MB with nine replica sets), and reports counts only for those.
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
/**
 * How long to wait after damage before recounting. By then the row has usually been rebuilt, and any related damage has been
 * found.
 */
const RECOUNT_AFTER_MS = 60_000;
/** Maximum rows per event loop turn (about 3 ms of work). Fewer are read if the rows are long. */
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
  /** Keyed by table, then by item. */
  readonly #counts = new Map<string, Map<string, Uint32Array>>();
  #itemCount = 0;
  readonly #ownSets: readonly { readonly nodes: readonly NodeId[]; readonly slots: number; readonly isIn: Uint8Array }[];
  readonly #ownIndexOf: Int16Array;
  /** Whether ITEMS_MAX was reached. If so, a missing count means unknown rather than zero. */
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
