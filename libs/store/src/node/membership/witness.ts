/**
 * Detects a lost or old (rolled-back) disk. A node can see that its data directory is empty or is not the one it last opened, but
 * it cannot see a rollback. A snapshot of a running node's directory looks like a crash, and a snapshot of a stopped node's
 * directory looks like a clean stop. Peers therefore durably record each node's directory id and log position. A starting node
 * queries its peers, and has no vote until it knows which of these cases applies. The result is its **status** (row model,
 * F11).
 *
 *     no peer knows another directory for this node       new member: votes immediately
 *     the directory is new, and a peer knows another one  lost disk
 *     a peer has witnessed a later batch than is here     old disk
 *     the directory is not the one last opened            old disk: a copy may be of any age
 *     otherwise                                           healthy: an unclean stop on an intact disk loses nothing
 *
 * **Required responses.** A node with a *new* directory acknowledges no writes until a majority of its peers has durably recorded
 * the directory and knows of no other. Any two majorities overlap, so a lost disk is always detected. A node with an *existing*
 * directory needs responses from half as many peers as the cluster has nodes, rounded down: one peer in a cluster of three. As a
 * result, an old disk goes undetected if the only peer that saw the node's latest writes is down. The node loses its vote when
 * that peer returns. If hosts have several workers, only the first node of each other host counts (hosts.ts).
 *
 * **Witnesses.** Every peer is told about each directory and each start. The log position is reported to only six **witnesses**,
 * because each report costs the receiver a write. For an existing directory, half of the witnesses must respond as well.
 * core/membership/witnesses.ts proves that this is sufficient.
 *
 * **Reliability of the records.** Only durable positions are reported, and a peer confirms only what it has made durable. A peer
 * that has lost its own disk says so in its response. That response counts only if all peers have responded, and the peer is sent
 * all information again. Until its peers confirm a start, the node keeps using the position at which it opened the directory, so
 * that new writes cannot make an old disk look current.
 *
 * **Lost stores.** If all nodes lose their disks, no peer knows another directory. A node may therefore also remember its directory
 * outside of it (directory-memory.ts). Such a node never becomes a new member by itself. It waits for a peer that knows its former
 * directory, or for an operator to accept the loss. Meanwhile it responds to no query, acknowledges no write and votes on no epoch,
 * so nothing happens that could conflict with the disks when they return.
 *
 * **Limitation.** Positions are reported once per second if they have changed, so a rollback of less than a second can go
 * undetected. Adding the position to every acknowledgement would enlarge every message and barely narrow that window. A boot id
 * would not help, because a virtual machine keeps its boot id when it is rolled back.
 */
import type { Subscription } from 'rxjs';
import { type NodeId, TriptychError } from '@app/contracts';
import type { Cancel, Clock, Random } from '@app/time';
import { nodeKey } from '../../core/row/row-keys.js';
import {
  decodeDirectory,
  DIRECTORY_ID_BYTES,
  encodeDirectory,
  isBehind,
  supersedes,
  type DirectoryRecord,
} from '../../core/sync/directory-claim.js';
import type { DirectoryMemory } from '../../ports/directory-memory.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { PeerReplyBody, WitnessRequestBody } from '../../ports/transport.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import { readRecord, WitnessedDirectories } from './witnessed-directories.js';

export type DirectoryStatus = 'unknown' | 'new' | 'healthy' | 'lost-disk' | 'old-disk';

export interface WitnessPorts {
  readonly self: NodeId;
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly random: Random;
  readonly sameDirectory: boolean;
  /** @internal */
  readonly memory?: DirectoryMemory | undefined;
  readonly peers: () => readonly NodeId[];
  /** Whether a peer's response counts toward the required responses. */
  readonly counts: (peer: NodeId) => boolean;
  readonly witnesses: () => readonly NodeId[];
  readonly ask: SendToPeer<WitnessRequestBody>;
  /**
   * Whether this node is still syncing after a data loss. If so, it may have lost its records of its peers' directories, so a
   * missing record proves nothing.
   */
  readonly isAmnesic: () => boolean;
  readonly hasFormat9: () => boolean;
  /**
   * Called before a new directory is confirmed, if this node and all peers that have responded have data format 9. A member that
   * starts for the first time takes its cluster for a new one, so its own epoch does not prove that.
   */
  readonly onNewInFormat9: () => void;
  readonly forgetAll: (reason: 'lost-disk' | 'old-disk', record: Mutation, settled: (error?: Error) => void) => void;
}

