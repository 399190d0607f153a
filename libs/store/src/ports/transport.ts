/** How replicas reach each other. Byte arrays inside messages are opaque to the transport. */
import type { Observable } from 'rxjs';
import type { CallContext, NodeId, RingMember, RowKey } from '@app/contracts';
import type { Cancel } from '@app/time';
import type { EpochDigest } from '../core/membership/epoch-digest.js';
import type { Ballot, EpochName, VoteAnswer } from '../core/membership/epoch-vote.js';
import type { DirectoryClaim } from '../core/sync/directory-claim.js';

/** Every message, in both directions, carries the sender's hybrid logical clock, which keeps the clocks close together. */
export interface Stamped {
  readonly hlc: number;
}

/** `epoch` is the sender's (KnownEpoch.mark). Requests about rows are answered only in the same epoch (STORE_EPOCH_OLD). */
export type PeerRequest = Stamped & { readonly epoch: number } & PeerMessage;
export type PeerMessage =
  | (RowKey & RowRequestBody)
  | HintsRequestBody
  | TreeRequestBody
  | SlotsRequestBody
  | WitnessRequestBody
  | PingRequestBody
  | MemberRequestBody;
export type PeerRequestBody =
  | RowRequestBody
  | HintsRequestBody
  | TreeRequestBody
  | SlotsRequestBody
  | WitnessRequestBody
  | PingRequestBody
  | MemberRequestBody;
export type RowRequestBody =
  /** Apply one operation. Answered when it is durable. */
  | { readonly kind: 'apply'; readonly delta: Uint8Array }
  /** Keep an operation for a replica that does not answer (sloppy-quorum.ts). Answered when it is durable. */
  | { readonly kind: 'keep'; readonly owner: NodeId; readonly delta: Uint8Array }
  | { readonly kind: 'digest' }
  /** Return what the receiver has and a replica with this knowledge lacks. */
  | { readonly kind: 'pull'; readonly knowledge: Uint8Array }
  /** Merge this difference. Answered when it is durable. */
  | { readonly kind: 'push'; readonly difference: Uint8Array };
/** Apply operations that the receiver missed, of any rows, encoded by hint-record.ts. Answered when each is durable or has failed. */
export type HintsRequestBody = { readonly kind: 'hints'; readonly hints: readonly Uint8Array[] };
/** Anti-entropy, over all rows that both the receiver and `from` hold. */
export type TreeRequestBody =
  | { readonly kind: 'tree'; readonly from: NodeId; readonly question: Uint8Array }
  /** List the rows of some leaves (encoded by encodeLeaves) with their digests. `after` is the last row of the previous page. */
  | { readonly kind: 'leaves'; readonly from: NodeId; readonly leaves: Uint8Array; readonly after: RowKey | null };

/**
 * List the rows of some slots with their digests, paged like `leaves`, for a node that must fetch all of them. `hash` is what the sender's
 * Merkle tree has for these slots. If the receiver's has the same, it lists none. Older releases ignore it.
 */
export type SlotsRequestBody = {
  readonly kind: 'slots';
  readonly slots: Uint8Array;
  readonly after: RowKey | null;
  readonly hash?: Uint8Array;
};
/** The sender's data directory and how far its log has come (witness.ts). Answered when the receiver has it on disk. */
export type WitnessRequestBody = {
  readonly kind: 'witness';
  readonly from: NodeId;
  readonly isAsking: boolean;
  readonly claim: DirectoryClaim;
};

/** Ask for a sign of life. The reply shows that messages get through both ways. */
export type PingRequestBody = { readonly kind: 'ping'; readonly from: NodeId };

/** Membership messages, answered in any epoch. `follows` names the epoch whose successor is voted on. */
export type MemberRequestBody =
  | { readonly kind: 'gossip'; readonly digest: EpochDigest }
  /** Adopt a decided epoch. Answered when the receiver is durably in it, or in a later one. */
  | { readonly kind: 'learn'; readonly membership: Uint8Array }
  | { readonly kind: 'promise'; readonly follows: EpochName; readonly ballot: Ballot }
  | { readonly kind: 'accept'; readonly follows: EpochName; readonly ballot: Ballot; readonly value: Uint8Array }
  /** Ask whether the receiver has all rows that it gains in this joint epoch. */
  | { readonly kind: 'progress' };

export type PeerReply = Stamped & PeerReplyBody;
export type PeerReplyBody =
  | { readonly kind: 'applied' }
  | { readonly kind: 'kept' }
  /** All hints are durable except those at these indexes of the request. */
  | { readonly kind: 'taken'; readonly refused: readonly number[] }
  | { readonly kind: 'pong' }
  /** `vote` is false if the row may lack acknowledged writes: then the reply does not count. */
  | { readonly kind: 'digest'; readonly vote: boolean; readonly digest: Uint8Array }
  /** `isKept` is false if the row is damaged, comes from a lost or old disk, or is still being transferred to this node. */
  | {
      readonly kind: 'pulled';
      readonly vote: boolean;
      readonly isKept: boolean;
      readonly knowledge: Uint8Array;
      readonly difference: Uint8Array | null;
    }
  | { readonly kind: 'pushed'; readonly vote: boolean; readonly knowledge: Uint8Array }
  /** The answer of merkle-diff.ts; null while the tree is being built after a start. */
  | { readonly kind: 'tree'; readonly answer: Uint8Array | null }
  /** Encoded by leaf-rows.ts, sorted by token. `more` if the page was full. */
  | { readonly kind: 'leaves'; readonly rows: Uint8Array; readonly more: boolean }
  /**
   * Like `leaves`. `vote` is false if rows in one of the slots may lack acknowledged writes. In that case, `isKept` is true if
   * the cause is not a lost, old or damaged disk. Older releases omit `isKept`.
   */
  | {
      readonly kind: 'slots';
      readonly vote: boolean;
      readonly isKept?: boolean;
      readonly rows: Uint8Array;
      readonly more: boolean;
    }
  /** What was known of the sender before. `isAmnesic` if the receiver may have forgotten some of it. */
  | { readonly kind: 'witnessed'; readonly claim: DirectoryClaim | null; readonly isAmnesic: boolean }
  | MemberReply;

export type MemberReply =
  /** `membership` is the receiver's if its epoch is higher, else null. */
  | { readonly kind: 'gossip'; readonly digest: EpochDigest; readonly membership: Uint8Array | null }
  | { readonly kind: 'learnt'; readonly epoch: number }
  | { readonly kind: 'vote'; readonly epoch: number; readonly vote: VoteAnswer; readonly membership: Uint8Array | null }
  /** `zone` is the zone of the responding node. Older releases omit it. */
  | ({ readonly kind: 'progress'; readonly epoch: number; readonly isSynced: boolean; readonly zone?: string } & SyncProgress);

export interface SyncProgress {
  readonly slotsLeft: number;
  /** Since the node started. Older releases omit it. */
  readonly rowsPulled?: number;
}

export interface PeerTransport {
  /**
   * Sends one request and emits one reply. Cold: the request is sent on subscription. Completes after the reply, or fails with a
   * TriptychError, at the latest at the context's deadline. Unsubscribing earlier tells the peer to stop, but a write may have happened
   * already. Nothing is emitted within the call to `subscribe`.
   */
  call(to: NodeId, request: PeerRequest, context: CallContext): Observable<PeerReply>;
  /** Whether the connection's state suggests that the node is down. Use it to choose whom to ask, never as a verdict. */
  isDown(node: NodeId): boolean;
  /**
   * Makes a non-member node callable until the returned function is called. A transport that can call any node omits this method.
   */
  connectTo?(member: RingMember): Cancel;
}
