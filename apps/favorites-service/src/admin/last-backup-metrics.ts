import type { MetricsText } from '@app/metrics';
import { lastBackupMs } from '@app/store';
import type { RunningNode } from '@app/store/server';

/** The alerts TriptychBackupOld and TriptychNoBackup use this metric. */
export function lastBackupMetrics(text: MetricsText, engine: Pick<RunningNode['engine'], 'get'>): void {
  text.gauge(
    'triptych_last_backup_timestamp_seconds',
    'Restore point of the last complete backup that included this node, or 0 if there is none. Use the maximum over all nodes.',
    (lastBackupMs(engine) ?? 0) / 1_000,
  );
}
