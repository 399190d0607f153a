/**
 * Lists this node's rows with their digests, for the scans of tools, sweeps and followers. A page takes several slices, and ends early
 * once its time is up, so that a busy node responds with a short page and not with a timeout.
 */
import { Observable } from 'rxjs';
import { type RowKey, type ScanReply, type ScanRequest, TriptychError, type Voted } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { knob } from '../../core/knob.js';
import { type LeafRange, rangesOfSlots, slotsOfRanges } from '../../core/merkle/leaf-ranges.js';
import type { RowHasher } from '../../core/row/row-header.js';
import type { RowNames } from '../../core/row/row-names.js';
import { slotMap } from '../../core/sync/unsynced-slots.js';
import type { Scheduler } from '../../ports/scheduler.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowStore } from '../rows/row-store.js';
import type { TableWalker } from './table-walker.js';

export interface RowListingsPorts {
  readonly walker: TableWalker;
  readonly scheduler: Scheduler;
  readonly clock: Clock;
  readonly rows: Pick<RowStore, 'header'>;
  readonly hasher: RowHasher;
  readonly view: Pick<ClusterView, 'self' | 'epoch' | 'membership' | 'ownSlots'>;
  readonly hasVoteForAll: (slots: Uint8Array) => boolean;
}

export interface ListedRow {
  readonly key: RowNames;
  readonly digest: Uint8Array;
  readonly isDamaged: boolean;
  /** Whether this node is a replica of the row, and has an intact copy without items. */
  readonly isEmpty: boolean;
}

export interface Listing {
  readonly rows: readonly ListedRow[];
  /** The last row that was examined, or null at the end of the range. */
  readonly lookedTo: RowNames | null;
  readonly voted: Voted;
}

interface PageRequest {
  readonly kind: 'scan' | 'sweep';
  readonly range: LeafRange;
  readonly after?: RowKey | undefined;
  /** The number of rows to examine, including those that are not wanted. */
  readonly limit: number;
  /** How much an empty or unwanted row counts toward `limit`. */
  readonly skippedWeight: number;
  readonly withinMs: number;
  /** Whether the page goes beyond its limits in order to end with a whole leaf. */
  readonly endsWithLeaf?: true;
  readonly isWanted: (key: RowKey) => boolean;
  /** Called in each slice. Throws to fail the page. */
  readonly check?: () => void;
}

const ROWS_PER_SLICE = { serving: 64, idle: 512 };
/** While clients are using the node, a slice also ends after this long, in case its rows come from the disk. */
const SLICE_MAX_MS = 1;
/** Counted from a page's first slice. A follower's changes wait for its page, and a sweep's page should use its zone's turn. */
const PAGE_MS = { follower: 100, scan: 250, sweep: 750 };
/** A sweep's page ignores the turns once it has taken half of this, and is unlimited at the end. */
const SWEEP_ALLOWANCE_MS = 8_000;
const FOLLOWER_ROWS = 128;
/** For the rows that cost the caller no further call. The slices and the time limit still bound what they cost this node. */
const SKIPPED_WEIGHT = 1 / 8;

export class RowListings {
  constructor(private readonly ports: RowListingsPorts) {}

