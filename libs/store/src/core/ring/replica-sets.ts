/**
 * Groups a ring's slots into sets that have the same replicas. Any replica of a set can report a count for the whole set, and the
 * counts of all sets add up to the cluster's total (item-counts.ts).
 */
import type { NodeId } from '@app/contracts';
import { sipHash128 } from '../codec/sip-hash.js';
import { firstTokenOfSlot, SLOT_COUNT } from './token-allocator.js';
import type { TokenRing } from './token-ring.js';

export interface ReplicaSet {
  /** Sorted by name. */
  readonly nodes: readonly NodeId[];
  readonly slots: number;
}

export interface ReplicaSets {
  /** Identifies this partitioning of the ring, as 32 hex digits. Two names are equal if and only if the partitionings are. */
  readonly name: string;
  readonly sets: readonly ReplicaSet[];
  /** Maps each slot to an index into `sets`. */
  readonly setOfSlot: Uint16Array;
}

export function replicaSets(ring: TokenRing): ReplicaSets {
  let sets = known.get(ring);
  if (sets === undefined) known.set(ring, (sets = cut(ring)));
  return sets;
}
const known = new WeakMap<TokenRing, ReplicaSets>();

function cut(ring: TokenRing): ReplicaSets {
  const indexes = new Map<string, number>();
  const nodes: (readonly NodeId[])[] = [];
  const slots: number[] = [];
  const setOfSlot = new Uint16Array(SLOT_COUNT);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const replicas = ring
      .replicas(firstTokenOfSlot(slot))
      .map(({ node }) => node)
      .sort();
    const name = replicas.join('\0');
    let index = indexes.get(name);
    if (index === undefined) {
      indexes.set(name, (index = nodes.length));
      nodes.push(replicas);
      slots.push(0);
    }
    setOfSlot[slot] = index;
    slots[index]!++;
  }
  const content = Buffer.concat([Buffer.from([...indexes.keys()].join('\n')), Buffer.from(setOfSlot.buffer)]);
  const name = Buffer.from(sipHash128(KEY, content)).toString('hex');
  return { name, sets: nodes.map((each, index) => ({ nodes: each, slots: slots[index]! })), setOfSlot };
}

/** Not secret. */
const KEY = Buffer.from('triptych/r-sets!');
