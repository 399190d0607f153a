import { expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { testCluster } from '@app/store/testing';
import { clientOf } from './testing/client-of-cluster.js';

it("reports a node's health under the released names", () => {
  const { store } = clientOf(testCluster());
  const member = store.ring.ring!.member(nodeId('a1'));
  expect(store.standings.standingOf(member, [])).toBe('good');
  store.health.overtaken(member.node);
  expect(store.standings.standingOf(member, [])).toBe('late');
});
