/**
 * The summary of an epoch (one version of the membership). Nodes gossip it every second, and send the full member list only to a
 * node that is behind.
 */
import type { NodeId } from '@app/contracts';

export interface EpochDigest {
  /** 0 for a node that does not know its cluster yet. */
  readonly epoch: number;
  /** Hash of the membership; empty in epoch 0. Nodes with the same epoch but different hashes belong to different clusters. */
  readonly hash: string;
  /** One bit per member, sorted by node id: whether that member is known to have stored this epoch. */
  readonly adopted: Uint8Array;
  /** Whether the sender has accepted a value for the next epoch. */
  readonly hasVoted: boolean;
  /** The features that the sender supports but the cluster has not activated (features.ts). Absent if there are none. */
  readonly offer?: { readonly from: NodeId; readonly features: readonly string[] };
}

/** Encodes `adopted` as a bitmap over `everyone`, which must be sorted by id. */
export function adoptedBits(everyone: readonly NodeId[], adopted: ReadonlySet<NodeId>): Uint8Array {
  const bits = new Uint8Array(Math.ceil(everyone.length / 8));
  everyone.forEach((node, i) => {
    if (adopted.has(node)) bits[i >> 3]! |= 1 << (i & 7);
  });
  return bits;
}

export const adoptedNodes = (everyone: readonly NodeId[], bits: Uint8Array): NodeId[] =>
  everyone.filter((_, i) => ((bits[i >> 3] ?? 0) & (1 << (i & 7))) !== 0);