  /** Emits one page of a table, which can be short or empty even though more rows follow. Unsubscribing stops the work. */
  scan({ table, fromSlot, toSlot, epoch, after, limit, takesTurns, skipsEmpty }: ScanRequest): Observable<ScanReply> {
    const { view, hasVoteForAll, scheduler, clock } = this.ports;
    const slots = Array.from({ length: toSlot - fromSlot }, (_, at) => fromSlot + at);
    const asked = slotMap(slots);
    const check = (): void => {
      if (!hasVoteForAll(epoch === view.epoch ? this.#ownAmong(asked) : asked))
        throw new TriptychError('STORE_NOT_SYNCED', 'this node has not synced all its rows yet', { node: view.self });
    };
    const kind = takesTurns === true ? 'sweep' : 'scan';
    const isWanted = (key: RowKey): boolean => key.table === table;
    return new Observable((subscriber) => {
      check();
      const startMs = clock.monotonicMs();
      if (kind === 'sweep') subscriber.add(scheduler.watchLag(kind, () => (clock.monotonicMs() - startMs) / SWEEP_ALLOWANCE_MS));
      const [range, skippedWeight] = [rangesOfSlots(slots)[0]!, skipsEmpty === true ? SKIPPED_WEIGHT : 1];
      const request = { kind, range, after, limit, skippedWeight, withinMs: PAGE_MS[kind], isWanted, check } as const;
      return this.#page(request, ({ rows, lookedTo, voted }) => ({
        rows: rows.map(({ key, digest, isEmpty }) => ({ row: key.row, digest, ...(isEmpty && { isEmpty }) })),
        lookedTo: lookedTo && { table: lookedTo.table, row: lookedTo.row },
        ...voted,
      })).subscribe(subscriber);
    });
  }

  /**
   * Lists whole leaves from the start of the range on, for a follower. Unsubscribing stops the work.
   * @param reply runs at the end of the last slice, before any further write becomes visible
   */
  leaves<Reply>(range: LeafRange, isWanted: PageRequest['isWanted'], reply: (listing: Listing) => Reply): Observable<Reply> {
    const limits = { limit: knob(FOLLOWER_ROWS, 2), skippedWeight: SKIPPED_WEIGHT, withinMs: PAGE_MS.follower };
    return this.#page({ kind: 'scan', range, ...limits, endsWithLeaf: true, isWanted }, reply);
  }

  #page<Reply>(request: PageRequest, reply: (listing: Listing) => Reply): Observable<Reply> {
    const { walker, scheduler, clock, view } = this.ports;
    const { kind, range, after, limit, skippedWeight, withinMs, endsWithLeaf, isWanted, check } = request;
    return new Observable((subscriber) => {
      const rows: ListedRow[] = [];
      let last: RowNames | null = null;
      let examined = 0;
      let dueMs: number | undefined;
      const [{ epoch }, slots] = [view, slotMap(slotsOfRanges([range]))];
      let voted: Voted = { votedInEpoch: epoch };
      const rowsPerSlice = (): number => knob(ROWS_PER_SLICE[scheduler.isServing ? 'serving' : 'idle'], 1);

      /** Returns null if the page needs another slice. */
      const read = (cursor: Iterable<RowNames>, rowCount: number): Reply | null => {
        check?.();
        if (!this.#votesIn(epoch, slots)) voted = {};
        const startMs = clock.monotonicMs();
        dueMs ??= startMs + withinMs;
        const untilMs = scheduler.isServing ? startMs + SLICE_MAX_MS : Infinity;
        let count = 0;
        for (const key of cursor) {
          const isFull = examined >= limit || startMs >= dueMs;
          if (isFull && last !== null && !(endsWithLeaf && key.leaf === last.leaf)) return reply({ rows, lookedTo: last, voted });
          if (count++ > 0 && (count > rowCount || clock.monotonicMs() >= untilMs)) return null;
          const row = isWanted(key) ? this.#listed(key) : null;
          if (row !== null) rows.push(row);
          examined += row === null || row.isEmpty ? skippedWeight : 1;
          last = key;
        }
        return reply({ rows, lookedTo: null, voted });
      };

      const slice = (delayMs?: number): Cancel => {
        const rowCount = rowsPerSlice();
        return walker.byToken(
          { kind, delayMs, ranges: [range], after: last ?? after, rowCount, needsRecords: isWanted },
          (cursor) => read(cursor, Math.min(rowCount, rowsPerSlice())),
          (result, error) => {
            if (error !== undefined) return subscriber.error(error);
            // The delay lets requests in, even on an idle node.
            if (result === null) return subscriber.add(slice(0));
            subscriber.next(result);
            subscriber.complete();
          },
        );
      };
      return slice();
    });
  }

  #listed(key: RowNames): ListedRow {
    const { rows, hasher, view } = this.ports;
    const header = rows.header(key, false);
    const { isDamaged, itemCount } = header;
    const isEmpty = itemCount === 0 && !isDamaged && view.ownSlots[key.slot] === 1;
    return { key, digest: hasher.digest(header), isDamaged, isEmpty };
  }

  /** During a membership change, a read also needs a quorum of the new replicas (F18), which clients do not know. */
  #votesIn(epoch: number, slots: Uint8Array): boolean {
    const { view, hasVoteForAll } = this.ports;
    return view.epoch === epoch && view.membership?.next === null && hasVoteForAll(this.#ownAmong(slots));
  }

  #ownAmong(slots: Uint8Array): Uint8Array {
    return this.ports.view.ownSlots.map((isOwn, slot) => isOwn & slots[slot]!);
  }
}
