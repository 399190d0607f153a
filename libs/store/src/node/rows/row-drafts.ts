/**
 * Rows on their way to disk. A draft is a row as its last write will leave it, so the next operation on the row need not wait for
 * that write. It exists while a write of its row is in flight.
 */
import { TriptychError, type RowKey } from '@app/contracts';
import { InFlightMap } from '@app/time';
import type { LiveDelta } from '../../core/row/delta.js';
import type { InlineItems, RowItems } from '../../core/row/inline-items.js';
import type { RowHeader } from '../../core/row/row-header.js';
import type { Durability, Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { rowDamaged, rowId } from './row-records.js';

/** Called once, when the write is durable or has failed; synchronously if there was nothing to write. */
export type Settle = (error?: Error) => void;

export interface Draft {
  header: RowHeader;
  inline: InlineItems | null;
  readonly items: Map<string, readonly LiveDelta[]>;
  writesInFlight: number;
  /** Callers waiting for the latest write: a duplicate is acknowledged once its first copy is durable. */
  waiting: Settle[];
  /** Incremented when the row is found damaged. Writes that began before are not acknowledged. */
  damageCount: number;
}

export interface DraftChange {
  readonly items: RowItems;
  readonly inline: InlineItems | null;
  /** 1 for each item that the row gains, -1 for each that it loses. */
  readonly gains: ReadonlyMap<string, number>;
  readonly onDurable?: () => void;
}

export class RowDrafts {
  readonly #drafts = new InFlightMap<string, Draft>();
  writesInFlight = 0;

  constructor(
    private readonly engine: StorageEngine,
    private readonly durabilityOf: (table: string) => Durability,
    private readonly onDurable: (key: RowKey, before: RowHeader, after: RowHeader, gains: ReadonlyMap<string, number>) => void,
  ) {}

  get(key: RowKey): Draft | undefined {
    return this.#drafts.get(rowId(key));
  }

  begin(key: RowKey, header: RowHeader, inline: InlineItems | null): Draft {
    const draft: Draft = { header, inline, items: new Map(), writesInFlight: 0, waiting: [], damageCount: 0 };
    this.#drafts.set(rowId(key), draft);
    return draft;
  }

  /** For a caller that took a draft and then writes nothing. */
  release(key: RowKey, draft: Draft): void {
    if (draft.writesInFlight === 0) this.#drafts.delete(rowId(key));
  }

  /**
   * Writes a batch after which the row has this header. If storage refuses the batch (the concurrent versions of one item can
   * together exceed the size of a record), the draft stays as it was: a context that moved on without its version would be a loss
   * that no checksum detects.
   */
  write(key: RowKey, draft: Draft, header: RowHeader, batch: Mutation[], change: DraftChange, settle: Settle): void {
    const { items, inline, gains, onDurable } = change;
    const waiting: Settle[] = [];
    const { damageCount, header: before } = draft;
    let error: Error | undefined;
    const written = (failure?: Error): void => {
      this.writesInFlight--;
      draft.writesInFlight--;
      error = failure ?? (draft.damageCount === damageCount ? undefined : rowDamaged(key));
      if (error === undefined) {
        this.onDurable(key, before, header, gains);
        onDurable?.();
      }
      this.release(key, draft);
    };
    const settled = (failure?: Error): void => {
      if (failure !== undefined) written(failure);
      settle(error);
      for (const waiter of waiting) waiter(error);
    };
    try {
      // The headers of all rows in the group must match the records before any caller continues. A repair that saw an operation in
      // one but not in the other would answer with it and not send it to the other replicas (F21).
      this.engine.write(batch, settled, this.durabilityOf(key.table), () => written());
    } catch (thrown) {
      if (!(thrown instanceof TriptychError)) throw thrown;
      this.release(key, draft);
      return settle(writeRefused('the concurrent versions of an item do not fit in one record', thrown));
    }
    draft.header = header;
    draft.inline = inline;
    draft.waiting = waiting;
    draft.writesInFlight++;
    this.writesInFlight++;
    for (const [item, versions] of items) draft.items.set(item, versions);
  }
}

export const writeRefused = (why: string, cause?: Error): TriptychError =>
  new TriptychError('STORE_READ_ONLY', why, {}, { cause });
