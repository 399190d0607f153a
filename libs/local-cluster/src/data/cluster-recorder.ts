import { CLUSTER_FORMAT, type ClusterRecord, writeClusterFile } from '@app/cluster-admin';
import type { ClusterParts } from '../cluster-operations.js';
import type { ClusterOptions } from '../cluster-options.js';
import { type MeasuredProcess, writeMetricsTargets } from '../monitoring/metrics-targets.js';
import type { DataDirectory } from './data-directory.js';

/** Returns the current content of cluster.json. */
export function recordOf(
  parts: Pick<ClusterParts, 'layout' | 'builds' | 'tls' | 'supervisor'> & { readonly directory: DataDirectory },
  { cassandra, migration, group }: ClusterOptions,
  self: ClusterRecord['supervisor'],
): ClusterRecord {
  const { directory, builds, tls } = parts;
  const { plan, changes } = parts.layout;
  return {
    format: CLUSTER_FORMAT,
    clusterId: directory.clusterId,
    ...(directory.storeId !== undefined && { storeId: directory.storeId }),
    ...(group && { regions: group.regions.map(({ name, dataDirectory }) => ({ name, dataDirectory })) }),
    zones: plan.layout.zones,
    nodesPerZone: plan.layout.nodesPerZone,
    replicationFactor: plan.replicationFactor,
    survive: plan.survive,
    ...(changes.added.length + changes.removed.length > 0 && { changes }),
    supervisor: self,
    ...(builds && { builds: builds.record }),
    ...(tls.mode !== 'off' && { tls: tls.mode }),
    ...(cassandra && { engine: 'cassandra' }),
    ...(cassandra?.contactPoints && { contactPoints: cassandra.contactPoints }),
    ...((migration || directory.previous?.hadBothEngines) && { hadBothEngines: true }),
    ...(migration && { migration }),
    processes: parts.supervisor.processes,
  };
}

/** Only `write` throws. The other two functions report errors as warnings. */
export type ClusterRecorder = Readonly<Record<'write' | 'tryWrite' | 'schedule', () => void>>;

/** Keeps cluster.json and metrics-targets.json up to date. */
export function clusterRecorder(
  directory: string,
  status: () => ClusterRecord,
  supervisor: MeasuredProcess,
  warn: (line: string) => void,
): ClusterRecorder {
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
