/** The messages between replicas, and the port that carries them. Byte arrays in messages are opaque to the transport. */
import type { Observable } from 'rxjs';
import type { CallContext, NodeId, RingMember, RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import type { Dot } from '../core/causality/dot.js';
import type { EpochDigest } from '../core/membership/epoch-digest.js';
import type { Ballot, EpochName, VoteAnswer } from '../core/membership/epoch-vote.js';
import type { DirectoryClaim } from '../core/sync/directory-claim.js';

/** Every request and reply carries a reading of the sender's hybrid logical clock, which keeps the clocks close together. */
export interface Stamped {
  readonly hlc: number;
}

/**
 * `epoch` is the sender's membership epoch (KnownEpoch.mark). A row request fails with STORE_EPOCH_OLD unless the sender and the
 * receiver are in the same epoch.
 */
export type PeerRequest = Stamped & { readonly epoch: number } & PeerMessage;
export type PeerMessage =
  | (RowKey & RowRequestBody)
  | HintsRequestBody
  | TreeRequestBody
  | SlotsRequestBody
  | StreamRequestBody
  | WitnessRequestBody
  | PingRequestBody
  | RoundsRequestBody
  | MemberRequestBody;
export type PeerRequestBody =
  | RowRequestBody
  | HintsRequestBody
  | TreeRequestBody
  | SlotsRequestBody
  | StreamRequestBody
  | WitnessRequestBody
  | PingRequestBody
  | RoundsRequestBody
  | MemberRequestBody;
export type RowRequestBody =
  /** Applies one operation. The receiver replies once it is durable. */
  | { readonly kind: 'apply'; readonly delta: Uint8Array; readonly tracking?: WriteTracking | undefined }
  /** Stores an operation on behalf of an unresponsive replica (sloppy-quorum.ts). The receiver replies once it is durable. */
  | { readonly kind: 'keep'; readonly owner: NodeId; readonly delta: Uint8Array }
  | { readonly kind: 'digest' }
  /** Requests the data that the sender lacks. `knowledge` describes what the sender already has. */
  | { readonly kind: 'pull'; readonly knowledge: Uint8Array }
  /** Merges a difference into the row. The receiver replies once it is durable. */
  | { readonly kind: 'push'; readonly difference: Uint8Array; readonly tracking?: WriteTracking | undefined }
  | DecreeRequestBody;
/** Phase 1 of Paxos for a conditional write, or phase 2 if it has a delta as its `value`. The receiver replies once its vote is durable. */
export type DecreeRequestBody = {
  readonly kind: 'decree';
  readonly decree: Dot;
  readonly ballot: Ballot;
  readonly value?: Uint8Array;
};
/** The sender's votes in the undecided decrees of the rows that a sync asks for (decree-vote.ts). Absent if there are none. */
interface WithDecreeVotes {
  /** @internal */
  readonly decreeVotes?: readonly Uint8Array[];
}
/** Accompanies a client's quorum write (write-relay.ts). */
export interface WriteTracking {
  readonly serial: number;
  /** The serial numbers of the sender's earlier writes that have reached their quorum. */
  readonly confirmed: readonly number[];
}
/**
 * Replays operations that the receiver missed. They may belong to any rows, and are encoded by hint-record.ts. The receiver
 * replies once each operation is durable or has failed.
 */
export type HintsRequestBody = { readonly kind: 'hints'; readonly hints: readonly Uint8Array[] };
/** Anti-entropy requests, which cover all rows that both the receiver and `from` replicate. */
export type TreeRequestBody =
  | { readonly kind: 'tree'; readonly from: NodeId; readonly question: Uint8Array }
  /** Lists the rows and digests of some leaves (encoded by `encodeLeaves`). `after` is the last row of the previous page. */
  | {
      readonly kind: 'leaves';
      readonly from: NodeId;
      readonly leaves: Uint8Array;
      readonly after: RowKey | null;
      /** The sender's lag (scheduler.ts), once it is high enough to raise a share. */
      readonly lag?: number;
    };

/**
 * Lists the rows and digests of some slots, paged like `leaves`, for a node that must fetch all of them. `hash` is the sender's
 * Merkle hash of these slots. If it matches the receiver's, no rows are listed. If it does not, and `canStream` is set, the
 * reply is `hashes` instead of a list.
 */
export type SlotsRequestBody = {
  readonly kind: 'slots';
  readonly slots: Uint8Array;
  readonly after: RowKey | null;
  readonly hash?: Uint8Array;
  readonly canStream?: boolean;
};
/**
 * Requests one page of the rows in some Merkle leaves (leaf-ranges.ts), except those that are equal to the sender's `held` rows
 * (leaf-rows.ts). It is sent only to a node that has replied with `hashes`.
 */
export type StreamRequestBody = {
  readonly kind: 'stream';
  readonly ranges: Uint8Array;
  readonly held: Uint8Array;
  readonly after: RowKey | null;
  /** Asks for key order (sorted-copy.ts). `held` is then ignored, and the page may omit rows. @internal */
  readonly isSorted?: boolean;
};
/** Reports the sender's data directory and log position (witness.ts). The receiver replies once it has stored them durably. */
export type WitnessRequestBody = {
  readonly kind: 'witness';
  readonly from: NodeId;
  readonly isAsking: boolean;
  readonly claim: DirectoryClaim;
};

/** A liveness probe. The reply proves that messages get through in both directions. For `confirmed`, see WriteTracking. */
export type PingRequestBody = {
  readonly kind: 'ping';
  readonly from: NodeId;
  readonly confirmed?: readonly number[];
  /** Whether the sender's disk is at its reserve (replica-room.ts). Most pings do not say. @internal */
  readonly isAtReserve?: boolean;
};

/** Asks for the state of the receiver's pull rounds (watermarks.ts). It is sent only in a cluster with linked regions. */
export type RoundsRequestBody = { readonly kind: 'rounds' };

export interface RoundReport {
  /** The linked region. */
  readonly clusterId: string;
  /** When the node's last complete round began, in Unix milliseconds, or null. */
  readonly roundAtMs: number | null;
  /** How much of the first round is done, from 0 to 1. */
  readonly progress: number;
}

/** Membership messages, which are accepted in any epoch. `follows` identifies the epoch whose successor is being decided. */
export type MemberRequestBody =
  | { readonly kind: 'gossip'; readonly digest: EpochDigest }
  /** Announces a decided epoch. The receiver replies once it has durably adopted that epoch or a later one. */
  | { readonly kind: 'learn'; readonly membership: Uint8Array }
  | { readonly kind: 'promise'; readonly follows: EpochName; readonly ballot: Ballot }
  | { readonly kind: 'accept'; readonly follows: EpochName; readonly ballot: Ballot; readonly value: Uint8Array }
  /** Asks whether the receiver has all the rows that it gains in this joint epoch. It first checks the nodes in `probe`. */
  | { readonly kind: 'progress'; readonly probe?: readonly RingMember[] };

export type PeerReply = Stamped & PeerReplyBody;
export type PeerReplyBody =
  | { readonly kind: 'applied' }
  | { readonly kind: 'kept' }
  | { readonly kind: 'voted'; readonly answer: VoteAnswer }
  /** All hints are durable except those whose indexes in the request are listed in `refused`. */
  | { readonly kind: 'taken'; readonly refused: readonly number[] }
  /** `isSyncing` tells a node at its disk reserve that this one lacks a vote for some rows. */
  | { readonly kind: 'pong'; readonly isSyncing?: boolean }
  | { readonly kind: 'rounds'; readonly reports: readonly RoundReport[] }
  /** `vote` is false if the row may lack acknowledged writes. The reply then does not count towards a quorum. */
  | { readonly kind: 'digest'; readonly vote: boolean; readonly digest: Uint8Array }
  /** `isKept` is false if the row is damaged, comes from a lost or old disk, or is still being transferred to this node. */
  | (WithDecreeVotes & {
      readonly kind: 'pulled';
      readonly vote: boolean;
      readonly isKept: boolean;
      readonly knowledge: Uint8Array;
      readonly difference: Uint8Array | null;
    })
  | { readonly kind: 'pushed'; readonly vote: boolean; readonly knowledge: Uint8Array }
  /** The response defined in merkle-diff.ts, or null while the tree is still being built after startup. */
  | { readonly kind: 'tree'; readonly answer: Uint8Array | null }
  /** `rows` is encoded by leaf-rows.ts and sorted by token. `more` is true if the page is full. */
  | { readonly kind: 'leaves'; readonly rows: Uint8Array; readonly more: boolean }
  /**
   * Like `leaves`. `vote` is false if rows in one of the slots may lack acknowledged writes. In that case, `isKept` is true if
   * the cause is not a lost, old or damaged disk. `isEmptied` is set if the node has lost its whole disk, and has not
   * synced the slots since.
   */
  | (WithDecreeVotes & {
      readonly kind: 'slots';
      readonly vote: boolean;
      readonly isKept: boolean;
      /** @internal */
      readonly isEmptied?: true;
      readonly rows: Uint8Array;
      readonly more: boolean;
    })
  /** `leaves` is encoded by leaf-ranges.ts. It is null if the node has no usable tree, so that any leaf may differ. */
  | (WithDecreeVotes & {
      readonly kind: 'hashes';
      readonly vote: boolean;
      readonly isKept: boolean;
      /** @internal */
      readonly isEmptied?: true;
      readonly leaves: Uint8Array | null;
      /** The number of slots that the node holds. @internal */
      readonly slotCount: number;
    })
  /**
   * `records` holds whole rows (stream-page.ts). `rows` lists the rows that must be pulled instead (leaf-rows.ts). `last` is the
   * row to resume after, or null if the ranges are complete.
   */
  | {
      readonly kind: 'page';
      readonly vote: boolean;
      readonly isKept: boolean;
      readonly records: Uint8Array;
      readonly rows: Uint8Array;
      readonly last: RowKey | null;
    }
  /**
   * `claim` is what the responding node had recorded about the requesting node before this request. `isAmnesic` is true if the
   * responding node may have lost such records, and `hasFormat9` if its epoch has that data format.
   */
  | { readonly kind: 'witnessed'; readonly claim: DirectoryClaim | null; readonly isAmnesic: boolean; readonly hasFormat9?: true }
  | MemberReply;

export type MemberReply =
  /** `membership` is the responding node's membership if its epoch is higher, otherwise null. */
  | { readonly kind: 'gossip'; readonly digest: EpochDigest; readonly membership: Uint8Array | null }
  | { readonly kind: 'learnt'; readonly epoch: number }
  | { readonly kind: 'vote'; readonly epoch: number; readonly vote: VoteAnswer; readonly membership: Uint8Array | null }
  /** `zone` is the zone of the responding node. `problem` says why a probed node cannot join. */
  | ({
      readonly kind: 'progress';
      readonly epoch: number;
      readonly isSynced: boolean;
      readonly zone: string;
      readonly problem?: string;
    } & SyncProgress);

export interface SyncProgress {
  readonly slotsLeft: number;
  /** Total since the node started. */
  readonly rowsPulled: number;
}

export interface PeerTransport {
  /**
   * Sends one request on subscription, then emits the reply and completes. Otherwise it fails with a TriptychError, no later than
   * the context's deadline. Unsubscribing tells the peer to stop, but a write may already have been applied. Never emits
   * synchronously.
   */
  call(to: NodeId, request: PeerRequest, context: CallContext): Observable<PeerReply>;
  /** Returns whether the connection state suggests that the node is down. Only a hint for choosing nodes to query. */
  isDown(node: NodeId): boolean;
  /**
   * Allows calls to a node that is not a member, until the returned function is called. A transport that can call any node omits
   * this method.
   */
  connectTo?(member: RingMember): Cancel;
}
