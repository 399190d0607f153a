/** Reports to the console when a backup fails or falls behind, and when it recovers. */
import { isBehind, reportLines } from '@app/backup';
import { type BackupReport, readReport } from '@app/cluster-admin';

interface SeenReport {
  readonly report: BackupReport;
  readonly atMs: number;
}

const POLL_MS = 5_000;

/** Returns a line for each backup whose state has changed. */
export function backupEvents(before: SeenReport, { report, atMs }: SeenReport): string[] {
  return Object.entries(report).flatMap(([location, state]) => {
    const earlier = before.report[location];
    const [wasBehind, isNowBehind] = [earlier !== undefined && isBehind(earlier, before.atMs), isBehind(state, atMs)];
    return wasBehind === isNowBehind ? [] : reportLines({ [location]: state }, atMs);
  });
}

/** Returns a function that stops watching. */
export function watchBackups(dataDirectory: string, announce: (line: string) => void): () => void {
  const read = (): SeenReport => ({ report: readReport(dataDirectory), atMs: Date.now() });
  let seen = read();
  const timer = setInterval(() => {
    const now = read();
    backupEvents(seen, now).forEach(announce);
    seen = now;
  }, POLL_MS);
  return () => clearInterval(timer);
}
