import { readFileSync } from 'node:fs';

/** Logging is buffered, so this many log entries may follow a process's final message. */
const LATE_ENTRIES = 5;

/** Returns the first line of a process's final plain-text output, in parentheses, or '' if it only wrote JSON log entries. */
export function lastOutput(logFile: string): string {
  const isEntry = (line: string): boolean => line.startsWith('{');
  const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n');
  const last = lines.findLastIndex((line) => !isEntry(line));
  if (last < 0 || last < lines.length - 1 - LATE_ENTRIES) return '';
  const first = lines.slice(0, last).findLastIndex(isEntry) + 1;
  return lines[first] ? ` (${lines[first]})` : '';
}
