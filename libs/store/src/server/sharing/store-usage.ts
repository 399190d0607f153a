/** What a store node reports about its callers and lists. */
import { DECLARED_LIST_TABLES, LIST_NAME_PATTERN, listOfRow, type RowKey } from '@app/contracts';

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

/** A node tracks this many lists, and this many pairs of an application and a list. It reports the rest as OTHER_LISTS. */
export const NAMES_MAX = 1_000;
export const OTHER_LISTS = '(other)';

/** Returns the name under which a row is counted: that of its list, or of its table if it belongs to no list. */
export function usageNameOf(key: RowKey): string {
  if (key.table !== DECLARED_LIST_TABLES.set && key.table !== DECLARED_LIST_TABLES.map) return key.table;
  const list = listOfRow(key) ?? key.table;
  return LIST_NAME_PATTERN.test(list) ? list : OTHER_LISTS;
}

const ringShares = new WeakMap<Uint8Array, number>();

/** @param ownSlots 1 for each slot of the ring that the node holds; never modified */
export function ringShareOf(ownSlots: Uint8Array): number {
  if (!ringShares.has(ownSlots)) ringShares.set(ownSlots, ownSlots.reduce((sum, isOwn) => sum + isOwn, 0) / ownSlots.length);
  return ringShares.get(ownSlots)!;
}
