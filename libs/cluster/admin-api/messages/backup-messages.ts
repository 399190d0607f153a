/** The messages about scheduled backups and restores. The cluster state stores some of them unchanged. */

export interface BackupSchedule {
  /** An absolute path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  readonly everyMs: number;
  /** The retention period; null if an earlier release set the schedule without one, which keeps everything. */
  readonly keepMs: number | null;
  readonly bytesPerSecond: number;
  /** 64 hexadecimal digits; null for an unencrypted backup. */
  readonly key: string | null;
  /** When the schedule was set. This also identifies the schedule. */
  readonly sinceMs: number;
}

export type NewSchedule = Omit<BackupSchedule, 'sinceMs'>;

export interface LocationProbe {
  readonly schedule: NewSchedule;
  readonly id: string;
  /** The store node that checks the location before the others. */
  readonly first: string;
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
  /** The damage that a run has last found in the backup's files. A run on 0.4.0 drops it. */
  readonly damage?: { readonly text: string; readonly foundAtMs: number } | undefined;
}

export interface ScheduleReport {
  readonly schedule: (Omit<BackupSchedule, 'key'> & { readonly isEncrypted: boolean }) | null;
  readonly lastRun: BackupRun | null;
  readonly problem: string | null;
}

/** See restore-cluster.ts in libs/data-tools/backup. */
export interface RestoreState {
  readonly state: 'awaited' | 'running' | 'done';
  /** Identifies the backup and the time. Absent until rows are sent, and if the restore was cancelled. */
  readonly point?: string | undefined;
}

/** `secrets` are added to the keys that verify session tokens. */
export type RestoreRequest =
  | { readonly state: 'awaited' }
  | { readonly state: 'running'; readonly point: string }
  | { readonly state: 'done'; readonly point?: string; readonly secrets?: readonly string[] };
