/** Reads the rows of a backup without a cluster, by merging all replicas into a single copy in a working directory. */
import type { Item, RowKey } from '@app/contracts';
import { systemRandom } from '@app/time';
import { LostWrites } from '../core/backup/lost-writes.js';
import type { RowPart } from '../core/backup/restore-messages.js';
import { actorIdFrom } from '../core/causality/dot.js';
import { knowledgeOfIntact, mergeKnowledge, NOTHING_KNOWN, type RowKnowledge } from '../core/row/causal-map.js';
import type { Delta, LiveDelta } from '../core/row/delta.js';
import { lastWrittenAtMs } from '../core/row/refresh.js';
import { encodeDifference } from '../core/row/row-difference.js';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import type { TableSchema } from '../core/row/table-schema.js';
import type { SealedRecord } from '../node/backup/archived-records.js';
import { editRows, type RowEdit } from '../node/backup/edit-rows.js';
import { WorkingCopy } from '../node/backup/working-copy.js';
import { inlineOf, keysOf } from '../node/rows/row-records.js';
import { rowsIn } from '../node/walk/rows-in.js';
import type { OrderedTable } from '../ports/ordered-table.js';
import { discard, mergeChains, openScratch, runToEnd, type MergeOptions } from './merge-chains.js';

export interface RestoredRowsOptions extends Omit<MergeOptions, 'scratch'> {
  readonly tables: readonly TableSchema[];
  /** An empty or new working directory. The caller removes it afterwards. */
  readonly directory: string;
  /** The store that receives the rows, if any. Stored records contain a hash that depends on its id. */
  readonly storeId?: string;
}

export class RestoredRows {
  private constructor(
    private readonly table: OrderedTable,
    private readonly copy: WorkingCopy,
    private readonly storeId: string,
  ) {}

  /** @throws TriptychError STORE_RECORD_CORRUPT if the backup is damaged or incomplete, or a system error */
  static async open({ tables, directory, storeId = '', ...merge }: RestoredRowsOptions): Promise<RestoredRows> {
    const table = openScratch(`${directory}/rows`);
    const rows = new RestoredRows(
      table,
      new WorkingCopy(table, new RowHasher(digestKeyOf(storeId)), tables, merge.onSkipped),
      storeId,
    );
    try {
      await mergeChains({ ...merge, scratch: `${directory}/scratch` }, rows.copy);
      return rows;
    } catch (error) {
      await rows.close();
      throw error;
    }
  }

  /** Yields the rows of a table whose names start with `prefix`, ordered by name. */
  rowsOf(table: string, prefix = ''): Generator<RowKey> {
    return rowsIn(this.copy.reader, table, prefix);
  }

  /** Returns all items of a row, in list order. */
  items(key: RowKey): readonly Item[] {
    return this.copy.orSkip(key, () => this.copy.rows.page(key, Infinity).items) ?? [];
  }

  /** Like `items`, with the dates of `ListRequest.forLimits`. */
  itemsForLimits(key: RowKey): readonly Item[] {
    return this.items(key).map((one) => ({ ...one, writtenAtMs: lastWrittenAtMs(this.versions(key, one.item)) }));
  }

  /** Returns the set of operations that the row has seen. */
  knowledge(key: RowKey): RowKnowledge {
    return this.copy.rows.header(key);
  }

  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.copy.rows.versions(key, item);
  }

  /**
   * Yields a whole row with its causal context, in parts of about 1 MiB. Only the last part has the context (row model, C7).
   * @param takesRecords the store id of the receiving cluster, if its nodes accept stored records
   */
  *partsOf(key: RowKey, takesRecords: string | null): Generator<RowPart> {
    const record = takesRecords === this.storeId ? this.copy.reader.get(keysOf(key).header()) : undefined;
    const inline = record && inlineOf(record);
    const items = inline && this.copy.orSkip(key, () => inline.all());
    if (items) return yield { table: key.table, row: key.row, record, hlc: highestHlc([...items.values()].flat()) };
    for (let sent = NOTHING_KNOWN; ;) {
      const difference = this.copy.orSkip(key, () => this.copy.rows.difference(key, sent)) ?? null;
      if (difference === null) return;
      const deltas = difference.kind === 'deltas' ? difference.deltas : difference.snapshot.versions;
      yield { table: key.table, row: key.row, difference: encodeDifference(difference), hlc: highestHlc(deltas) };
      if (difference.kind === 'snapshot' || !difference.isPartial) return;
      sent = mergeKnowledge(sent, knowledgeOfIntact(deltas as readonly LiveDelta[]));
    }
  }

  /** Finds the writes to a row that a running cluster has lost. `seen` comes from a quorum read in that cluster. */
  lostWrites(key: RowKey, seen: Uint8Array): LostWrites {
    return new LostWrites(this.knowledge(key), (item) => this.versions(key, item), seen);
  }

  features(): Promise<string[]> {
    return runToEnd(this.copy.features());
  }

  /** Changes this copy, but not the backup. */
  edit(edits: Iterable<RowEdit>): Promise<void> {
    return runToEnd(editRows(this.copy, edits, actorIdFrom(systemRandom.bytes(8))));
  }

  /** Yields all records in the form in which the nodes of store `storeId` keep them. */
  records(): Iterable<SealedRecord> {
    return this.copy.records();
  }

  close(): Promise<void> {
    return discard(this.table);
  }
}

const highestHlc = (deltas: readonly Delta[]): number => deltas.reduce((highest, { hlc }) => Math.max(highest, hlc), 0);
