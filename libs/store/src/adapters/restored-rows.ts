/** Reads the rows of a backup without a cluster: merges them into a single copy in a directory of its own. */
import type { Item, RowKey } from '@app/contracts';
import { systemClock } from '@app/time';
import { LostWrites } from '../core/backup/lost-writes.js';
import type { RowKnowledge } from '../core/row/causal-map.js';
import { encodeDelta, type LiveDelta } from '../core/row/delta.js';
import type { TableSchema } from '../core/row/table-schema.js';
import { rowsIn } from '../node/backup/merge-rows.js';
import type { RowStore } from '../node/rows/row-store.js';
import type { StorageEngine } from '../ports/storage-engine.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { closed, mergeChains, rowsToFill, type MergeOptions } from './restore-nodes.js';

const OWNER = { clusterId: 'restored', nodeId: 'reader' };

export interface RestoredRowsOptions extends Pick<MergeOptions, 'chains' | 'onDamaged'> {
  readonly tables: readonly TableSchema[];
  /** Empty or new; the caller removes it. */
  readonly directory: string;
}

export class RestoredRows {
  private constructor(
    private readonly engine: StorageEngine,
    private readonly store: RowStore,
  ) {}

  /** @throws TriptychError STORE_RECORD_CORRUPT if the backup is damaged or incomplete; the system's error */
  static async open({ tables, directory, ...merge }: RestoredRowsOptions): Promise<RestoredRows> {
    const { engine } = openLmdbEngine({ directory: `${directory}/rows`, ...OWNER, clock: systemClock });
    const store = rowsToFill(engine, OWNER.clusterId, tables);
    const rows = new RestoredRows(engine, store);
    try {
      await mergeChains({ ...merge, scratch: `${directory}/scratch` }, () => [store]);
      return rows;
    } catch (error) {
      await rows.close();
      throw error;
    }
  }

  /** By name. */
  rowsOf(table: string): Generator<RowKey> {
    return rowsIn(this.engine, table);
  }

  /** All items of a row, in order. */
  items(key: RowKey): readonly Item[] {
    return this.store.page(key, Infinity).items;
  }

  /** The writes that made an item what it is, encoded. A replica that knows of its removal ignores them. */
  writesOf(key: RowKey, item: string): readonly Uint8Array[] {
    return this.store.versions(key, item).map((delta) => encodeDelta(delta));
  }

  /** The operations that a row has applied. */
  knowledge(key: RowKey): RowKnowledge {
    return this.store.header(key);
  }

  /** The live versions of an item. */
  versions(key: RowKey, item: string): readonly LiveDelta[] {
    return this.store.versions(key, item);
  }

  /** What a running cluster lacks of a row. @param seen of a quorum read of the row in that cluster */
  lostWrites(key: RowKey, seen: Uint8Array): LostWrites {
    return new LostWrites(this.knowledge(key), (item) => this.versions(key, item), seen);
  }

  close(): Promise<void> {
    return closed(this.engine);
  }
}
