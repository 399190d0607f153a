import type { Tracing } from '@app/contracts';
import type { Environment } from '@app/environment';
import type { TracedNames, TracingLogs } from './tracing-ports.js';
import { tracingSettingsOf } from './tracing-variables.js';

/**
 * Starts tracing if the OpenTelemetry variables enable it. The SDK is a separate bundle that is loaded only in that case.
 * @param logs receives warnings about invalid variables and failed exports
 * @returns null if tracing is off
 */
export async function tracingOf(names: TracedNames, environment: Environment, logs: TracingLogs): Promise<Tracing | null> {
  const settings = tracingSettingsOf(environment, (message) => logs.log.warn(message));
  if (settings === null) return null;
  const { startTracing } = await import('./opentelemetry/start-tracing.js');
  return startTracing(names, settings, logs);
}
