import { type ClusterRecord, writeClusterFile } from '@app/cluster-admin';
import { type MeasuredProcess, writeMetricsTargets } from '../monitoring/metrics-targets.js';

/** Keeps cluster.json and metrics-targets.json up to date. Only `write` throws; the other two functions report errors to `warn`. */
export function clusterRecorder(directory: string, status: () => ClusterRecord, supervisor: MeasuredProcess, warn: (line: string) => void): Record<'write' | 'tryWrite' | 'schedule', () => void> {
  let isScheduled = false;
  const write = (): void => {
    const record = status();
    writeClusterFile(directory, record);
    writeMetricsTargets(directory, [...record.processes.filter(({ role }) => role !== 'cassandra'), supervisor]);
  };
  const tryWrite = (): void => {
    isScheduled = false;
    try {
      write();
    } catch (error) {
      warn(`could not write cluster.json: ${(error as Error).message}`);
    }
  };
  // A microtask combines simultaneous changes into one write, and runs before any code that awaits those changes.
  const schedule = (): void => {
    if (!isScheduled) queueMicrotask(tryWrite);
    isScheduled = true;
  };
  return { write, tryWrite, schedule };
}
