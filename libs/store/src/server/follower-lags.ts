/**
 * Reports the lag of each follower whose progress this node stores, so a stopped follower stays visible across restarts. A running
 * follower tells the node the lag of its parts (change-journals.ts), which is more recent, needs no wall clock, and takes precedence.
 */
import { type FollowerLag, PROGRESS_ROW_PREFIX, SYSTEM_TABLE } from '@app/contracts';
import { StoredLags } from '@app/list-store';
import type { Clock } from '@app/time';
import { rowsIn } from '../node/walk/rows-in.js';
import { rethrowViolation } from '../node/store-error.js';
import type { StoreNode } from '../node/store-node.js';
import type { StorageEngine } from '../ports/storage-engine.js';

/** Several times the limit of save-progress.ts, which applies only to applications with a credential. */
const ITEMS_MAX = 2_048;

export interface FollowerLagPorts {
  readonly node: Pick<StoreNode, 'rows' | 'stats'>;
  readonly engine: Pick<StorageEngine, 'scan'>;
  readonly clusterId: string;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
}

export class FollowerLags {
  readonly #stored: StoredLags;

  constructor(private readonly ports: FollowerLagPorts) {
    this.#stored = new StoredLags(ports.clusterId, ports.clock);
  }

  read(): FollowerLag[] {
    const { node, engine } = this.ports;
    const rows = unlessDamaged(() => [...rowsIn(engine, SYSTEM_TABLE, PROGRESS_ROW_PREFIX)]).map((key) => ({
      key,
      items: unlessDamaged(() => node.rows.page(key, ITEMS_MAX).items),
    }));
    return this.#stored.of(rows, node.stats().followers);
  }
}

/** A node with a damaged table must still report its state. The row's other replicas report the lag. */
function unlessDamaged<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch (error) {
    rethrowViolation(error);
    return [];
  }
}
