import { readClusterFile } from '@app/cluster-admin';
import { writeEnginesFile } from '@app/environment';
import type { MigrationSettings } from '@app/settings';
import { CommandError } from '@app/terminal';

/**
 * Records which engines receive writes. A local cluster uses this record to refuse to start with only an engine whose data is
 * outdated. Does nothing unless the directory belongs to this cluster and the cluster was started with both engines.
 * @throws CommandError if the directory cannot be read or written
 */
export function recordEngines(
  directory: string,
  clusterId: string,
  { serving, writesBoth }: Pick<MigrationSettings, 'serving' | 'writesBoth'>,
): void {
  try {
    const cluster = readClusterFile(directory);
    if (cluster?.clusterId !== clusterId || cluster.migration === undefined) return;
    const { from, contactPoints } = cluster.migration;
    writeEnginesFile(directory, { clusterId, serving: serving ?? from, isChosen: serving !== null, writesBoth, contactPoints });
  } catch (error) {
    const message = `cannot record in ${directory} which engine receives writes: ${(error as Error).message}`;
    throw new CommandError(message, { cause: error });
  }
}
