/**
 * Decides which writes are rejected while disks are at their reserve (disk-reserve.ts). Removals never are, and neither
 * are writes to the system rows that are admitted at the reserve, such as the settings and the records of erasures.
 *
 * A coordinator rejects an add unless a quorum of the row's replicas has room. If one replica could stop adds, a stray file in one
 * zone would stop them in all zones. Each node at its reserve therefore tells its peers.
 *
 * A replica keeps storing what others have accepted until its margin is spent. It then falls behind like a read-only node, so that
 * hints, repair and other regions cannot take the room that it needs for removals. However, reads and removals need a repaired
 * quorum. If there is none without this node, because a peer is down, full or still fetching its rows, it still stores the rows
 * that clients are using.
 */
import { type NodeId, type RowKey, TriptychError, type ConsistencyLevel } from '@app/contracts';
import { type Cancel, type Clock, repeat } from '@app/time';
import { replicasRequired } from '../../core/quorum/consistency-level.js';
import type { RowItems } from '../../core/row/inline-items.js';
import type { SystemRowOf } from '../../core/row/system-rows.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { rowId } from '../rows/row-records.js';
import { type DiskLevel, hasRoom } from '../storage/disk-reserve.js';

export interface ReplicaRoomPorts {
  readonly view: Pick<ClusterView, 'self' | 'peers' | 'placementOf' | 'replicasOf' | 'replicationFactor'>;
  readonly tables: ReadonlyMap<string, TableSchema>;
  readonly systemRowOf: SystemRowOf;
  readonly clock: Clock;
  readonly send: SendToPeer;
  readonly hasVote: (key: RowKey) => boolean;
  readonly isDown: (node: NodeId) => boolean;
}

const TELL_EVERY_MS = 2_000;
/** A peer that has stopped telling may have restarted with a larger disk. */
const BELIEVE_MS = 3 * TELL_EVERY_MS;

export class ReplicaRoom {
  /** Whether any node is at its reserve. Otherwise, requests can skip this class. */
  isShort = false;
  isSpent = false;
  /** Counts the changes that have removed items from this replica. */
  removals = 0;
  /** The nodes at their reserve, each with the timer that repeats or forgets this. */
  readonly #atReserve = new Map<NodeId, Cancel>();
  /** The peers that had a vote for all their rows when this node last told them its level. */
  readonly #voters = new Set<NodeId>();
  /** The rows that clients have used in this interval, and in the one before. */
  #inUse: readonly [Set<string>, Set<string>] = [new Set(), new Set()];

  constructor(private readonly ports: ReplicaRoomPorts) {}

  setLevel(level: DiskLevel): void {
    const { view, clock } = this.ports;
    this.isSpent = level === 'spent';
    if (hasRoom(level) !== this.#atReserve.has(view.self)) return;
    const tell = (): void => this.#tell(!hasRoom(level));
    this.#set(view.self, hasRoom(level) ? null : repeat(clock, () => TELL_EVERY_MS, tell));
    tell();
  }

  heard(peer: NodeId, isAtReserve: boolean): void {
    const { view, clock } = this.ports;
    if (view.peers.includes(peer)) this.#set(peer, isAtReserve ? clock.after(BELIEVE_MS, () => this.#set(peer, null)) : null);
  }

  /** Call this for each client request while `isSpent`. */
  used(key: RowKey): void {
    this.#inUse[0].add(rowId(key));
  }

  /**
   * Checks that this node may coordinate a write that adds data.
   * @throws TriptychError STORE_QUORUM_UNAVAILABLE, which every release knows, and which opens no circuit. With the reason
   *   `disk-reserve`, the store client reports it as STORE_FULL.
   */
  checkAdd(key: RowKey, level: ConsistencyLevel): void {
    const { view } = this.ports;
    if (this.#isExempt(key)) return;
    const needed = Math.max(this.#quorum, replicasRequired(level, view.replicationFactor));
    const nodes = this.#setsOf(key).flatMap((set) => set.filter((node) => this.#atReserve.has(node)));
    const alive = this.#countWithRoom(key);
    if (nodes.length > 0 && alive < needed) {
      const message = `the store has no room for more data (at the disk reserve: ${[...new Set(nodes)].sort().join(', ')})`;
      throw new TriptychError('STORE_QUORUM_UNAVAILABLE', message, { needed, alive }, { reasonCode: 'disk-reserve' });
    }
    if (this.isSpent) throw this.behindError();
  }

  /** Whether adds and reads of the row continue without this node. */
  isLeftBehind(key: RowKey): boolean {
    if (!this.isSpent || this.#isExempt(key)) return false;
    const [before] = this.#setsOf(key);
    return this.#countWithRoom(key, (node) => this.#voters.has(node) && before!.includes(node)) >= this.#quorum;
  }

  /** Returns why this replica does not store a change of some items from their `held` versions, or null. */
  rejectionOf(key: RowKey, held: RowItems, changed: RowItems): TriptychError | null {
    if (!this.isSpent || this.#isExempt(key)) return null;
    const addsData = [...changed].some(([item, versions]) => versions.some((version) => !held.get(item)?.includes(version)));
    // After an unclean stop, no client can use a periodic table until it has been synced, which takes little room.
    const isSyncing = this.ports.tables.get(key.table)?.durability === 'periodic' && !this.ports.hasVote(key);
    const isNeeded = (isSyncing || this.#inUse.some((rows) => rows.has(rowId(key)))) && !this.isLeftBehind(key);
    return addsData && !isNeeded ? this.behindError() : null;
  }

  /** Makes a client use another replica. */
  behindError(): TriptychError {
    const message = `${this.ports.view.self} is at its disk reserve, and stores no more data`;
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', message, {
      needed: this.#quorum,
      alive: 0,
      behind: this.ports.view.self,
    });
  }

  stop(): void {
    for (const cancel of this.#atReserve.values()) cancel();
  }

  get #quorum(): number {
    return replicasRequired('QUORUM', this.ports.view.replicationFactor);
  }

  #isExempt(key: RowKey): boolean {
    return this.ports.systemRowOf(key)?.isAdmittedAtReserve === true;
  }

  #setsOf(key: RowKey): readonly (readonly NodeId[])[] {
    const { view } = this.ports;
    return view.placementOf(key)?.sets ?? [view.replicasOf(key)];
  }

  /** Counts the replicas that are up and have room, in the replica set that has the fewest. */
  #countWithRoom(key: RowKey, qualifies: (node: NodeId) => boolean = () => true): number {
    const { view, isDown } = this.ports;
    const counts = (node: NodeId): boolean => !this.#atReserve.has(node) && (node === view.self || !isDown(node));
    return Math.min(...this.#setsOf(key).map((set) => set.filter(counts).filter(qualifies).length));
  }

  #set(node: NodeId, timer: Cancel | null): void {
    this.#atReserve.get(node)?.();
    if (timer === null) this.#atReserve.delete(node);
    else this.#atReserve.set(node, timer);
    this.isShort = this.#atReserve.size > 0;
  }

  #tell(isAtReserve: boolean): void {
    const { view, clock, send } = this.ports;
    this.#inUse = [new Set(), this.#inUse[0]];
    const context = backgroundCall(clock, 'disk-reserve', TELL_EVERY_MS);
    for (const peer of view.peers)
      send(peer, { kind: 'ping', from: view.self, isAtReserve }, context, (reply) => {
        if (reply?.kind === 'pong' && reply.isSyncing !== true) this.#voters.add(peer);
        else this.#voters.delete(peer);
      });
  }
}
