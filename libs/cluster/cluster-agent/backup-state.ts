/** The rules for backups and restores that store nodes, gateways and commands share. */
import type { RestoreState } from '@app/admin-api';

/** Why a process rejects a request for a list. */
export const RESTORE_PENDING = 'the cluster serves no lists until its restore from a backup is complete';

export const isRestorePending = (state: { get(key: 'restore'): RestoreState | undefined }): boolean =>
  (state.get('restore')?.state ?? 'done') !== 'done';

/** The interval has a minimum because each run makes every node close a log segment. */
export const SHORTEST_BACKUP_INTERVAL_MS = 5_000;
