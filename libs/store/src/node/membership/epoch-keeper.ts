/**
 * Stores this node's epoch and its vote on the next epoch. Both are durable before they are reported, so a node never returns to
 * a lower epoch or breaks a Paxos promise, even across restarts.
 *
 * A node with a lost or old disk (detected by witness.ts) may have forgotten a vote. It is then **in doubt**, and abstains until
 * every other member has confirmed two things: that the member is in the same epoch, and that it has accepted no value. A
 * proposer always accepts its own value first, so these confirmations prove that no decision in progress relies on the forgotten
 * vote. The check ignores Paxos promises, because a promise made in a failed attempt lasts for the whole epoch.
 *
 * The node asks for the confirmations only after all attempts from before its restart have timed out (gossip.ts). Every node also
 * abstains until its disk has been checked.
 */
import { assert, TriptychError, type NodeId } from '@app/contracts';
import {
  accept,
  decodeVote,
  encodeVote,
  isAbove,
  NO_VOTE,
  promise,
  type Ballot,
  type EpochName,
  type Vote,
  type VoteAnswer,
} from '../../core/membership/epoch-vote.js';
import {
  FORMAT_9_FEATURE,
  INDEXES_FEATURE,
  OVERFLOW_FEATURE,
  supportNeededFor,
  UPDATES_FEATURE,
  UPSERTS_FEATURE,
  WORKERS_FEATURE,
} from '../../core/membership/features.js';
import { allMembers, type Membership } from '../../core/membership/membership.js';
import { decodeMembership, encodeMembership, membershipHash } from '../../core/membership/membership-record.js';
import { nodeKey } from '../../core/row/row-keys.js';
import type { Mutation, StorageEngine } from '../../ports/storage-engine.js';
import { isPreferredFounding } from './preferred-founding.js';
import {
  FORMAT_WITH_FEATURES,
  FORMAT_WITH_INDEXES,
  FORMAT_WITH_OVERFLOW,
  FORMAT_WITH_REGIONS,
  FORMAT_WITH_UPDATES,
  FORMAT_WITH_UPSERTS,
  FORMAT_WITH_VOTES,
  FORMAT_WITH_WORKERS,
} from '../storage/data-directory.js';
import { diskFull, rethrowViolation } from '../store-error.js';

export interface KnownEpoch {
  readonly membership: Membership;
  readonly bytes: Uint8Array;
  readonly hash: string;
  /** The epoch number combined with part of the hash. Identifies the epoch in row requests. */
  readonly mark: number;
}

export interface EpochKeeperPorts {
  readonly engine: StorageEngine;
  readonly self: NodeId;
  readonly founding: Membership | null;
  /** The features that this node supports (features.ts). It does not enter an epoch that uses any other feature. */
  readonly features?: readonly string[];
  readonly isDirectoryKnown: () => boolean;
  /** Writes the record of a new epoch in the same batch as the list of unsynced slots. */
  readonly store: (record: Mutation, from: Membership | null, to: Membership, settled: (error?: Error) => void) => void;
  readonly onAdopted: (from: Membership | null, to: Membership) => void;
}

const MEMBERSHIP_KEY = nodeKey('membership');
const VOTE_KEY = nodeKey('epoch-vote');
const DOUBT_KEY = nodeKey('epoch-doubt');

export class EpochKeeper {
  #known: KnownEpoch | null = null;
  #vote: Vote = NO_VOTE;
  #isInDoubt: boolean;
  /** While in doubt: the members of this epoch that have confirmed that they accepted no value. */
  readonly #withoutVote = new Set<NodeId>();
  #entering: KnownEpoch | null = null;
  #next: KnownEpoch | null = null;
  #waiting: { epoch: number; settle: (error?: Error) => void }[] = [];
  /** The unsupported features that kept this node from entering a later epoch. */
  #unknownFeatures: readonly string[] = [];

