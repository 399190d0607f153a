/** What a process said before it ended, for the message about it. */
import { readFileSync } from 'node:fs';

/** Log entries that may follow what a process printed as it ended, because they are written later. */
const LATE_ENTRIES = 5;

/** What a process printed before it ended, on a line of its own; empty if that was only log entries, which are JSON. */
export function lastOutput(logFile: string): string {
  const isEntry = (line: string): boolean => line.startsWith('{');
  const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n');
  const last = lines.findLastIndex((line) => !isEntry(line));
  if (last < 0 || last < lines.length - 1 - LATE_ENTRIES) return '';
  const first = lines.slice(0, last).findLastIndex(isEntry) + 1;
  return lines[first] ? ` (${lines[first]})` : '';
}
