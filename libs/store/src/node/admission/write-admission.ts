/**
 * The one policy on disk room and quotas. It is asked when a client's write is admitted, and when a replica stores a change. Only
 * writes that add data are rejected (adds-data.ts), so removals can always make room. The system rows that are admitted at the
 * reserve, such as the settings and the records of erasures, are exempt too. Nothing is exempt once a disk has no space at all.
 *
 * **A client's write** must be within its application's quota, and a quorum of the row's replicas must have room. If one replica
 * could stop adds, a stray file in one zone would stop them in all zones.
 *
 * **A replica** never rejects a change for a quota: the write may be acknowledged already, and the replicas would never converge.
 * It keeps storing what others have accepted until its margin is spent (disk-reserve.ts). It then falls behind like a read-only
 * node, so that hints, repair and other regions cannot take the room that it needs for removals. However, reads and removals need
 * a repaired quorum. If there is none without this node, because a peer is down, full or still fetching its rows, it still stores
 * the rows that clients are using.
 */
import { type ConsistencyLevel, type RowKey, TriptychError } from '@app/contracts';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import { changeAddsData } from '../../core/row/adds-data.js';
import type { SystemRowOf } from '../../core/row/system-rows.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { RowChange } from '../rows/row-change.js';
import type { ChangeAdmission } from '../rows/row-store.js';
import { diskFull } from '../store-error.js';
import type { ReplicaRoom } from './replica-room.js';

export interface WriteAdmissionPorts {
  readonly view: Pick<ClusterView, 'self' | 'replicationFactor'>;
  readonly engine: Pick<StorageEngine, 'state' | 'isFull'>;
  readonly room: Pick<ReplicaRoom, 'isShort' | 'isSpent' | 'isInUse' | 'atReserve' | 'countWithRoom' | 'countVotersWithRoom'>;
  readonly tables: ReadonlyMap<string, Pick<TableSchema, 'durability'>>;
  readonly systemRowOf: SystemRowOf;
  readonly hasVote: (key: RowKey) => boolean;
}

/** An application's storage limit, and what this node holds of its lists. */
export interface Quota {
  /** For the whole cluster, before replication. */
  readonly maxBytes: number;
  readonly heldBytes: number;
  /** The fraction of all rows that this node holds. */
  readonly ringShare: number;
}

export class WriteAdmission implements ChangeAdmission {
  constructor(private readonly ports: WriteAdmissionPorts) {}

  // ---- A client's write

  /**
   * Returns why an application may not write, or null. Each node enforces its part of the limit, so the limit needs no messages,
   * and holds while other nodes are down.
   * @param addsData may have to decode the request, so it is called last
   */
  quotaRejection(key: RowKey, { maxBytes, heldBytes, ringShare }: Quota, addsData: () => boolean): TriptychError | null {
    const isReached = ringShare > 0 && heldBytes >= maxBytes * ringShare;
    if (!isReached || this.#isExempt(key) || !addsData()) return null;
    const message = `the lists of this application have reached its storage limit of ${maxBytes} bytes`;
    return new TriptychError('LIST_FULL', message, { maxBytes });
  }

  /** @throws TriptychError STORE_READ_ONLY if this node can coordinate no write at all */
  checkWritable(): void {
    if (!this.isReadOnly) return;
    const node = this.ports.view.self;
    throw new TriptychError('STORE_READ_ONLY', `the disk of ${node} is full or has failed, so the node is read-only`, { node });
  }

  /**
   * Checks that enough replicas have room for a write that this node coordinates.
   * @throws TriptychError STORE_QUORUM_UNAVAILABLE, which every release knows, and which opens no circuit. With the reason
   *   `disk-reserve`, the store client reports it as STORE_FULL.
   */
  checkRoom(key: RowKey, level: ConsistencyLevel, addsData: boolean): void {
    const { view, room } = this.ports;
    if (!room.isShort || !addsData || this.#isExempt(key)) return;
    const needed = Math.max(this.#quorum, replicasRequired(level, view.replicationFactor));
    const nodes = room.atReserve(key);
    const alive = room.countWithRoom(key);
    if (nodes.length > 0 && alive < needed) {
      const message = `the store has no room for more data (at the disk reserve: ${nodes.join(', ')})`;
      throw new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed, alive }, { reasonCode: 'disk-reserve' });
    }
    if (room.isSpent) throw this.behindError();
  }

  // ---- A replica's change

  /** Whether this replica rejects some changes for lack of room. It then stores no hints either. */
  get isRestricted(): boolean {
    return this.ports.room.isSpent || this.ports.engine.isFull === true;
  }

  rejectionOf(key: RowKey, { held, items }: Pick<RowChange, 'held' | 'items'>, wasDamaged: boolean): TriptychError | null {
    const { engine, room, tables, hasVote } = this.ports;
    // The change would wait for space, and hold up its coordinator.
    if (engine.isFull === true) return diskFull();
    // A damaged row has no vote until it is rebuilt.
    if (!room.isSpent || wasDamaged || this.#isExempt(key) || !changeAddsData(held, items)) return null;
    // After an unclean stop, no client can use a periodic table until it has been synced, which takes little room.
    const isSyncing = tables.get(key.table)?.durability === 'periodic' && !hasVote(key);
    const isNeeded = (isSyncing || room.isInUse(key)) && !this.isLeftBehind(key);
    return isNeeded ? null : this.behindError();
  }

  // ---- What follows for reads

  get isReadOnly(): boolean {
    const { engine } = this.ports;
    return engine.state !== 'open' || engine.isFull === true;
  }

  /** Whether this replica's rows may be outdated for as long as its disk stays as it is. */
  get missesWrites(): boolean {
    return this.isReadOnly || this.ports.room.isSpent;
  }

  /** Whether adds and reads of the row continue without this node. */
  isLeftBehind(key: RowKey): boolean {
    const { room } = this.ports;
    return room.isSpent && !this.#isExempt(key) && room.countVotersWithRoom(key) >= this.#quorum;
  }

  /** Makes a client use another replica. */
  behindError(): TriptychError {
    const { self } = this.ports.view;
    const message = `${self} is at its disk reserve, and stores no more data`;
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed: this.#quorum, alive: 0, behind: self });
  }

  get #quorum(): number {
    return replicasRequired('QUORUM', this.ports.view.replicationFactor);
  }

  #isExempt(key: RowKey): boolean {
    return this.ports.systemRowOf(key)?.isAdmittedAtReserve === true;
  }
}
