import { pino, type Logger } from 'pino';

export interface RecordedLog {
  readonly log: Logger;
  /** Parsed, from level info up. */
  readonly lines: Record<string, unknown>[];
}

/** A logger for specs that keeps its lines. */
export function recordedLog(): RecordedLog {
  const lines: Record<string, unknown>[] = [];
  const options = { base: null, timestamp: false, formatters: { level: (level: string) => ({ level }) } };
  return { lines, log: pino(options, { write: (line) => void lines.push(JSON.parse(line) as Record<string, unknown>) }) };
}
