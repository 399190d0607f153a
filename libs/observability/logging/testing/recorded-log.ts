import { pino, type Logger } from 'pino';

export interface RecordedLog {
  readonly log: Logger;
  /** The parsed lines at level info and above. */
  readonly lines: Record<string, unknown>[];
}

/** Returns a logger that keeps its lines in memory. */
export function recordedLog(): RecordedLog {
  const lines: Record<string, unknown>[] = [];
  const options = { base: null, timestamp: false, formatters: { level: (level: string) => ({ level }) } };
  return { lines, log: pino(options, { write: (line) => void lines.push(JSON.parse(line) as Record<string, unknown>) }) };
}
