/** The values of the cluster state that concern backups and restores. */

/** See restore-cluster.ts in libs/data-tools/backup. */
export interface RestoreState {
  readonly state: 'awaited' | 'running' | 'done';
  /** Identifies the backup and the time. Absent until rows are sent, and if the restore was cancelled. */
  readonly point?: string | undefined;
}

/** Why a process rejects a request for a list. */
export const RESTORE_PENDING = 'the cluster serves no lists until its restore from a backup is complete';

export const isRestorePending = (state: { get(key: 'restore'): RestoreState | undefined }): boolean =>
  (state.get('restore')?.state ?? 'done') !== 'done';

/** The interval has a minimum because each run makes every node close a log segment. */
export const SHORTEST_BACKUP_INTERVAL_MS = 5_000;

export interface BackupSchedule {
  /** An absolute path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  readonly everyMs: number;
  /** The retention period; null to keep everything. */
  readonly keepMs: number | null;
  readonly bytesPerSecond: number;
  /** 64 hexadecimal digits; null for an unencrypted backup. */
  readonly key: string | null;
  /** When the schedule was set. This also identifies the schedule. */
  readonly sinceMs: number;
}

/** The last run of a schedule. Times are in ms since 1970. */
export interface BackupRun {
  /** The `sinceMs` of the schedule that this run belongs to. */
  readonly sinceMs: number;
  readonly node: string;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  /** The start of the last successful run; null if there was none. */
  readonly coveredMs: number | null;
  readonly failure: string | null;
}

export interface ScheduleReport {
  readonly schedule: (Omit<BackupSchedule, 'key'> & { readonly isEncrypted: boolean }) | null;
  readonly lastRun: BackupRun | null;
  readonly problem: string | null;
}
