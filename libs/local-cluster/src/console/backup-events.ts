/** Tells the console's viewers when a backup fails or falls behind, and when it is well again. */
import { isBehind, readReport, reportLines, type BackupReport } from '@app/backup';

interface SeenReport {
  readonly report: BackupReport;
  readonly atMs: number;
}

const LOOK_EVERY_MS = 5_000;

/** A line for each backup whose state has changed. */
export function backupEvents(before: SeenReport, { report, atMs }: SeenReport): string[] {
  return Object.entries(report).flatMap(([location, state]) => {
    const earlier = before.report[location];
    const [wasBehind, isNow] = [earlier !== undefined && isBehind(earlier, before.atMs), isBehind(state, atMs)];
    return wasBehind === isNow ? [] : reportLines({ [location]: state }, atMs);
  });
}

/** Returns a function that stops it. @param tell receives each line */
export function watchBackups(dataDirectory: string, tell: (line: string) => void): () => void {
  const look = (): SeenReport => ({ report: readReport(dataDirectory), atMs: Date.now() });
  let seen = look();
  const timer = setInterval(() => {
    const now = look();
    backupEvents(seen, now).forEach(tell);
    seen = now;
  }, LOOK_EVERY_MS);
  return () => clearInterval(timer);
}
