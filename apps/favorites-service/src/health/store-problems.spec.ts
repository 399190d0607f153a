import { testCluster } from '@app/store/testing';
import { expect, it } from 'vitest';
import { diskProblems, storeProblems } from './store-problems.js';

it('a membership change becomes a problem when its new node has been away for a minute, and stops being one when it is cancelled', () => {
  const cluster = testCluster();
  const problems = () => storeProblems({ node: 'c1', zone: 'zone-c' }, cluster.node('c1').stats(), null);
  const answer = cluster.beginChange({ kind: 'join', member: cluster.memberOf(cluster.newNode('b')) });
  cluster.clock.runUntil(() => answer() !== null, 5_000);
  cluster.crash('b2');
  cluster.advance(50_000);
  expect(problems()).toEqual([]);
  cluster.advance(15_000);
  expect(problems()).toEqual([
    { kind: 'stuck-change', detail: expect.stringMatching(/"b2 joins zone-b.* 6\d s, waiting for b2 to fetch rows/) },
  ]);
  cluster.node('a1').members.cancelChange(5_000, () => {});
  cluster.advance(5_000);
  expect(problems()).toEqual([]);
});

it('a node reports a problem if its zone differs from the zone in its membership record', () => {
  const problems = storeProblems({ node: 'c1', zone: 'zone-a' }, testCluster().node('c1').stats(), null);
  expect(problems).toEqual([
    { kind: 'zone', detail: expect.stringMatching(/^this node runs in zone-a, but is a member of zone-c/) },
  ]);
});

it.each([
  ['ok', false, []],
  ['ok', true, ['checkpoint']],
  ['low', false, ['disk-low']],
  ['reserve', false, ['disk-reserve']],
  ['spent', true, ['disk-reserve', 'checkpoint']],
])('a disk at the level %s, with failing checkpoints: %s, has the problems %j', (level, isCheckpointFailing, kinds) => {
  const running = { reserve: { state: { level } }, engine: { space: { isCheckpointFailing } } };
  expect(diskProblems(running as never).map(({ kind }) => kind)).toEqual(kinds);
});
