/** The messages between the nodes of linked regions, and the port that carries them. */
import type { Observable } from 'rxjs';
import type { CallContext, NodeId, RowKey } from '@app/contracts';
import type { Contact } from '../core/membership/membership.js';

/**
 * `epoch` is the receiver's membership epoch, as far as the sender knows. If it is present, the request fails with
 * STORE_EPOCH_OLD unless the receiver is in that epoch from the request's arrival until its reply.
 */
export type RegionRequest = RegionRequestBody & { readonly epoch?: number };
/** `epoch` is the membership epoch of the responding node. */
export type RegionReply = RegionReplyBody & { readonly epoch: number };

export type RegionRequestBody =
  | PullRequestBody
  /** Asks for what a quorum has of a row beyond `knowledge`. `seen` is a session that the read must cover. */
  | {
      readonly kind: 'fetch';
      readonly table: string;
      readonly row: string;
      readonly knowledge: Uint8Array;
      readonly seen?: Uint8Array;
      /** Defaults to QUORUM. */
      readonly level?: 'QUORUM' | 'ALL';
      /** What the receiver lacks of the row. It is applied before the read, which spreads it to a quorum (G6). */
      readonly difference?: Uint8Array;
    }
  /** A liveness probe. */
  | { readonly kind: 'ping' }
  /** Writes to commit at a quorum, encoded by shipment.ts. */
  | { readonly kind: 'ship'; readonly shipment: Uint8Array }
  | { readonly kind: 'ring' };

export type RegionReplyBody =
  | PullReplyBody
  /**
   * `knowledge` and `difference` are encoded by row-difference.ts. `difference` is null if the sender lacks nothing. `seen` comes
   * from the read, and can be behind `knowledge`, which is the state of one replica.
   */
  | {
      readonly kind: 'fetched';
      readonly knowledge: Uint8Array;
      readonly difference: Uint8Array | null;
      readonly seen: Uint8Array;
    }
  | { readonly kind: 'pong' }
  /** `failed` holds the indexes of the writes that did not reach a quorum. */
  | { readonly kind: 'shipped'; readonly failed: readonly number[] }
  /** `membership` is encoded by membership-record.ts. `tables` maps each table that is in use to its schema hash. */
  | {
      readonly kind: 'ring';
      readonly storeId: string;
      readonly membership: Uint8Array;
      readonly contacts: readonly Contact[];
      readonly tables: Readonly<Record<string, string>>;
    };

/** The steps of a pull round (region-comparison.ts). */
export type PullRequestBody =
  /** `slots` is a packed mask, or the name of a mask that was sent earlier. `hashes` is encoded by range-diff.ts. */
  | { readonly kind: 'compare'; readonly slots: Uint8Array | string; readonly hashes: Uint8Array }
  | { readonly kind: 'list'; readonly leaves: Uint8Array; readonly after: RowKey | null }
  | { readonly kind: 'pull'; readonly rows: readonly (readonly [table: string, row: string, knowledge: Uint8Array])[] };

/** `isIntact` is false if the source has damaged rows in the requested slots. */
export type PullReplyBody = { readonly isIntact: boolean } &
  /** `differing` is null if the source does not know the mask's name. */
  (
    | { readonly kind: 'compared'; readonly differing: Uint8Array | null }
    | { readonly kind: 'listed'; readonly rows: Uint8Array; readonly more: boolean }
    /** One entry for each of the first requested rows, which is null if the sender lacks nothing. */
    | { readonly kind: 'differences'; readonly differences: readonly (Uint8Array | null)[] }
  );

/** A region is identified by its cluster id. */
export interface RegionTransport {
  /** Behaves like PeerTransport.call. */
  call(region: string, node: NodeId, request: RegionRequest, context: CallContext): Observable<RegionReply>;
  /** Returns whether the connection state suggests that the node is down. Only a hint for choosing nodes to query. */
  isDown(region: string, node: NodeId): boolean;
  /** Replaces the set of nodes that can be called in a region. An empty list closes all connections to the region. */
  reach(region: string, contacts: readonly Contact[]): void;
}
