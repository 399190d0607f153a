import { nodeId, zoneId, type RingMember } from '@app/contracts';
import { expect, it } from 'vitest';
import type { NodeBackupState } from '../../core/backup/backup-messages.js';
import { judgeMark } from './judge-mark.js';

const membersOf = (...nodes: string[]): RingMember[] =>
  nodes.map((node) => ({ node: nodeId(node), zone: zoneId(`zone-${node[0]}`), region: 'local', host: node, port: 1, weight: 1 }));
const [OLD, NEW] = [membersOf('a1', 'b1', 'c1'), membersOf('a1', 'b1', 'c2')];

/** c2 replaces c1. */
const before: NodeBackupState = { isComplete: true, epoch: 1, phase: 'stable', members: OLD, next: null, mayHaveVoted: false };
const joint: NodeBackupState = { ...before, epoch: 2, phase: 'joint', next: NEW };
const voted: NodeBackupState = { ...joint, mayHaveVoted: true };
const after: NodeBackupState = { ...before, epoch: 3, members: NEW };
const stranger: NodeBackupState = { ...before, isComplete: false, epoch: 0, phase: 'unknown', members: [], mayHaveVoted: true };

const judged = (states: Record<string, NodeBackupState>) => judgeMark(new Map(Object.entries(states)), 3);

it('[B8] in a joint epoch, a majority of the old replicas makes a restore point, and the new node does not count', () => {
  expect(judged({ b1: joint, c1: joint })).toMatchObject({ kind: 'complete', epoch: 2, members: OLD });
  expect(judged({ a1: before, b1: joint, c2: stranger })).toMatchObject({ kind: 'complete', epoch: 2, members: OLD });
  expect(judged({ a1: joint, c2: joint })).toEqual({ kind: 'incomplete', missing: ['b1', 'c1'] });
});

it('[B8] a mark is rejected if the change may have ended, and the new replicas alone may have acknowledged a write', () => {
  // a1 and b1 have voted to end the change. a1 and c2 know that it has ended, and acknowledge a write.
  expect(judged({ b1: voted, c1: joint })).toEqual({ kind: 'between-epochs' });
  expect(judged({ a1: voted, b1: voted })).toMatchObject({ kind: 'complete' });
});

it('[B8] once one node knows that the change has ended, only nodes that know it count', () => {
  // c2 may have fetched its rows only after its mark.
  expect(judged({ a1: after, c1: joint, c2: joint })).toEqual({ kind: 'between-epochs' });
  expect(judged({ a1: after, b1: joint, c2: after })).toEqual({
    kind: 'complete',
    epoch: 3,
    members: NEW,
    complete: new Set(['a1', 'c2']),
  });
});

it('[B8] [M31] workers never vote, so they do not prove that a change is still in progress', () => {
  const workers = membersOf('b2', 'b3').map((member) => ({ ...member, workerOf: nodeId('b1') }));
  const idle = { ...joint, members: [...OLD, ...workers], next: [...NEW, ...workers] };
  expect(judged({ b1: { ...idle, mayHaveVoted: true }, b2: idle, b3: idle, c1: idle })).toEqual({ kind: 'between-epochs' });
  expect(judged({ b1: idle, b2: idle, b3: idle, c1: idle })).toMatchObject({ kind: 'complete' });
});
