export { backupMetrics, isBehind, reportLines } from './create/backup-report.js';
export {
  endSchedule,
  formerLocationLine,
  missingRetention,
  readSchedule,
  requireExistingBackup,
  retentionLines,
  scheduleLines,
  setSchedule,
} from './create/backup-schedule.js';
export { probeLocation } from './create/probe-location.js';
export { runBackup } from './create/run-backup.js';
export { Backup, readSecret } from './format/backup.js';
export { restoreName } from './history/restore-name.js';
export { type BackupSource, type ErasureSource, openBackup } from './restore/choose-restore-point.js';
export { exportedLine, exportTable } from './restore/export.js';
export type { RowFilter } from './restore/row-selection.js';
export { erasuresOfStoppedCluster } from './restore/live-erasures.js';
export { restoreInto, RESTORING, withBackup } from './restore/read-backup.js';
export { cancelRestore, restoreRunningCluster } from './restore/restore-cluster.js';
export { restoreLists, type RestoreScope } from './restore/restore-lists.js';
export { restoreStore } from './restore/restore-store.js';
