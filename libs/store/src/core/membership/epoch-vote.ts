/**
 * Single-decree Paxos, which irrevocably decides the membership of each epoch. A decision needs a majority of the previous
 * epoch's members. If the previous epoch is joint (membership.ts), a decision needs a majority of both its old and its new
 * members. A node makes its vote durable before it responds, and votes only on the epoch that follows its own.
 *
 * There is no leader: membership changes about twice a year, and electing a leader would need the same consensus. Gossip alone
 * would let each side of a partition create its own next epoch.
 * Source: Lamport, Paxos made simple (2001); as in its section 3, the members chosen by one decision vote on the next.
 */
import type { NodeId } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { isMajorityOfEach } from './membership.js';

export interface Ballot {
  readonly round: number;
  /** 16 hex digits, random for each attempt, so that a proposer never reuses a ballot even after losing its state. */
  readonly attempt: string;
}

export const isAbove = (a: Ballot, b: Ballot | null): boolean =>
  b === null || a.round > b.round || (a.round === b.round && a.attempt > b.attempt);
const isSame = (a: Ballot, b: Ballot | null): boolean => b !== null && a.round === b.round && a.attempt === b.attempt;

export interface Acceptance {
  readonly ballot: Ballot;
  readonly value: Uint8Array;
}

export interface Vote {
  readonly promised: Ballot | null;
  readonly accepted: Acceptance | null;
}

export const NO_VOTE: Vote = { promised: null, accepted: null };

/**
 * Identifies an epoch across clusters. The hash is needed because two clusters bootstrapped under one name use the same epoch
 * numbers.
 */
export interface EpochName {
  readonly epoch: number;
  readonly hash: string;
}

export type VoteAnswer =
  | { readonly kind: 'granted'; readonly vote: Vote }
  | { readonly kind: 'refused'; readonly promised: Ballot | null }
  /** The node is in another epoch. It votes only on the epoch that follows its own. */
  | { readonly kind: 'elsewhere' }
  | { readonly kind: 'abstains' };

/** Paxos phase 1. Returns the updated vote, or null if a higher ballot was promised. */
export function promise(vote: Vote, ballot: Ballot): Vote | null {
  if (isSame(ballot, vote.promised)) return vote;
  return isAbove(ballot, vote.promised) ? { ...vote, promised: ballot } : null;
}

/** Paxos phase 2. Returns the updated vote, or null if a higher ballot was promised. */
export function accept(vote: Vote, ballot: Ballot, value: Uint8Array): Vote | null {
  if (!isAbove(ballot, vote.promised) && !isSame(ballot, vote.promised)) return null;
  return { promised: ballot, accepted: { ballot, value } };
}

export type ProposalOutcome = 'waiting' | 'majority' | 'lost';

export class Proposal {
  readonly #promises = new Set<NodeId>();
  readonly #acceptances = new Set<NodeId>();
  readonly #refusals = new Set<NodeId>();
  #highest: Acceptance | null = null;

  /**
   * A proposal needs a majority of each electorate. If `value` is null, it proposes nothing new, and only completes a decision
   * that is already in progress.
   * @param proposer a worker that proposes. It stores its own value like a voter (epoch-keeper.ts), but its vote does not count.
   */
  constructor(
    readonly ballot: Ballot,
    private readonly electorates: readonly (readonly NodeId[])[],
    private readonly value: Uint8Array | null,
    private readonly proposer?: NodeId,
  ) {}

  get voters(): NodeId[] {
    return [...new Set([this.proposer ?? [], ...this.electorates].flat())];
  }

  /** Records a promise. Promises that arrive after a majority are ignored, so that the proposed value does not change. */
  promised(node: NodeId, accepted: Acceptance | null): ProposalOutcome {
    if (this.#outcome(this.#promises) === 'majority') return 'majority';
    this.#promises.add(node);
    if (accepted !== null && (this.#highest === null || isAbove(accepted.ballot, this.#highest.ballot))) this.#highest = accepted;
    return this.#outcome(this.#promises);
  }

  accepted(node: NodeId): ProposalOutcome {
    this.#acceptances.add(node);
    return this.#outcome(this.#acceptances);
  }

  /** Records that a node rejected the ballot or did not respond. */
  refused(node: NodeId): ProposalOutcome {
    this.#refusals.add(node);
    const possible = new Set(this.voters.filter((voter) => !this.#refusals.has(voter)));
    return isMajorityOfEach(this.electorates, possible) ? 'waiting' : 'lost';
  }

  /** The value to propose after phase 1: the accepted value with the highest ballot, or else the proposer's own. */
  get choice(): Uint8Array | null {
    return this.#highest?.value ?? this.value;
  }

  #outcome(voters: ReadonlySet<NodeId>): ProposalOutcome {
    return isMajorityOfEach(this.electorates, voters) ? 'majority' : 'waiting';
  }
}

const FORMAT = 1;

export function encodeVote(follows: number, { promised, accepted }: Vote): Uint8Array {
  const writer = new ByteWriter(256);
  writer.u8(FORMAT);
  writer.varint(follows);
  writeBallot(writer, promised);
  writeBallot(writer, accepted?.ballot ?? null);
  if (accepted !== null) writer.bytes(accepted.value);
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT if the bytes are not a vote of a known format */
export function decodeVote(bytes: Uint8Array): { readonly follows: number; readonly vote: Vote } {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('vote', FORMAT);
    const follows = reader.varint();
    const promised = readBallot(reader);
    const ballot = readBallot(reader);
    const accepted = ballot === null ? null : { ballot, value: new Uint8Array(reader.bytes()) };
    return { follows, vote: { promised, accepted } };
  });
}

/** Rounds start at 1, so 0 stands for no ballot. */
function writeBallot(writer: ByteWriter, ballot: Ballot | null): void {
  writer.varint(ballot?.round ?? 0);
  if (ballot !== null) writer.hex(ballot.attempt);
}

function readBallot(reader: ByteReader): Ballot | null {
  const round = reader.varint();
  return round === 0 ? null : { round, attempt: reader.hex(8) };
}
