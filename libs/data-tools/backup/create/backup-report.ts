/**
 * Reports the state of a cluster's backups. A backup process that was killed cannot report its own failure, so readers check
 * whether the last restore point is older than the recorded interval allows.
 */
import type { BackupReport, BackupState } from '@app/cluster-admin';
import type { MetricsText } from '@app/metrics';

/**
 * A continuous backup counts as behind when its last restore point is more than this many intervals old. The margin allows time
 * for copying.
 */
const GRACE = 1.5;

export const isBehind = ({ coveredMs, withinMs, failure }: BackupState, nowMs: number): boolean =>
  withinMs === null ? failure !== null : nowMs - (coveredMs ?? 0) > GRACE * withinMs;

/** Returns one line for each backup. */
export function reportLines(report: BackupReport, nowMs: number): string[] {
  return Object.entries(report).map(([location, state]) => {
    const covered =
      state.coveredMs === null
        ? `${location} has no restore point yet`
        : `${location} is complete up to ${new Date(state.coveredMs).toISOString()}`;
    if (!isBehind(state, nowMs)) return `backup ${covered}`;
    const reason = state.failure ?? 'the backup process has stopped or is still copying';
    return `BACKUP ${state.withinMs === null ? 'FAILED' : 'BEHIND'}: ${covered}: ${reason}`;
  });
}

export function backupMetrics(text: MetricsText, report: BackupReport, nowMs: number): void {
  const backups = Object.entries(report);
  text
    .gauge(
      'triptych_backup_behind',
      '1 if the last backup failed or a continuous backup is behind its interval, otherwise 0.',
      backups.map(([to, state]) => [{ to }, Number(isBehind(state, nowMs))]),
    )
    .gauge(
      'triptych_backup_covered_timestamp_seconds',
      'The backup has every write that was acknowledged before this time. 0 if it has no restore point.',
      backups.map(([to, { coveredMs }]) => [{ to }, (coveredMs ?? 0) / 1_000]),
    );
}
