/**
 * The cost of an operation and the background traffic of a node do not grow with the cluster. growth.release-spec.ts continues up to 288
 * nodes.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { GrowingCluster, MOST_MESSAGES } from './growing-cluster.js';

const TOLERATED = 1.1;

describe('with 24 nodes instead of 6', () => {
  let small: GrowingCluster;
  let large: GrowingCluster;
  beforeAll(() => {
    small = new GrowingCluster(6);
    large = new GrowingCluster(24);
  }, 180_000);

  it.each(['add', 'list'] as const)('each %s takes as many messages and bytes', (kind) => {
    const [one, other] = [small.perOperation(kind, 200), large.perOperation(kind, 200)];
    if (process.env['TRIPTYCH_PRINT']) console.table({ 6: one, 24: other });
    expect(other.messages / one.messages).toBeLessThanOrEqual(TOLERATED);
    expect(other.bytes / one.bytes).toBeLessThanOrEqual(TOLERATED);
  });

  it('gossip and anti-entropy per node do not grow, and heartbeats and witnesses stay at the level of seven nodes', () => {
    const [one, other] = [small.background(20), large.background(20)];
    if (process.env['TRIPTYCH_PRINT']) console.log({ 6: one, 24: other });
    for (const mechanism of ['gossip', 'anti-entropy'] as const) {
      expect(other[mechanism].messages / one[mechanism].messages, mechanism).toBeLessThanOrEqual(TOLERATED);
      expect(other[mechanism].bytes / one[mechanism].bytes, mechanism).toBeLessThanOrEqual(TOLERATED);
    }
    for (const mechanism of ['heartbeats', 'witnesses', 'confirmations'] as const) {
      for (const { [mechanism]: passed } of [one, other])
        expect(passed.messages, mechanism).toBeLessThanOrEqual(TOLERATED * MOST_MESSAGES[mechanism]);
    }
  });
});
