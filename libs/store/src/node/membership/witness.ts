/**
 * Tells an honest disk from a lost or an old one. A directory can say that it is empty, or not the last run's. It cannot say that it was
 * rolled back: a copy of a running directory looks like a crash, and a copy of a stopped one like a clean stop. So peers remember, durably,
 * which directory a node runs on and how far its log has come. A node that starts asks them, and has no vote until it knows (row model,
 * F11).
 *
 *     no peer knows another directory of this node        a new member: votes at once
 *     the directory is new, and a peer knows another one  a lost disk
 *     a peer has witnessed a later batch than is here     an old disk
 *     the directory is not the one last opened            an old disk: a copy may be of any age
 *     otherwise                                           healthy: an unclean stop on an honest disk loses nothing
 *
 * **How many must answer.** A *new* directory acknowledges nothing until a majority of the peers has it on disk and says that it knows no
 * other one. Two majorities meet, so a lost disk is always found. An *existing* directory needs half of the peers, rounded down with the
 * node itself counted in: one of two. The price: an old disk passes if the only peer that saw the node's last hours is down, and the other
 * was down during those hours; it loses its vote when that peer is back.
 *
 * **Who is told.** Every peer is told of a directory and of each start on it. How far the log has come since is told only to six
 * **witnesses**, because each such message is a write there. Half of them must answer for an existing directory, too.
 * core/membership/witnesses.ts proves that this is enough.
 *
 * **What an honest disk can rely on.** Only durable batches are told, and a peer confirms only what it has on disk. A peer that lost its
 * own disk says so; it does not count unless everybody has answered, and it is told everything again. A run whose start was not confirmed
 * keeps the position at which it was opened, so writes made meanwhile do not make an old disk look up to date.
 *
 * **What can pass.** Positions are told once a second if they changed, so an old disk passes if all batches it lacks are younger than that.
 * Refused: the position in every acknowledgement, which costs every message and narrows that second only a little; and a boot id beside the
 * directory, because a virtual machine that is rolled back keeps it.
 */
import type { Subscription } from 'rxjs';
import type { NodeId } from '@app/contracts';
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
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import type { PeerReplyBody, WitnessRequestBody } from '../../ports/transport.js';
import { backgroundCall, type SendToPeer } from '../ask-peer.js';
import { readRecord, WitnessedDirectories } from './witnessed-directories.js';

export type Standing = 'unknown' | 'new' | 'healthy' | 'lost-disk' | 'old-disk';

export interface WitnessPorts {
  readonly self: NodeId;
  readonly engine: StorageEngine;
  readonly clock: Clock;
  readonly random: Random;
  readonly sameDirectory: boolean;
  readonly peers: () => readonly NodeId[];
  readonly witnesses: () => readonly NodeId[];
  readonly ask: SendToPeer<WitnessRequestBody>;
  /** Whether rows are still being synced after a loss: then this node's ignorance of a directory proves nothing. */
  readonly isAmnesic: () => boolean;
  readonly forgetAll: (reason: 'lost-disk' | 'old-disk', record: Mutation, settled: (error?: Error) => void) => void;
}

export interface WitnessStats {
  readonly standing: Standing;
  readonly directory: { readonly id: string; readonly generation: number };
  /** Written only to remember what peers said. */
  readonly batches: number;
  /** Peers that know this directory and its start, and for witnesses the latest position. */
  readonly toldPeers: number;
}

const TELL_EVERY_MS = 1_000;
const ASK_EVERY_MS = 200;
const ANSWER_TIMEOUT_MS = 1_000;
/** How long requests wait for the peers' answers after a start, ms. After that, requests that need a vote are refused. */
const HOLD_MS = 3_000;
const RECORD_KEY = nodeKey('n\0directory');

