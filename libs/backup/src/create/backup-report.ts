/**
 * How the backups of a cluster are doing, in the file `backups.json` of its data directory, where `status` looks. A backup is made by a process
 * of its own, which may have been killed: so the file says until when it promised to be up to date, and the reader compares that with the time.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import type { MetricsText } from '@app/metrics';

export const BACKUPS_FILE = 'backups.json';

export interface BackupState {
  /** Everything that was acknowledged by then is in the backup, ms since 1970; null: nothing yet. */
  readonly coveredMs: number | null;
  /** A continuous backup covers everything that is older than this, ms; null if nobody asked for one. */
  readonly withinMs: number | null;
  /** Why the last attempt failed; null if it succeeded. */
  readonly failure: string | null;
}

/** By where they are. */
export type BackupReport = Readonly<Record<string, BackupState>>;

/** Time for a run to copy what it found. */
const GRACE = 1.5;

/** Empty if there was no backup yet. */
export function readReport(dataDirectory: string): BackupReport {
  try {
    return JSON.parse(readFileSync(path.join(dataDirectory, BACKUPS_FILE), 'utf8')) as BackupReport;
  } catch {
    // Only for display: a damaged file is replaced by the next backup.
    return {};
  }
}

/** @param state what has changed */
export function writeReport(dataDirectory: string, location: string, state: Partial<BackupState>): void {
  const all = readReport(dataDirectory);
  // A place that never worked was probably mistyped.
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

/** A line for each backup. */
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