export interface WitnessStats {
  readonly standing: DirectoryStatus;
  readonly directory: { readonly id: string; readonly generation: number };
  /** Number of batches written only to record peers' reports. */
  readonly batches: number;
  /**
   * Number of peers that know about this directory and this start. A witness counts only if it also knows the latest log
   * position.
   */
  readonly toldPeers: number;
}

const TELL_EVERY_MS = 1_000;
const ASK_EVERY_MS = 200;
/** A node with more peers asks each one less often. */
const PEERS_AT_FULL_RATE = 12;
const ANSWER_TIMEOUT_MS = 1_000;
/** How long requests are held after startup while waiting for peers. Afterwards, requests that need a vote are rejected. */
const HOLD_MS = 3_000;
const RECORD_KEY = nodeKey('n\0directory');

export class Witness {
  #record: DirectoryRecord;
  #status: DirectoryStatus = 'unknown';
  readonly #answers = new Map<NodeId, { isAmnesic: boolean; hasFormat9?: true }>();
  readonly #pending = new Map<NodeId, Subscription>();
  readonly #toldPositions = new Map<NodeId, number>();
  readonly #witnessed: WitnessedDirectories;
  /**
   * The highest LSN that may have been reported to each peer in this run. The disk is old if a peer has recorded an LSN that is
   * higher than both this value and the LSN at startup.
   */
  readonly #toldLsns = new Map<NodeId, number>();
  #highestGeneration = 0;
  #isDeciding = false;
  /** Whether the directory is empty although the node had another one, and neither a peer nor an operator has settled that. */
  #awaitsStore: boolean;
  #isStopped = false;
  isHoldingRequests = true;
  #heldRequests = new Set<() => void>();
  #cancelTimer: Cancel = () => {};
  readonly #cancelHold: Cancel;

