/**
 * Chooses the few processes that a process polls. Polling all of them in turn would need a connection to each, or a TLS handshake
 * for each poll. In a cluster of up to seven store nodes, all of them are neighbors.
 */
import { crc32 } from 'node:zlib';

const NEIGHBORS = 6;

/**
 * Returns up to `count` candidates other than `self`, evenly spaced, so that they are in different zones and on different hosts. If
 * `self` is a candidate, the first neighbor is its successor. Changes therefore reach every candidate.
 * @param candidates sorted by name
 */
export function neighborsOf<T extends { readonly name: string }>(self: string, candidates: readonly T[], count = NEIGHBORS): T[] {
  const own = candidates.findIndex(({ name }) => name === self);
  const others = candidates.filter(({ name }) => name !== self);
  const first = own === -1 ? crc32(self) : own;
  const length = Math.min(count, others.length);
  return Array.from({ length }, (_, index) => others[(first + Math.floor((index * others.length) / length)) % others.length]!);
}
