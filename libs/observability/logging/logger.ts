/**
 * Logs one JSON object per line to standard output. A request has the same `traceId` in all processes: use `logger.child({
 * traceId })`.
 */
import { pino, stdTimeFunctions, type DestinationStream, type Logger } from 'pino';
import { logOutput } from './log-output.js';
import type { LogLevel } from '@app/environment';

export interface LoggerIdentity {
  readonly role: 'gateway' | 'store' | 'round-robin' | 'cluster';
  readonly node?: string;
  readonly zone?: string;
}

const SECRET_FIELDS = ['authorization', 'cookie', 'token', 'secret'];

export function createLogger(
  { role, node, zone }: LoggerIdentity,
  level: LogLevel,
  destination: DestinationStream = logOutput,
): Logger {
  const options = {
    level,
    base: { role, node, zone },
    timestamp: stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    redact: { paths: SECRET_FIELDS.flatMap((field) => [field, `*.${field}`, `*.headers.${field}`]), censor: '[redacted]' },
  };
  return pino(options, destination);
}
