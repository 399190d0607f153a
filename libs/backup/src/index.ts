export {
  backupMetrics,
  type BackupReport,
  BACKUPS_FILE,
  isBehind,
  readReport,
  reportLines,
  writeReport,
} from './create/backup-report.js';
export { runBackup } from './create/run-backup.js';
export { Backup, readSecret } from './format/backup.js';
export { type BackupSource, openBackup } from './restore/choose-restore-point.js';
export { exportTable } from './restore/export.js';
export { restoreInto, RESTORING, withBackup } from './restore/read-backup.js';
export { restoreLists, type RestoreScope } from './restore/restore-lists.js';
export { restoreStore } from './restore/restore-store.js';
export { orFail } from './storage/backup-storage.js';
