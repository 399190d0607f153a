/** The messages that find the rows of a declared list by item. libs/store/src/node/owners has the design. */
import type { RingMember } from './store-messages.js';

/** DECLARE_INDEX responds once the cluster has agreed to index the list. */
export interface IndexRequest {
  readonly table: string;
  readonly list: string;
}

export interface IndexReply {
  /** An epoch that has the index. */
  readonly epoch: number;
}

export const OWNERS_PAGE_MAX = 500;

/** OWNERS lists the rows that may hold an item, according to one node's index. */
export interface OwnersRequest extends IndexRequest {
  readonly item: string;
  /** The name of the row to resume after. */
  readonly after?: string;
  /** 1 to OWNERS_PAGE_MAX. A busy node may return fewer rows. */
  readonly limit: number;
  /** The epoch of the caller's ring. */
  readonly epoch: number;
}

export interface OwnersReply {
  /** By token, and then by name. */
  readonly rows: readonly string[];
  /** Whether further rows may follow. If so, `rows` is not empty. */
  readonly more: boolean;
  readonly epoch: number;
  /** Has 1 for each slot of the ring in which the node has no vote. Absent if there is none. */
  readonly unsynced?: Uint8Array;
  /** The members, and then the new members during a membership change. Absent if the caller's ring tells all that. */
  readonly rings?: readonly (readonly RingMember[])[];
}
