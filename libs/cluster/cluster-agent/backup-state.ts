/** The rules for backups and restores that store nodes, gateways and commands share. */
import type { ApplicationRights, RestoreState } from '@app/admin-api';

/** Why a process rejects a request for a list. */
export const RESTORE_PENDING = 'the cluster serves no lists until its restore from a backup is complete';

export const isRestorePending = (state: { get(key: 'restore'): RestoreState | undefined }): boolean =>
  (state.get('restore')?.state ?? 'done') !== 'done';

/** The interval has a minimum because each run makes every node close a log segment. */
export const SHORTEST_BACKUP_INTERVAL_MS = 5_000;

/**
 * `--keep forever`. In a schedule, null means that no retention was chosen. This is the longest duration that `--keep` accepts, so
 * store nodes of earlier releases can run the schedule too.
 */
export const FOREVER_MS = 999_999 * 86_400_000;

/** A scheduled run has no credential for the admin API, so its store node passes the rights of the applications in this file. */
export const APPLICATIONS_FILE_VARIABLE = 'TRIPTYCH_BACKUP_APPLICATIONS_FILE';

/** Returns the part of a credential that a backup records. */
export const rightsOf = ({ application, read, write, privacy }: ApplicationRights): ApplicationRights => ({
  application,
  read,
  write,
  privacy,
});

/** Begins the message of a run that has found damage. A store node recognizes it in the output of a scheduled run. */
export const DAMAGE_FOUND = 'the restore point was added, but the backup was damaged';
