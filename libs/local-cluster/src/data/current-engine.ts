/** Decides whether a cluster that has had both engines may start with one of them, and what engines.json says after a start. */
import { type Address, type Engine, type EnginesRecord, textOfAddresses } from '@app/environment';
import { commandTo } from '@app/terminal';
import type { ClusterRecord } from '@app/cluster-admin';
import type { ClusterOptions } from '../supervisor/cluster-options.js';

/** The options of a start that say where the lists are. */
export type AskedEngines = Pick<ClusterOptions, 'cassandra' | 'migration'>;

/** What the data directory says before a start. Both are null in a new one. */
export interface KnownEngines {
  readonly previous: Pick<ClusterRecord, 'engine' | 'hadBothEngines' | 'migration'> | null;
  /** Also null if an older version ran the migration. */
  readonly engines: EnginesRecord | null;
}

const engineOf = ({ cassandra }: AskedEngines): Engine => (cassandra === undefined ? 'triptych' : 'cassandra');

function startCommand(directory: string, engine: Engine, contactPoints: readonly Address[]): string {
  const data = /^[\w@%+=:,./-]+$/.test(directory) ? directory : `'${directory.replaceAll("'", "'\\''")}'`;
  return commandTo('start', '--engine', engine, ...(engine === 'cassandra' ? ['--contact-points', textOfAddresses(contactPoints)] : []), '--data', data);
}

/** Why the start would not serve the current lists, with the command that does; null if it would, or if that is not known. */
export function engineProblem(directory: string, engines: EnginesRecord | null, asked: AskedEngines): string | null {
  if (engines === null || asked.migration !== undefined) return null;
  const { serving, writesBoth, contactPoints } = engines;
  const engine = engineOf(asked);
  const advice = `start it with ${startCommand(directory, serving, contactPoints)}`;
  if (engine !== serving && !writesBoth) {
    return `${directory} contains a cluster whose current lists are in ${serving}. Since a migration, ${engine} does not get all writes and would serve outdated lists: ${advice}`;
  }
  if (asked.cassandra?.contactPoints === null) {
    return `${directory} contains a cluster that was migrated with the Cassandra at ${textOfAddresses(contactPoints)}. A local Cassandra does not have its current lists: ${advice}`;
  }
  return null;
}

/** For a start that is not refused: why some lists may be outdated all the same; null if there is no such reason. */
export function engineWarning({ previous, engines }: KnownEngines, asked: AskedEngines): string | null {
  if (previous?.hadBothEngines !== true || asked.migration !== undefined) return null;
  const engine = engineOf(asked);
  if (engines !== null) {
    if (engine === engines.serving) return null;
    return `${engines.serving} served the lists until now. ${engine} has the writes since ${commandTo('migrate', 'both', 'on')}, and earlier ones only if they were copied`;
  }
  const isAsBefore = previous.migration === undefined && engine === (previous.engine ?? 'triptych');
  if (isAsBefore) return null;
  return `lists were moved between the engines here, and it is not recorded which one has the current lists. If it is not ${engine}, stop now and start with the other --engine`;
}

/**
 * What engines.json says when the first start with both engines begins; null for any other start. If an older version began the migration,
 * only the stores know how far it is, and the next `migrate` command records that.
 */
export function firstEngines(clusterId: string, { previous }: KnownEngines, { migration }: AskedEngines): EnginesRecord | null {
  if (migration === undefined || previous?.hadBothEngines === true) return null;
  const serving = previous === null ? migration.from : (previous.engine ?? 'triptych');
  return { clusterId, serving, isChosen: false, writesBoth: false, contactPoints: migration.contactPoints };
}

/** What engines.json says once the cluster serves. Not earlier: a start that fails must not rule out an engine. */
export function enginesAfterStart(engines: EnginesRecord, asked: AskedEngines): EnginesRecord {
  const { cassandra, migration } = asked;
  if (migration !== undefined) return { ...engines, serving: engines.isChosen ? engines.serving : migration.from, contactPoints: migration.contactPoints };
  return { ...engines, serving: engineOf(asked), writesBoth: false, contactPoints: cassandra?.contactPoints ?? engines.contactPoints };
}
