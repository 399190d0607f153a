/**
 * Writes the scrape targets for Prometheus's `file_sd_configs`. Processes that have exited remain listed so that alerts fire, but
 * removed store nodes do not. Source: Prometheus, "Configuration", file_sd_config.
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

/** Writes the file only if its content changes, because every write makes Prometheus reload it. */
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
