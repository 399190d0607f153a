/** Loads a build's tracing module if the OpenTelemetry variables enable tracing. */
import { createRequire } from 'node:module';
import path from 'node:path';
import type { Logger } from 'pino';
import type { Tracing } from '@app/contracts';
import type { Environment } from '@app/environment';
import { type TracingSettings, tracingSettingsOf } from './tracing-variables.js';

/** A program of its own, which costs nothing where it is not loaded. */
const PROGRAM = 'apps/tracing/tracing.js';

export interface TracedNames {
  readonly role: string;
  readonly node: string;
  readonly zone: string;
  readonly release: string | null;
}

export interface TracingLogs {
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** For failures that repeat: a `SummarizedLog`. The program does not import it, because that would bundle an HTTP server too. */
  readonly problems: {
    record(
      kind: string,
      line: { readonly level: 'warn'; readonly message: string; readonly fields: object },
      count?: number,
    ): void;
    flush(): void;
  };
}

/** What that program exports as `startTracing`. */
export type StartTracing = (names: TracedNames, settings: TracingSettings, logs: TracingLogs) => Tracing;

/**
 * @param build the directory of build.json
 * @param logs receives warnings about invalid variables and failed exports
 * @returns null if tracing is off
 */
export function tracingOf(build: string, names: TracedNames, environment: Environment, logs: TracingLogs): Tracing | null {
  const settings = tracingSettingsOf(environment, (message) => logs.log.warn(message));
  if (settings === null) return null;
  const file = path.join(build, PROGRAM);
  const { startTracing } = createRequire(file)(file) as { readonly startTracing: StartTracing };
  return startTracing(names, settings, logs);
}
