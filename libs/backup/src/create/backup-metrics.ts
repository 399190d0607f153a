import type { MetricsText } from '@app/metrics';
import { type BackupReport, isBehind } from './backup-report.js';

export function backupMetrics(text: MetricsText, report: BackupReport, nowMs: number): void {
  const backups = Object.entries(report);
  text
    .gauge(
      'triptych_backup_behind',
      'Whether a backup has failed, or is behind what it was asked for. 0 if it is well.',
      backups.map(([to, state]) => [{ to }, Number(isBehind(state, nowMs))]),
    )
    .gauge(
      'triptych_backup_covered_timestamp_seconds',
      'What was acknowledged before this time is in the backup. 0 if nothing is.',
      backups.map(([to, { coveredMs }]) => [{ to }, (coveredMs ?? 0) / 1_000]),
    );
}