export class Witness {
  #record: DirectoryRecord;
  #standing: Standing = 'unknown';
  readonly #answers = new Map<NodeId, { isAmnesic: boolean }>();
  readonly #pending = new Map<NodeId, Subscription>();
  readonly #toldPositions = new Map<NodeId, number>();
  readonly #witnessed: WitnessedDirectories;
  /**
   * The highest LSN each peer may have been told in this run. A peer that knows a later one than that, and than was here at the
   * start, proves an old disk.
   */
  readonly #toldLsns = new Map<NodeId, number>();
  #highestGeneration = 0;
  #isDeciding = false;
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
    if (found !== null && !ports.sameDirectory) this.#replaceDirectory();
    else this.#write(this.#record, () => this.#round());
  }

  get standing(): Standing {
    return this.#standing;
  }

  get isKnown(): boolean {
    return this.#standing !== 'unknown';
  }

  /** Whether writes may be acknowledged. If no peer knew of this directory, its loss could not be noticed. */
  get mayAcknowledge(): boolean {
    return this.#record.state !== 'unborn';
  }

  /** Runs the task once the standing is known or the peers have had their time; synchronously if so. */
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
    this.#witnessed.inOrder(from, (last) => {
      // The peer has started, on whatever disk, and may have forgotten what it was told.
      if (isAsking) this.#toldPositions.delete(from);
      const reply: PeerReplyBody = { kind: 'witnessed', claim: last, isAmnesic: this.ports.isAmnesic() };
      // A question changes nothing: the peer cannot know yet whether its directory is the right one.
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
    return { standing: this.#standing, directory: { id, generation }, batches: this.#witnessed.batches, toldPeers };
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
    this.#cancelTimer = this.ports.clock.after(isAsking ? ASK_EVERY_MS : TELL_EVERY_MS, () => this.#round());
    if (isAsking) this.#decide();
  }

  /** The first message to a peer in a run is always a question, which leaves the peer's knowledge as it is. */
  #exchange(peer: NodeId): void {
    if (this.#pending.has(peer) || this.#isStopped) return;
    const isAsking = !this.isKnown || !this.#answers.has(peer);
    const { self, engine, clock, ask } = this.ports;
    const { generation, id } = this.#record;
    const lsn = isAsking ? this.#record.lsn : engine.durableLsn;
    const position = this.#position();
    // Counts as told from now on: the message may arrive twice, and only the second answer be received.
    const highestToldLsn = Math.max(this.#toldLsns.get(peer) ?? 0, this.#record.lsn, lsn);
    if (!isAsking) {
      this.#toldLsns.set(peer, highestToldLsn);
      // Set before the answer arrives: if the peer restarts in between, the answer is no longer true.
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
    if (this.isKnown || this.#isDeciding) return;
    const peers = this.#peers();
    const counted = (of: readonly NodeId[]): number => of.filter((peer) => this.#answers.get(peer)?.isAmnesic === false).length;
    const isNew = this.#record.state === 'unborn';
    const needed = isNew ? Math.floor(peers.length / 2) + 1 : halfOf(peers);
    const witnesses = isNew ? [] : this.ports.witnesses();
    const isVouchedFor = counted(peers) >= needed && counted(witnesses) >= halfOf(witnesses);
    if (!isVouchedFor && !peers.every((peer) => this.#answers.has(peer))) return;
    this.#isDeciding = true;
    this.#write({ ...this.#record, state: 'confirmed' }, () => this.#settleStanding(isNew ? 'new' : 'healthy'));
  }

  /** This is not the disk that the node had, and it may lack anything: continues under a new directory id. */
  #replaceDirectory(): void {
    this.#isDeciding = true;
    const reason = this.#record.state === 'unborn' || this.#standing === 'new' ? 'lost-disk' : 'old-disk';
    this.#record = { generation: this.#highestGeneration + 1, id: this.#newId(), lsn: 0, state: 'confirmed' };
    this.#toldPositions.clear();
    this.#toldLsns.clear();
    for (const call of this.#pending.values()) call.unsubscribe();
    this.#pending.clear();
    this.#standing = 'unknown';
    const { id } = this.#record;
    this.ports.forgetAll(reason, { key: RECORD_KEY, value: encodeDirectory(this.#record) }, (error) => {
      if (error === undefined && id === this.#record.id) this.#settleStanding(reason);
    });
  }

  #settleStanding(standing: Standing): void {
    this.#isDeciding = false;
    if (this.#isStopped) return;
    this.#standing = standing;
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

  /** Replaces the record once the new one is durable. If the disk fails, the standing stays unknown. */
  #write(record: DirectoryRecord, done: () => void): void {
    const { id } = record;
    this.ports.engine.write([{ key: RECORD_KEY, value: encodeDirectory(record) }], (error) => {
      if (error !== undefined || id !== this.#record.id) return;
      this.#record = record;
      done();
    });
  }

  /** Leaves out batches that only record what peers said, or two nodes would keep each other writing forever. */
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
