/**
 * Decides which store node runs the scheduled backup, and when. Every node decides for itself, without an election. Nodes that
 * disagree may start two runs at once. That is harmless, because the backup's lock or a conditional write lets only one finish.
 */
import type { BackupRun, BackupSchedule } from '@app/admin-api';
import { type ClusterState, DAMAGE_FOUND } from '@app/cluster-agent';
import type { NodeId, RingMember } from '@app/contracts';
import { hostsIn } from '@app/store';

/** A failed run is retried after this time, or after the interval if that is shorter. */
const RETRY_MS = 60_000;
/** A backup is overdue after two intervals plus this margin, which allows time for copying the data. */
const OVERDUE_MARGIN_MS = 5 * 60_000;

/** The next run replaces the damaged files, so the report must outlast it to reach an operator. */
const DAMAGE_REPORTED_MS = 24 * 3_600_000;

export function runAfter(last: BackupRun | null, run: Omit<BackupRun, 'coveredMs' | 'damage'>): BackupRun {
  const text = run.failure?.startsWith(DAMAGE_FOUND) ? run.failure.slice(DAMAGE_FOUND.length + 1) : undefined;
  if (text !== undefined)
    return { ...run, failure: null, coveredMs: run.startedAtMs, damage: { text, foundAtMs: run.endedAtMs } };
  const coveredMs = run.failure === null ? run.startedAtMs : (last?.coveredMs ?? null);
  return { ...run, coveredMs, ...(last?.damage && { damage: last.damage }) };
}

/** Returns null if the current schedule has not run yet. */
export function lastRunIn(state: Pick<ClusterState, 'get'>): BackupRun | null {
  const last = state.get('backup-run');
  return last !== undefined && last.sinceMs === state.get('backup-schedule')?.sinceMs ? last : null;
}

/**
 * Returns the first node of each host that is up. Returns none unless most hosts are up: the run would fail, and its result could
 * overwrite the result of a run on the majority side.
 */
export function candidatesIn(members: readonly RingMember[], isUp: (node: NodeId) => boolean): NodeId[] {
  const hosts = hostsIn(members).map(({ node }) => node);
  const up = hosts.filter(isUp);
  return 2 * up.length > hosts.length ? up : [];
}

/**
 * Returns the runner. A node stays the runner until it is lost or its run fails.
 * @param up the names of the store nodes that respond
 */
export function runnerOf(up: readonly string[], last: BackupRun | null): string | undefined {
  const sorted = up.toSorted();
  const next = last && sorted.find((node) => (last.failure === null ? node >= last.node : node > last.node));
  return next ?? sorted[0];
}

/** Compares absolute differences, so that a run recorded by a node with a fast clock cannot postpone backups for long. */
export function isDue({ everyMs }: BackupSchedule, last: BackupRun | null, nowMs: number): boolean {
  if (last === null) return true;
  if (last.failure === null) return Math.abs(nowMs - last.startedAtMs) >= everyMs;
  return Math.abs(nowMs - last.endedAtMs) >= Math.min(everyMs, RETRY_MS);
}

/** Describes a failed, overdue or damaged backup. Returns null if backups are on schedule. */
export function scheduleProblem({ to, everyMs, sinceMs }: BackupSchedule, last: BackupRun | null, nowMs: number): string | null {
  if (last !== null && last.failure !== null) return `the scheduled backup to ${to} failed on ${last.node}: ${last.failure}`;
  const coveredMs = last?.coveredMs ?? sinceMs;
  if (nowMs - coveredMs > 2 * everyMs + OVERDUE_MARGIN_MS)
    return `the scheduled backup to ${to} is overdue: no run has completed since ${new Date(coveredMs).toISOString()}`;
  if (last?.damage === undefined || Math.abs(nowMs - last.damage.foundAtMs) > DAMAGE_REPORTED_MS) return null;
  return `the backup in ${to} has new full copies, because it was damaged ${last.damage.text}. Check its storage; this report ends after a day`;
}
