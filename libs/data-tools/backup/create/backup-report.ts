/**
 * The state of a cluster's backups. For a local cluster, the state is stored in `backups.json` in the data directory, where
 * `triptych status` reads it. A backup process that was killed cannot report its own failure, so readers check whether the last
 * restore point is older than the recorded interval allows.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import type { MetricsText } from '@app/metrics';

export const BACKUPS_FILE = 'backups.json';

export interface BackupState {
  /** The backup has every write that was acknowledged before this time, in ms since 1970; null if it has no restore point. */
  readonly coveredMs: number | null;
  /** The interval of a running continuous backup; null if there is none. */
  readonly withinMs: number | null;
  /** The error of the last run; null if it succeeded. */
  readonly failure: string | null;
}

/** Keyed by location. */
export type BackupReport = Readonly<Record<string, BackupState>>;

/**
 * A continuous backup counts as behind when its last restore point is more than this many intervals old. The margin allows time
 * for copying.
 */
const GRACE = 1.5;

/** Returns an empty report if no backup has run yet. */
export function readReport(dataDirectory: string): BackupReport {
  try {
    return JSON.parse(readFileSync(path.join(dataDirectory, BACKUPS_FILE), 'utf8')) as BackupReport;
  } catch {
    // The file is only for display, and the next backup replaces a damaged one.
    return {};
  }
}

/** Merges the changed fields in `state` into the report for one location. */
export function writeReport(dataDirectory: string, location: string, state: Partial<BackupState>): void {
  const all = readReport(dataDirectory);
  // A location that never worked was probably mistyped, so it is dropped after any successful backup.
  const report =
    typeof state.coveredMs === 'number'
      ? Object.fromEntries(Object.entries(all).filter(([, { coveredMs }]) => coveredMs !== null))
      : all;
  const before = report[location] ?? { coveredMs: null, withinMs: null, failure: null };
  const text = JSON.stringify({ ...report, [location]: { ...before, ...state } }, null, 2);
  replaceFile(path.join(dataDirectory, BACKUPS_FILE), `${text}\n`);
}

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
