import { expect, it } from 'vitest';
import { nodeId, zoneId } from '@app/contracts';
import { SLOT_COUNT } from '../ring/token-allocator.js';
import { TokenRing } from '../ring/token-ring.js';
import { SourceQuorums, watermarkOf } from './watermark.js';

const ringOf = (...nodes: string[]): TokenRing =>
  new TokenRing(
    nodes.map((node) => ({ node: nodeId(node), zone: zoneId(node[0]!), region: 'local', host: node, port: 1, weight: 1 })),
    3,
  );
const JOINT = [ringOf('a1', 'b1', 'c1'), ringOf('a2', 'b1', 'c1')];

it('[G7] a round needs a quorum of both rings during a membership change', () => {
  const quorums = new SourceQuorums(new Uint8Array(SLOT_COUNT).fill(1, 0, 100), JOINT, 2);
  for (const node of ['a1', 'b1']) quorums.count(nodeId(node));
  expect(quorums.slotsLeft).toBe(100);
  quorums.count(nodeId('a2'));
  expect(quorums.slotsLeft).toBe(0);
  expect(quorums.slotsFor(nodeId('c1'))).not.toContain(1);
});

it('[G7] the watermark is the latest time that a quorum of every replica set has reached', () => {
  const of = (rings: TokenRing[], times: Record<string, number>) => watermarkOf(rings, 3, (node) => times[node] ?? null);
  expect(of([JOINT[0]!], { a1: 30, b1: 20, c1: 10 })).toBe(20);
  expect(of(JOINT, { a1: 30, b1: 20, c1: 10 })).toBe(10);
  expect(of(JOINT, { a1: 30, b1: 20 })).toBeNull();
  expect(of([ringOf('a1', 'a2', 'b1', 'c1')], { a1: 30, a2: 15, b1: 40, c1: 10 })).toBe(15);
  expect(of([], {})).toBeNull();
});
