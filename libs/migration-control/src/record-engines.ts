/** Tells a cluster of `npm start` which engine gets the writes, so that it refuses a later start with the other one alone. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { writeEnginesFile } from '@app/environment';
import type { MigrationSettings } from '@app/settings';
import { CommandError } from '@app/terminal';
import type { ClusterRecord } from '@app/cluster-admin';

/**
 * Does nothing unless the directory is that of this cluster, and the cluster was started with both engines.
 * @throws CommandError if the directory cannot be written
 */
export function recordEngines(
  directory: string,
  clusterId: string,
  { serving, writesBoth }: Pick<MigrationSettings, 'serving' | 'writesBoth'>,
): void {
  const file = path.join(directory, 'cluster.json');
  if (!existsSync(file)) return;
  try {
    const { clusterId: found, migration } = JSON.parse(readFileSync(file, 'utf8')) as ClusterRecord;
    if (found !== clusterId || migration === undefined) return;
    writeEnginesFile(directory, {
      clusterId,
      serving: serving ?? migration.from,
      isChosen: serving !== null,
      writesBoth,
      contactPoints: migration.contactPoints,
    });
  } catch (error) {
    throw new CommandError(`cannot record in ${directory} which engine gets the writes: ${(error as Error).message}`, {
      cause: error,
    });
  }
}
