/**
 * Tells Prometheus what to scrape: metrics-targets.json in the data directory, for its `file_sd_configs`. Processes that ended stay in it, so
 * that somebody is told; store nodes that were removed do not. Source: Prometheus, "Configuration", file_sd_config.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';

export const METRICS_TARGETS = 'metrics-targets.json';

export interface MeasuredProcess {
  readonly name: string;
  readonly host: string;
  readonly metricsPort?: number;
}

/** Only if something has changed, because Prometheus reads the file again each time. */
export function writeMetricsTargets(directory: string, processes: readonly MeasuredProcess[]): void {
  const file = path.join(directory, METRICS_TARGETS);
  const groups = processes.flatMap(({ name, host, metricsPort }) =>
    metricsPort === undefined ? [] : [{ targets: [`${host}:${metricsPort}`], labels: { instance: name } }],
  );
  const text = `${JSON.stringify(groups, null, 2)}\n`;
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  // Prometheus may run as another user.
  replaceFile(file, text, 0o666);
}
