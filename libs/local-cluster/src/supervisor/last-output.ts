import { readFileSync } from 'node:fs';

/** Logging is buffered, so this many log entries may follow a process's final message. */
const LATE_ENTRIES = 5;

/**
 * Finds the last block of plain text in a process's log, and returns its first line in parentheses. Returns '' if the log ends
 * with only JSON entries.
 */
export function lastOutput(logFile: string): string {
  const isEntry = (line: string): boolean => line.startsWith('{');
  const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n');
  const last = lines.findLastIndex((line) => !isEntry(line));
  if (last < 0 || last < lines.length - 1 - LATE_ENTRIES) return '';
  const first = lines.slice(0, last).findLastIndex(isEntry) + 1;
  return lines[first] ? ` (${lines[first]})` : '';
}
