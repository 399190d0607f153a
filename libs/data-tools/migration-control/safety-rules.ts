/** The conditions under which a migration step could lose writes. Each rule returns the error for the step, or null if it is safe. */
import type { GatewayReport, MigrationPlan, Side } from '@app/migration';
import type { LiveSettings } from '@app/settings';
import { CommandError, commandTo } from '@app/terminal';

/** A cutover requires dual writes. Without them, the other store misses the writes made after the last copy round. */
export function requireDualWrites({ writesBoth }: MigrationPlan): CommandError | null {
  if (writesBoth) return null;
  const steps = `${commandTo('migrate', 'copy', '--once')}, then ${commandTo('migrate', 'both', 'on')}`;
  return new CommandError(`a cutover without dual writes could lose writes: first run ${steps}`);
}

/**
 * Dual writes must have been on, in the same direction, since the last copy round began.
 * @param version the version of the settings when that round began
 */
export function requireSameRouting(changes: LiveSettings['changes'], version: number): CommandError | null {
  const change = changes.find(
    ({ version: changed, set }) => changed > version && ('migration.writes-both' in set || 'migration.serving' in set),
  );
  if (change === undefined) return null;
  return new CommandError(
    `${change.by} changed which store receives writes while this command was running: check the status, then repeat this step`,
  );
}

/**
 * A copy may write only while its source is certain to be the serving store. Otherwise it could overwrite users' changes.
 * @param hasLeaseLapsed whether the copy was silent for so long that a cutover may have gone ahead without waiting for it
 */
export function requireServingSource(source: Side, { serving }: MigrationPlan, hasLeaseLapsed: boolean): CommandError | null {
  if (serving !== source) return new CommandError('copying has stopped because devices are now served by the other store');
  if (!hasLeaseLapsed) return null;
  return new CommandError('this command was paused or offline for so long that it may have missed a cutover: start it again');
}

/** A gateway of a later release may store data that this command would neither copy nor compare. */
export function requireCurrentRelease(own: string | null | undefined, reports: readonly GatewayReport[]): CommandError | null {
  const versionOf = (release: string): string => /^[\d.]*/.exec(release)![0];
  const later = reports.find(
    ({ release }) => own && release && versionOf(release).localeCompare(versionOf(own), 'en', { numeric: true }) > 0,
  );
  if (later === undefined) return null;
  return new CommandError(
    `${later.gateway} runs release ${later.release}, so this command of release ${own} could skip lists: use the command of that release`,
  );
}
