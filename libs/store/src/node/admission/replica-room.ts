/**
 * Tracks which replicas have room on their disks, for write-admission.ts. Each node at its reserve (disk-reserve.ts) tells its
 * peers. A node whose margin is spent also notes which rows clients are using.
 */
import type { NodeId, RowKey } from '@app/contracts';
import { type Cancel, type Clock, repeat } from '@app/time';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { rowId } from '../rows/row-records.js';
import { type DiskLevel, hasRoom } from '../storage/disk-reserve.js';

export interface ReplicaRoomPorts {
  readonly view: Pick<ClusterView, 'self' | 'peers' | 'placementOf' | 'replicasOf'>;
  readonly clock: Clock;
  readonly send: SendToPeer;
  readonly isDown: (node: NodeId) => boolean;
}

const TELL_EVERY_MS = 2_000;
/** A peer that has stopped telling may have restarted with a larger disk. */
const BELIEVE_MS = 3 * TELL_EVERY_MS;

export class ReplicaRoom {
  /** Whether any node is at its reserve. */
  isShort = false;
  isSpent = false;
  level: DiskLevel = 'ok';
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
    this.level = level;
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

  isInUse(key: RowKey): boolean {
    return this.#inUse.some((rows) => rows.has(rowId(key)));
  }

  /** Returns the row's replicas that are at their reserve, sorted. */
  atReserve(key: RowKey): NodeId[] {
    return [...new Set(this.#setsOf(key).flat())].filter((node) => this.#atReserve.has(node)).sort();
  }

  /** Counts the replicas that are up and have room, in the replica set that has the fewest. */
  countWithRoom(key: RowKey, qualifies: (node: NodeId) => boolean = () => true): number {
    const { view, isDown } = this.ports;
    const counts = (node: NodeId): boolean => !this.#atReserve.has(node) && (node === view.self || !isDown(node));
    return Math.min(...this.#setsOf(key).map((set) => set.filter(counts).filter(qualifies).length));
  }

  /** Like `countWithRoom`, for the peers that hold the row already and have a vote. */
  countVotersWithRoom(key: RowKey): number {
    const [before] = this.#setsOf(key);
    return this.countWithRoom(key, (node) => this.#voters.has(node) && before!.includes(node));
  }

  stop(): void {
    for (const cancel of this.#atReserve.values()) cancel();
  }

  #setsOf(key: RowKey): readonly (readonly NodeId[])[] {
    const { view } = this.ports;
    return view.placementOf(key)?.sets ?? [view.replicasOf(key)];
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
