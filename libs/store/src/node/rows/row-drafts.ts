/**
 * Tracks rows with writes in flight. A draft is the state that a row will have after its latest write, so the next operation on
 * the row does not have to wait for the disk. A draft exists only while its row has a write in flight.
 */
import { assert, TriptychError, type RowKey } from '@app/contracts';
import { InFlightMap } from '@app/time';
import type { LiveDelta } from '../../core/row/delta.js';
import type { InlineItems, RowItems } from '../../core/row/inline-items.js';
import type { RowHeader } from '../../core/row/row-header.js';
import type { Durability, Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { RecordGrowth } from './record-growth.js';
import { rowDamaged, rowId } from './row-records.js';
import { requestFailed } from '../containment.js';

/** Called once, when the write is durable or has failed. Called synchronously if there was nothing to write. */
export type Settle = (error?: Error) => void;

/** 1 for each added item and -1 for each removed item, or the items of a new row, all of which were added. */
export type ItemGains = ReadonlyMap<string, number> | InlineItems;

/** Maintains the indexes of owners (node/owners). */
export interface RowIndexer {
  readonly hasIndexes: boolean;
  /** @param isInDoubt whether the row may have held other items than `gains` and its earlier changes have told */
  addEntries(batch: Mutation[], key: RowKey, gains: ItemGains, isInDoubt: boolean): void;
}

export interface Draft {
  header: RowHeader;
  inline: InlineItems | null;
  readonly items: Map<string, readonly LiveDelta[]>;
  writesInFlight: number;
  /** Callers waiting for the latest write, because a duplicate is acknowledged only once the original is durable. */
  waiting: Settle[];
  /** Incremented when the row is found damaged. Writes that began earlier are then not acknowledged. */
  damageCount: number;
}

export interface DraftChange {
  readonly items: RowItems;
  readonly inline: InlineItems | null;
  readonly gains: ItemGains;
  readonly growth?: readonly RecordGrowth[];
  readonly onDurable?: () => void;
  /** Set for a row that arrives in bulk, so that it does not evict hot rows from the caches. */
  readonly isCold?: boolean;
  /** Set for the deletion of a row that lacks some of its items. */
  readonly hasLostItems?: boolean;
}

export class RowDrafts {
  readonly #drafts = new InFlightMap<string, Draft>();
  writesInFlight = 0;

  constructor(
    private readonly engine: Pick<StorageEngine, 'write'>,
    private readonly durabilityOf: (table: string) => Durability,
    private readonly onDurable: (key: RowKey, before: RowHeader, after: RowHeader, change: DraftChange) => void,
    private readonly indexer?: RowIndexer,
  ) {}

  get(key: RowKey): Draft | undefined {
    return this.#drafts.get(rowId(key));
  }

  begin(key: RowKey, header: RowHeader, inline: InlineItems | null): Draft {
    assert(this.get(key) === undefined, 'a row has at most one draft');
    const draft: Draft = { header, inline, items: new Map(), writesInFlight: 0, waiting: [], damageCount: 0 };
    this.#drafts.set(rowId(key), draft);
    return draft;
  }

  /** Releases a draft if it has no write in flight. A caller that takes a draft but does not write must call this method. */
  release(key: RowKey, draft: Draft): void {
    if (draft.writesInFlight === 0) this.#drafts.delete(rowId(key));
  }

  /**
   * Writes a batch that gives the row this header. Storage rejects the batch if an item's concurrent versions exceed the maximum
   * record size. The draft then stays unchanged. If its context advanced without the version being stored, data would be lost in
   * a way that no checksum detects.
   */
  write(key: RowKey, draft: Draft, header: RowHeader, batch: Mutation[], change: DraftChange, settle: Settle): void {
    const { items, inline, onDurable } = change;
    const { indexer } = this;
    // Every change of a row's items passes this point (F57).
    if (indexer?.hasIndexes === true)
      indexer.addEntries(batch, key, change.gains, header.isDamaged || change.hasLostItems === true);
    const waiting: Settle[] = [];
    const { damageCount, header: before } = draft;
    let error: Error | undefined;
    let isWritten = false;
    const written = (failure?: Error): void => {
      assert(!isWritten, 'a row write ends once');
      assert(draft.writesInFlight >= 1 && this.writesInFlight >= draft.writesInFlight, 'a row write is in flight until it ends');
      isWritten = true;
      this.writesInFlight--;
      draft.writesInFlight--;
      error = failure ?? (draft.damageCount === damageCount ? undefined : rowDamaged(key));
      if (error === undefined) {
        this.onDurable(key, before, header, change);
        onDurable?.();
      }
      this.release(key, draft);
    };
    const settled = (failure?: Error): void => {
      if (failure !== undefined) written(failure);
      assert(isWritten, 'a row shows a write before the write is acknowledged (F21)');
      settle(error);
      for (const waiter of waiting) waiter(error);
    };
    try {
      // Update the cached headers of all rows in the log group before any caller continues. Otherwise a repair could see an
      // operation in the records but not in the header. The read would then return that operation without sending it to the other
      // replicas (F21).
      this.engine.write(batch, settled, this.durabilityOf(key.table), () => written());
    } catch (thrown) {
      if (!(thrown instanceof TriptychError)) throw thrown;
      this.release(key, draft);
      return settle(requestFailed('the concurrent versions of an item do not fit in one record', thrown));
    }
    draft.header = header;
    draft.inline = inline;
    draft.waiting = waiting;
    draft.writesInFlight++;
    this.writesInFlight++;
    for (const [item, versions] of items) draft.items.set(item, versions);
  }
}

export const writeRefused = (why: string): TriptychError => new TriptychError('STORE_READ_ONLY', why);
