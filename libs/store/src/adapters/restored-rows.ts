/** Reads the rows of a backup without a cluster, by merging all replicas into a single copy in a working directory. */
import type { Item, RowKey } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { LostWrites } from '../core/backup/lost-writes.js';
import type { RowPart } from '../core/backup/restore-messages.js';
import { actorIdFrom } from '../core/causality/dot.js';
import { knowledgeOfIntact, mergeKnowledge, NOTHING_KNOWN, type RowKnowledge } from '../core/row/causal-map.js';
import type { LiveDelta } from '../core/row/delta.js';
import { encodeDifference } from '../core/row/row-difference.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { editRows, type RowEdit } from '../node/backup/edit-rows.js';
import { mergeRecords, rowsIn } from '../node/backup/merge-rows.js';
import type { RowStore } from '../node/rows/row-store.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { closed, mergeChains, rowsToFill, runToEnd, type MergeOptions } from './merge-chains.js';

const OWNER = { clusterId: 'restored', nodeId: 'reader' };

export interface RestoredRowsOptions extends Pick<MergeOptions, 'chains' | 'only' | 'onMerged' | 'onDamaged'> {
  readonly tables: readonly TableSchema[];
  /** An empty or new working directory. The caller removes it afterwards. */
  readonly directory: string;
  /** Selects the rows to keep. Unlike with `only`, all rows are read and counted. */
  readonly keeps?: (key: RowKey) => boolean;
}

export class RestoredRows {
  private constructor(
    private readonly engine: StorageEngine,
    private readonly store: RowStore,
  ) {}

  /** @throws TriptychError STORE_RECORD_CORRUPT if the backup is damaged or incomplete, or a system error */
  static async open({ tables, directory, keeps, ...merge }: RestoredRowsOptions): Promise<RestoredRows> {
    const { engine } = openLmdbEngine({ directory: `${directory}/rows`, ...OWNER, clock: systemClock });
    const store = rowsToFill(engine, OWNER.clusterId, tables);
    const rows = new RestoredRows(engine, store);
    try {
      const isKept = keeps ?? merge.only ?? (() => true);
      await mergeChains({ ...merge, scratch: `${directory}/scratch` }, (key) => (isKept(key) ? [store] : []));
      return rows;
    } catch (error) {
      await rows.close();
      throw error;
    }
  }

  /** Yields the rows of a table whose names start with `prefix`, ordered by name. */
  rowsOf(table: string, prefix = ''): Generator<RowKey> {
    return rowsIn(this.engine, table, prefix);
  }

  /** Returns all items of a row, in list order. */
  items(key: RowKey): readonly Item[] {
    return this.store.page(key, Infinity).items;
  }

  /** Returns the set of operations that the row has seen. */
  knowledge(key: RowKey): RowKnowledge {
    return this.store.header(key);
  }

  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.store.versions(key, item);
  }

  /** Yields a whole row with its causal context, in parts of about 1 MiB. Only the last part has the context (row model, C7). */
  *partsOf(key: RowKey): Generator<RowPart> {
    for (let sent = NOTHING_KNOWN; ;) {
      const difference = this.store.difference(key, sent);
      if (difference === null) return;
      const deltas = difference.kind === 'deltas' ? difference.deltas : difference.snapshot.versions;
      const hlc = deltas.reduce((highest, delta) => Math.max(highest, delta.hlc), 0);
      yield { table: key.table, row: key.row, difference: encodeDifference(difference), hlc };
      if (difference.kind === 'snapshot' || !difference.isPartial) return;
      sent = mergeKnowledge(sent, knowledgeOfIntact(deltas as readonly LiveDelta[]));
    }
  }

  /** Finds the writes to a row that a running cluster has lost. `seen` comes from a quorum read in that cluster. */
  lostWrites(key: RowKey, seen: Uint8Array): LostWrites {
    return new LostWrites(this.knowledge(key), (item) => this.versions(key, item), seen);
  }

  /** Changes this copy, but not the backup. */
  edit(edits: Iterable<RowEdit>): Promise<void> {
    return runToEnd(editRows(this.engine, this.store, edits, actorIdFrom(systemRandom.bytes(8))));
  }

  /** Merges every row into its replicas in a new cluster. */
  async mergeInto(replicasOf: (key: RowKey) => readonly RowStore[]): Promise<void> {
    await runToEnd(mergeRecords(this.engine, replicasOf));
  }

  close(): Promise<void> {
    return closed(this.engine);
  }
}
