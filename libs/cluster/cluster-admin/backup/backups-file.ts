/** A local cluster keeps the state of its backups in `backups.json` in its data directory, for `triptych status` and metrics. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';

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