  constructor(private readonly ports: WitnessPorts) {
    const { engine, clock } = ports;
    const found = readRecord(engine, RECORD_KEY, decodeDirectory);
    this.#witnessed = new WitnessedDirectories(engine);
    this.#cancelHold = clock.after(HOLD_MS, () => this.#endHold());
    if (found === null) {
      this.#record = { generation: 1, id: this.#newId(), lsn: 0, state: 'unborn' };
    } else {
      this.#record = found.state === 'confirmed' ? { ...found, lsn: engine.durableLsn, state: 'opening' } : found;
      this.#highestGeneration = found.generation;
    }
    const last = ports.memory?.last ?? null;
    this.#awaitsStore = last !== null && this.#record.state === 'unborn';
    this.#highestGeneration = Math.max(this.#highestGeneration, last?.generation ?? 0);
    // For example, the directory that lies under the mount point since an earlier start without the volume.
    const isFormer = last !== null && isBehind(this.#record, { ...last, lsn: 0 });
    if (found !== null && !this.#awaitsStore && (!ports.sameDirectory || isFormer)) this.#replaceDirectory();
    else this.#write(this.#record, () => this.#round());
  }

  get status(): DirectoryStatus {
    return this.#status;
  }

  get isKnown(): boolean {
    return this.#status !== 'unknown';
  }

  /**
   * Whether writes may be acknowledged. False until peers have recorded this directory, because until then nobody could detect
   * its loss.
   */
  get mayAcknowledge(): boolean {
    return this.#record.state !== 'unborn';
  }

  /** Whether the node has lost its disk, and the peers have had time to say so but have not. @internal */
  get isStoreLost(): boolean {
    return this.#awaitsStore && !this.isHoldingRequests;
  }

  /** Lets a node that has lost its disk continue as a new member, unless a peer knows its former directory. @internal */
  acceptLoss(): void {
    this.#awaitsStore = false;
  }

  /** Runs the task once the status is known or HOLD_MS has passed. Runs it synchronously if that is already the case. */
  whenKnown(task: () => void): Cancel {
    if (!this.isHoldingRequests) {
      task();
      return () => {};
    }
    const held = (): void => task();
    this.#heldRequests.add(held);
    return () => void this.#heldRequests.delete(held);
  }

  answer({ from, isAsking, claim }: WitnessRequestBody, settle: (body: PeerReplyBody | null, error?: Error) => void): void {
    if (this.#awaitsStore) return settle(null, new TriptychError('STORE_NOT_SYNCED', 'this node has started without its store'));
    this.#witnessed.inOrder(from, (last) => {
      // The peer has restarted, possibly on another disk, and may have lost this node's position.
      if (isAsking) this.#toldPositions.delete(from);
      const reply: PeerReplyBody = {
        kind: 'witnessed',
        claim: last,
        isAmnesic: this.ports.isAmnesic(),
        ...(this.ports.hasFormat9() && { hasFormat9: true }),
      };
      // A query never overwrites a record, because the peer that sends it does not know yet whether its own directory is the
      // right one.
      const isNews = last === null || (!isAsking && supersedes(claim, last));
      if (isNews) this.#witnessed.record(from, claim, (error) => (error === undefined ? settle(reply) : settle(null, error)));
      else settle(reply);
      if (!this.isKnown && !this.#answers.has(from)) this.#exchange(from);
    });
  }

  rewriteRecords(): void {
    const own: Mutation[] = this.#isDeciding ? [] : [{ key: RECORD_KEY, value: encodeDirectory(this.#record) }];
    this.ports.engine.write([...own, ...this.#witnessed.records()], () => {});
  }

  announceStop(): void {
    if (this.isKnown) for (const peer of this.#peers()) if (this.#answers.has(peer)) this.#exchange(peer);
  }

  stats(): WitnessStats {
    const { id, generation } = this.#record;
    const toldPeers = this.#peers().filter((peer) => this.#isUpToDate(peer)).length;
    return { standing: this.#status, directory: { id, generation }, batches: this.#witnessed.batches, toldPeers };
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    this.#cancelHold();
    this.#heldRequests.clear();
    for (const call of this.#pending.values()) call.unsubscribe();
  }

  #round(): void {
    this.#cancelTimer();
    if (this.#isStopped) return;
    const isAsking = !this.isKnown;
    for (const peer of this.#peers()) if (isAsking ? !this.#answers.has(peer) : !this.#isUpToDate(peer)) this.#exchange(peer);
    const askEveryMs = ASK_EVERY_MS * Math.max(1, this.#peers().length / PEERS_AT_FULL_RATE);
    this.#cancelTimer = this.ports.clock.after(isAsking ? askEveryMs : TELL_EVERY_MS, () => this.#round());
    if (isAsking) this.#decide();
  }

  /** The first message to a peer in each run is a query, which does not overwrite the peer's record. */
  #exchange(peer: NodeId): void {
    if (this.#pending.has(peer) || this.#isStopped) return;
    const isAsking = !this.isKnown || !this.#answers.has(peer);
    const { self, engine, clock, ask } = this.ports;
    const { generation, id } = this.#record;
    const lsn = isAsking ? this.#record.lsn : engine.durableLsn;
    const position = this.#position();
    // Count the LSN as reported before sending it. If the message is delivered twice and only the second response arrives, that
    // response already contains this LSN.
    const highestToldLsn = Math.max(this.#toldLsns.get(peer) ?? 0, this.#record.lsn, lsn);
    if (!isAsking) {
      this.#toldLsns.set(peer, highestToldLsn);
      // Set this now rather than when the response arrives. If the peer restarts in between, the entry is cleared and must stay
      // cleared.
      this.#toldPositions.set(peer, position);
    }
    const claim = { generation, id, lsn };
    const call = ask(
      peer,
      { kind: 'witness', from: self, isAsking, claim },
      backgroundCall(clock, 'witness', ANSWER_TIMEOUT_MS),
      (reply) => {
        this.#pending.delete(peer);
        if (this.#isStopped || id !== this.#record.id) return;
        if (reply?.kind !== 'witnessed') return void this.#toldPositions.delete(peer);
        this.#answers.set(peer, reply);
        if (reply.claim !== null) {
          this.#highestGeneration = Math.max(this.#highestGeneration, reply.claim.generation);
          if (isBehind({ generation, id, lsn: highestToldLsn }, reply.claim)) return this.#replaceDirectory();
        }
        if (this.isKnown && isAsking) this.#exchange(peer);
        this.#decide();
      },
    );
    this.#pending.set(peer, call);
  }

  #decide(): void {
    if (this.isKnown || this.#isDeciding || this.#awaitsStore) return;
    const peers = this.#peers().filter(this.ports.counts);
    const counted = (of: readonly NodeId[]): number => of.filter((peer) => this.#answers.get(peer)?.isAmnesic === false).length;
    const isNew = this.#record.state === 'unborn';
    const needed = isNew ? Math.floor(peers.length / 2) + 1 : halfOf(peers);
    const witnesses = isNew ? [] : this.ports.witnesses();
    const isVouchedFor = counted(peers) >= needed && counted(witnesses) >= halfOf(witnesses);
    if (!isVouchedFor && !peers.every((peer) => this.#answers.has(peer))) return;
    this.#isDeciding = true;
    if (isNew && this.ports.hasFormat9() && this.#answers.values().every(({ hasFormat9 }) => hasFormat9))
      this.ports.onNewInFormat9();
    // After an accepted loss, the former directory must count as an old disk if it returns.
    const generation = isNew ? (this.ports.memory?.last?.generation ?? 0) + 1 : this.#record.generation;
    this.#write({ ...this.#record, generation, state: 'confirmed' }, () => this.#settleStatus(isNew ? 'new' : 'healthy'));
  }

  /** Switches to a new directory id after a lost or old disk is detected. Any of the node's data may be missing. */
  #replaceDirectory(): void {
    this.#isDeciding = true;
    this.#awaitsStore = false;
    const reason = this.#record.state === 'unborn' || this.#status === 'new' ? 'lost-disk' : 'old-disk';
    this.#record = { generation: this.#highestGeneration + 1, id: this.#newId(), lsn: 0, state: 'confirmed' };
    this.#toldPositions.clear();
    this.#toldLsns.clear();
    for (const call of this.#pending.values()) call.unsubscribe();
    this.#pending.clear();
    this.#status = 'unknown';
    const { id } = this.#record;
    this.ports.forgetAll(reason, { key: RECORD_KEY, value: encodeDirectory(this.#record) }, (error) => {
      if (error === undefined && id === this.#record.id) this.#settleStatus(reason);
    });
  }

  #settleStatus(status: DirectoryStatus): void {
    this.#isDeciding = false;
    if (this.#isStopped) return;
    this.#status = status;
    this.ports.memory?.save({ generation: this.#record.generation, id: this.#record.id });
    this.#endHold();
    this.#round();
  }

  #endHold(): void {
    this.isHoldingRequests = false;
    this.#cancelHold();
    const held = this.#heldRequests;
    this.#heldRequests = new Set();
    for (const task of held) task();
  }

  /** Replaces the in-memory record once the new one is durable. If the write fails, the status remains unknown. */
  #write(record: DirectoryRecord, done: () => void): void {
    const { id } = record;
    this.ports.engine.write([{ key: RECORD_KEY, value: encodeDirectory(record) }], (error) => {
      if (error !== undefined || id !== this.#record.id) return;
      this.#record = record;
      done();
    });
  }

  /**
   * Returns the log position, excluding the batches that only record peers' reports. If those counted, each report would trigger
   * another one, forever.
   */
  #position(): number {
    return this.ports.engine.durableLsn - this.#witnessed.batches;
  }

  #isUpToDate(peer: NodeId): boolean {
    if (this.#pending.has(peer)) return false;
    return this.ports.witnesses().includes(peer)
      ? this.#toldPositions.get(peer) === this.#position()
      : this.#toldPositions.has(peer);
  }

  #peers(): NodeId[] {
    return this.ports.peers().filter((peer) => peer !== this.ports.self);
  }

  #newId(): string {
    return Buffer.from(this.ports.random.bytes(DIRECTORY_ID_BYTES)).toString('hex');
  }
}

const halfOf = (peers: readonly NodeId[]): number => Math.floor((peers.length + 1) / 2);
