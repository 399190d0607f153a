import type { MetricsText } from '@app/metrics';
import { lastBackupMs } from '@app/store';
import type { RunningNode } from '@app/store/server';

/** The alerts TriptychBackupOld and TriptychNoBackup use this metric. */
export function lastBackupMetrics(text: MetricsText, engine: Pick<RunningNode['engine'], 'get'>): void {
  const help = 'Restore point of the last complete backup that included this node, or 0 if there is none.';
  text.gauge('triptych_last_backup_timestamp_seconds', help, (lastBackupMs(engine) ?? 0) / 1_000);
}