  /** @throws TriptychError STORE_FAILED if the data directory uses features that this release does not support */
  constructor(private readonly ports: EpochKeeperPorts) {
    const { engine, founding } = ports;
    const stored = engine.get(MEMBERSHIP_KEY);
    this.#isInDoubt = engine.get(DOUBT_KEY) !== undefined;
    if (stored !== undefined) {
      this.#known = knownFrom(stored);
      const unknown = this.#unknownOf(this.#known.membership);
      if (unknown.length > 0) throw lacks(unknown, 'data directory refused: it');
    } else if (founding !== null) {
      this.#known = knownFrom(encodeMembership(founding));
      // There is no need to wait for this write: if it is lost, the next start receives the same initial membership.
      engine.write([{ key: MEMBERSHIP_KEY, value: this.#known.bytes }], () => {});
    }
    const vote = engine.get(VOTE_KEY);
    const decoded = vote === undefined ? null : decodeVote(vote);
    if (decoded?.follows === this.epoch) this.#vote = decoded.vote;
  }

  get known(): KnownEpoch | null {
    return this.#known;
  }

  get epoch(): number {
    return this.#known?.membership.epoch ?? 0;
  }

  get unknownFeatures(): readonly string[] {
    return this.#unknownFeatures;
  }

  get isEntering(): boolean {
    return this.#entering !== null;
  }

  get vote(): Vote {
    return this.#vote;
  }

  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  rewriteRecords(): void {
    if (this.#known === null || this.#entering !== null) return;
    this.ports.engine.write(
      [
        { key: MEMBERSHIP_KEY, value: this.#known.bytes },
        { key: VOTE_KEY, value: this.#vote === NO_VOTE ? null : encodeVote(this.epoch, this.#vote) },
        { key: DOUBT_KEY, value: this.#isInDoubt ? new Uint8Array(1) : null },
      ],
      () => {},
    );
  }

  /** Records that earlier votes may be missing from the disk. */
  enterDoubt(): void {
    this.#isInDoubt = true;
    this.#withoutVote.clear();
    this.ports.engine.write([{ key: DOUBT_KEY, value: new Uint8Array(1) }], () => {});
  }

  /**
   * Records another member's response to a vote query sent in this epoch.
   * @param hasVoted whether that member has accepted a value
   */
  recordVoteStatus(from: NodeId, hasVoted: boolean): void {
    if (!this.#isInDoubt) return;
    if (hasVoted) this.#withoutVote.delete(from);
    else this.#withoutVote.add(from);
    this.#endDoubtIfProven();
  }

  /**
   * Enters a decided epoch or a preferred bootstrap epoch, unless the node is already in it or in a later one.
   * @param settle called once the epoch is durable (synchronously if it already is), or with an error if this release cannot
   *   decode the epoch or does not support its features
   */
  adopt(bytes: Uint8Array, settle: (error?: Error) => void): void {
    let known: KnownEpoch;
    try {
      known = knownFrom(bytes);
    } catch (error) {
      rethrowViolation(error);
      return settle(error as Error);
    }
    const { epoch, replicationFactor } = known.membership;
    if (epoch <= this.epoch && !(this.#known !== null && isPreferredFounding(known, this.#known))) return settle();
    if (replicationFactor !== (this.#known?.membership.replicationFactor ?? replicationFactor))
      return settle(new TriptychError('REQUEST_INVALID', 'the replication factor cannot change'));
    this.#unknownFeatures = this.#unknownOf(known.membership);
    if (this.#unknownFeatures.length > 0) return settle(lacks(this.#unknownFeatures, `epoch ${epoch}`));
    if (this.ports.engine.isFull === true) return settle(diskFull());
    this.#waiting.push({ epoch, settle });
    if (this.#entering === null) this.#enter(known);
    else if (epoch > this.#entering.membership.epoch && epoch > (this.#next?.membership.epoch ?? 0)) this.#next = known;
  }

  promise(follows: EpochName, ballot: Ballot, answer: (answer: VoteAnswer) => void): void {
    this.#cast(follows, (vote) => promise(vote, ballot), answer);
  }

  accept(follows: EpochName, ballot: Ballot, value: Uint8Array, answer: (answer: VoteAnswer) => void): void {
    this.#cast(follows, (vote) => accept(vote, ballot, value), answer);
  }

  #cast(follows: EpochName, decide: (vote: Vote) => Vote | null, answer: (answer: VoteAnswer) => void): void {
    if (follows.epoch !== this.epoch || follows.hash !== this.#known?.hash) return answer({ kind: 'elsewhere' });
    this.#endDoubtIfProven();
    if (this.#isInDoubt || !this.ports.isDirectoryKnown()) return answer({ kind: 'abstains' });
    if (this.ports.engine.isFull === true) return answer({ kind: 'abstains' });
    const vote = decide(this.#vote);
    if (vote === null) return answer({ kind: 'refused', promised: this.#vote.promised });
    assert(vote.promised !== null, 'a vote promises a ballot');
    assert(this.#vote.promised === null || !isAbove(this.#vote.promised, vote.promised), 'a promised ballot never decreases');
    assert(this.#vote.accepted === null || vote.accepted !== null, 'an accepted value is not forgotten within an epoch');
    this.#vote = vote;
    this.ports.engine.write([{ key: VOTE_KEY, value: encodeVote(follows.epoch, vote) }], (error) => {
      answer(error === undefined ? { kind: 'granted', vote } : { kind: 'abstains' });
    });
  }

  #unknownOf({ features = [] }: Membership): string[] {
    return features.filter((feature) => this.ports.features?.includes(supportNeededFor(feature)) !== true);
  }

  #endDoubtIfProven(): void {
    const { self, engine } = this.ports;
    if (!this.#isInDoubt || this.#known === null) return;
    const others = allMembers(this.#known.membership).filter(({ node }) => node !== self);
    if (!others.every(({ node }) => this.#withoutVote.has(node))) return;
    this.#isInDoubt = false;
    engine.write([{ key: DOUBT_KEY, value: null }], () => {});
  }

  #enter(known: KnownEpoch): void {
    const from = this.#known?.membership ?? null;
    const to = known.membership;
    assert(this.#entering === null, 'a node enters one epoch at a time');
    assert(to.epoch >= this.epoch, 'a node never returns to a lower epoch (F18)');
    this.#entering = known;
    const fail = (error: Error): void => {
      this.#entering = this.#next = null;
      for (const { settle } of this.#waiting.splice(0)) settle(error);
    };
    try {
      // Raise the data directory's format before any feature is used, so that an older release cannot mistake the new records for
      // corruption. A bootstrap epoch may still be replaced by one without features, so the witness raises the format for that.
      if (to.features !== undefined && to.epoch > 1) this.ports.engine.raiseFormat(formatFor(to));
    } catch (error) {
      return fail(error as Error);
    }
    this.ports.store({ key: MEMBERSHIP_KEY, value: known.bytes }, from, to, (error) => {
      if (error !== undefined) return fail(error);
      assert(this.#entering === known, 'an epoch is adopted once, when its record is durable');
      this.#known = known;
      if (to.epoch !== from?.epoch) this.#vote = NO_VOTE;
      this.#withoutVote.clear();
      const next = this.#next;
      this.#entering = this.#next = null;
      if (next !== null) this.#enter(next);
      this.ports.onAdopted(from, to);
      const settled = this.#waiting.filter(({ epoch }) => epoch <= to.epoch);
      this.#waiting = this.#waiting.filter(({ epoch }) => epoch > to.epoch);
      for (const { settle } of settled) settle();
    });
  }
}

function formatFor({ features, regions }: Membership): number {
  if (features?.includes(OVERFLOW_FEATURE) === true) return FORMAT_WITH_OVERFLOW;
  if (features?.includes(INDEXES_FEATURE) === true) return FORMAT_WITH_INDEXES;
  if (features?.includes(FORMAT_9_FEATURE) === true) return FORMAT_WITH_VOTES;
  if (features?.includes(UPSERTS_FEATURE) === true) return FORMAT_WITH_UPSERTS;
  if (features?.includes(UPDATES_FEATURE) === true) return FORMAT_WITH_UPDATES;
  if (features?.includes(WORKERS_FEATURE) === true) return FORMAT_WITH_WORKERS;
  return regions === undefined ? FORMAT_WITH_FEATURES : FORMAT_WITH_REGIONS;
}

const lacks = (features: readonly string[], what: string): TriptychError =>
  new TriptychError('STORE_FAILED', `${what} uses features that this release does not support (${features.join(', ')})`, {
    reason: 'other-format',
  });

export function knownFrom(bytes: Uint8Array): KnownEpoch {
  const copy = new Uint8Array(bytes);
  const membership = decodeMembership(copy);
  const hash = membershipHash(copy);
  return { membership, bytes: copy, hash, mark: membership.epoch * 2 ** 32 + Number.parseInt(hash.slice(0, 8), 16) };
}
