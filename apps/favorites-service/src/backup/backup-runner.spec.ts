import { expect, it } from 'vitest';
import type { BackupRun, BackupSchedule } from '@app/admin-api';
import { nodeId, type RingMember } from '@app/contracts';
import { candidatesIn, isDue, runAfter, runnerOf, scheduleProblem } from './backup-runner.js';

const MINUTE = 60_000;
const schedule: BackupSchedule = { to: '/backup', everyMs: 15 * MINUTE, keepMs: null, bytesPerSecond: 1, key: null, sinceMs: 0 };
const succeeded: BackupRun = { sinceMs: 0, node: 'b1', startedAtMs: 0, endedAtMs: 5 * MINUTE, coveredMs: 0, failure: null };
const failed: BackupRun = { ...succeeded, failure: 'the disk is full' };

it('a node keeps the turn until it is lost or its run fails', () => {
  const all = ['c1', 'a1', 'b1'];
  expect(runnerOf(all, null)).toBe('a1');
  expect(runnerOf(all, succeeded)).toBe('b1');
  expect(runnerOf(['a1', 'c1'], succeeded)).toBe('c1');
  expect(runnerOf(all, failed)).toBe('c1');
  expect(runnerOf(all, { ...failed, node: 'c1' })).toBe('a1');
  expect(runnerOf(['b1'], failed)).toBe('b1');
});

it('hosts take turns, if most hosts are up, however many workers each has', () => {
  const workers = ['a1-w2', 'a1-w3'].map((node) => ({ node, workerOf: nodeId('a1') }));
  const members = [{ node: 'a1' }, ...workers, { node: 'b1' }, { node: 'c1' }] as RingMember[];
  expect(candidatesIn(members, () => true)).toEqual(['a1', 'b1', 'c1']);
  expect(candidatesIn(members, (node) => !node.startsWith('a1'))).toEqual(['b1', 'c1']);
  expect(candidatesIn(members, (node) => node.startsWith('a1'))).toEqual([]);
});

it('a run is due at once, one interval after a run began, and a minute after a failure', () => {
  const dueAt = (last: BackupRun | null, ...minutes: number[]) => minutes.map((minute) => isDue(schedule, last, minute * MINUTE));
  expect(dueAt(null, 0)).toEqual([true]);
  expect(dueAt(succeeded, 14.9, 15, -60)).toEqual([false, true, true]);
  expect(dueAt(failed, 5.9, 6)).toEqual([false, true]);
});

it('a failed or overdue backup is a problem', () => {
  expect(scheduleProblem(schedule, succeeded, 35 * MINUTE)).toBeNull();
  expect(scheduleProblem(schedule, failed, 0)).toBe('the scheduled backup to /backup failed on b1: the disk is full');
  for (const last of [null, succeeded]) expect(scheduleProblem(schedule, last, 36 * MINUTE)).toContain('is overdue');
});

it('damage stays a problem for a day, although the next runs succeed', () => {
  const failure = 'the restore point was added, but the backup was damaged (a file is missing). These restore points ...';
  const found = runAfter(succeeded, { ...succeeded, failure });
  const runAt = (minute: number) => runAfter(found, { ...succeeded, startedAtMs: minute * MINUTE });
  expect(scheduleProblem(schedule, runAt(600), 600 * MINUTE)).toContain('damaged (a file is missing). These restore points');
  expect(scheduleProblem(schedule, runAt(1_500), 1_500 * MINUTE)).toBeNull();
});
