import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { ClusterPoller } from './cluster-poller.js';

it('knows the share of all copies that each member holds: none for a drained member, and nothing about other nodes', () => {
  const member = (node: string, weight: number): RingMember => ({
    node: nodeId(node),
    zone: zoneId(`zone-${node[0]}`),
    region: 'local',
    host: 'h',
    port: 1,
    weight,
  });
  const poller = new ClusterPoller({ admin: () => Promise.reject(new Error('unused')) }, { processes: [] }, new SimClock());
  poller.updateRing(1, [member('a1', 1), member('b1', 1), member('c1', 1), member('c2', 0)], 3);
  expect([...poller.shares].map(([node, share]) => [node, Math.round(100 * share)])).toEqual([
    ['a1', 33],
    ['b1', 33],
    ['c1', 33],
    ['c2', 0],
  ]);
  expect(poller.shares.has('d1')).toBe(false);
});
