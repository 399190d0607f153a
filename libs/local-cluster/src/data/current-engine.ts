/**
 * After a migration, one of the two engines may have outdated lists. This file prevents a cluster from starting with that engine,
 * and keeps engines.json up to date.
 */
import {
  type Address,
  type Engine,
  type EnginesRecord,
  readEnginesFile,
  textOfAddresses,
  writeEnginesFile,
} from '@app/environment';
import { commandTo, shellQuoted } from '@app/terminal';
import type { ClusterRecord } from '@app/cluster-admin';
import type { ClusterOptions } from '../cluster-options.js';

export type RequestedEngines = Pick<ClusterOptions, 'cassandra' | 'migration'>;

/** What the data directory records before a start. Both fields are null for a new directory. */
export interface KnownEngines {
  readonly previous: Pick<ClusterRecord, 'engine' | 'hadBothEngines' | 'migration'> | null;
  /** Also null if an older release ran the migration. */
  readonly engines: EnginesRecord | null;
}

const engineOf = ({ cassandra }: RequestedEngines): Engine => (cassandra === undefined ? 'triptych' : 'cassandra');

function startCommand(directory: string, engine: Engine, contactPoints: readonly Address[]): string {
  return commandTo(
    'start',
    '--engine',
    engine,
    ...(engine === 'cassandra' ? ['--contact-points', textOfAddresses(contactPoints)] : []),
    '--data',
    shellQuoted(directory),
  );
}

/**
 * If this start would serve outdated lists, returns the reason and the command to use instead. Returns null if no problem is
 * known.
 */
export function engineProblem(directory: string, engines: EnginesRecord | null, requested: RequestedEngines): string | null {
  if (engines === null || requested.migration !== undefined) return null;
  const { serving, writesBoth, contactPoints } = engines;
  const engine = engineOf(requested);
  const advice = `start it with ${startCommand(directory, serving, contactPoints)}`;
  if (engine !== serving && !writesBoth) {
    return `${directory} contains a cluster whose current lists are in ${serving}. Because of a migration, ${engine} no longer receives all writes and would serve outdated lists: ${advice}`;
  }
  if (requested.cassandra?.contactPoints === null) {
    return `${directory} contains a cluster that was migrated to or from the Cassandra cluster at ${textOfAddresses(contactPoints)}. A local Cassandra does not have its current lists: ${advice}`;
  }
  return null;
}

/** Returns a warning if the start is allowed but some lists may be outdated. Otherwise returns null. */
export function engineWarning({ previous, engines }: KnownEngines, requested: RequestedEngines): string | null {
  if (previous?.hadBothEngines !== true || requested.migration !== undefined) return null;
  const engine = engineOf(requested);
  if (engines !== null) {
    if (engine === engines.serving) return null;
    return `${engines.serving} served the lists until now. ${engine} has the writes since ${commandTo('migrate', 'both', 'on')}, and earlier ones only if they were copied`;
  }
  const isAsBefore = previous.migration === undefined && engine === (previous.engine ?? 'triptych');
  if (isAsBefore) return null;
  return `this cluster has been migrated, but it is not recorded which engine has the current lists. If it is not ${engine}, stop now and start with the other --engine`;
}

type OpenDirectory = KnownEngines & { readonly path: string; readonly clusterId: string };

/**
 * Creates engines.json the first time that a cluster starts with both engines. If an older release began the migration, the file
 * is not created here, because only the stores know the migration's state. The next `triptych migrate` command then creates it.
 */
export function recordFirstEngines({ path, clusterId, previous }: OpenDirectory, { migration }: RequestedEngines): void {
  if (migration === undefined || previous?.hadBothEngines === true) return;
  const serving = previous === null ? migration.from : (previous.engine ?? 'triptych');
  writeEnginesFile(path, { clusterId, serving, isChosen: false, writesBoth: false, contactPoints: migration.contactPoints });
}

/**
 * Updates engines.json. Call this only once the cluster is serving, because a failed start must not mark the other engine as
 * outdated.
 */
export function recordServingEngine({ path, clusterId }: OpenDirectory, requested: RequestedEngines): void {
  // Read the file again: `triptych migrate` may have changed it during the start.
  const engines = readEnginesFile(path, clusterId);
  if (engines === null) return;
  const { cassandra, migration } = requested;
  const change = migration
    ? { serving: engines.isChosen ? engines.serving : migration.from, contactPoints: migration.contactPoints }
    : { serving: engineOf(requested), writesBoth: false, contactPoints: cassandra?.contactPoints ?? engines.contactPoints };
  writeEnginesFile(path, { ...engines, ...change });
}
