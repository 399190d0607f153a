/**
 * Ketama consistent hashing, as in spymemcached. Each node has 160 points on a circle of 32-bit numbers, and a key belongs to
 * the first point at or after its own. Adding a node to n nodes therefore moves about 1/(n+1) of the keys, all to the new node.
 */
import { hash } from 'node:crypto';

const DIGESTS_PER_NODE = 40;

/** Reads four bytes of a digest in little-endian order. The digest is a string, which is much cheaper to create than a Buffer. */
const pointAt = (digest: string, at: number): number =>
  (digest.charCodeAt(at) |
    (digest.charCodeAt(at + 1) << 8) |
    (digest.charCodeAt(at + 2) << 16) |
    (digest.charCodeAt(at + 3) << 24)) >>>
  0;

const md5 = (text: string): string => hash('md5', text, 'binary');

/** Returns the key's position on the circle, 0 <= point < 2^32. */
export const pointOf = (key: string): number => pointAt(md5(key), 0);

export class Ketama<Node> {
  readonly #points: Uint32Array;
  readonly #owners: readonly Node[];

  /** @param nodes at least one node, by label. If two nodes have the same point, the later one gets it. */
  constructor(nodes: ReadonlyMap<string, Node>) {
    const owners = new Map<number, Node>();
    for (const [label, node] of nodes) {
      for (let index = 0; index < DIGESTS_PER_NODE; index++) {
        const digest = md5(`${label}-${index}`);
        for (let at = 0; at < digest.length; at += 4) owners.set(pointAt(digest, at), node);
      }
    }
    this.#points = Uint32Array.from(owners.keys()).sort();
    this.#owners = Array.from(this.#points, (point) => owners.get(point)!);
  }

  ownerOf(point: number): Node {
    const points = this.#points;
    let low = 0;
    for (let high = points.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (points[middle]! < point) low = middle + 1;
      else high = middle;
    }
    return this.#owners[low === points.length ? 0 : low]!;
  }
}
