/** What a store node reports about its callers and lists. */

/** The calls of one application to one list that this node has coordinated since it started. A write counts as one call. */
export interface CallUsage {
  /** Null for the processes without a credential, such as the built-in gateways. */
  readonly application: string | null;
  readonly list: string;
  readonly calls: number;
  /** Over the last 5 to 10 seconds. */
  readonly callsPerSecond: number;
  readonly delayed: number;
  readonly rejected: number;
  /** The watches that are open now. */
  readonly watches: number;
}

export interface StoreUsage {
  readonly calls: readonly CallUsage[];
  /** The size of each list's items on this node. Null until the node has read all its rows once. */
  readonly listBytes: Readonly<Record<string, number>> | null;
  /** The number of each list's rows on this node that no longer have items. Null like `listBytes`; 0.4.0 omits it. */
  readonly emptyRows?: Readonly<Record<string, number>> | null;
  /** The fraction of the cluster's rows that this node holds, from 0 to 1. */
  readonly ringShare: number;
  readonly applications: readonly {
    readonly name: string;
    /** The size of the lists that the application may write, on this node. */
    readonly bytes: number;
    /** The limit for the whole cluster, or null. */
    readonly maxBytes: number | null;
  }[];
}

const ringShares = new WeakMap<Uint8Array, number>();

/** @param ownSlots 1 for each slot of the ring that the node holds; never modified */
export function ringShareOf(ownSlots: Uint8Array): number {
  if (!ringShares.has(ownSlots)) ringShares.set(ownSlots, ownSlots.reduce((sum, isOwn) => sum + isOwn, 0) / ownSlots.length);
  return ringShares.get(ownSlots)!;
}
