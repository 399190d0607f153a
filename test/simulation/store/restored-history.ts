/** Derives the history that a restored cluster must be consistent with from the history of the original cluster. */
import type { HistoryRecorder, Operation, ReadOperation, WriteOperation } from '@app/history';
import type { Span } from './backups.js';

/**
 * Writes in flight at the restore point may or may not be in the backup, so their outcome becomes unknown. Reads that ended later
 * are dropped, because they may have seen those writes.
 */
export function historyUntil(operations: readonly Operation[], { fromMs, toMs }: Span): Operation[] {
  return operations.flatMap((operation): Operation[] => {
    const isBefore = (operation.endMs ?? Infinity) < fromMs;
    if (operation.startMs > toMs || (isRead(operation) && !isBefore)) return [];
    return isBefore || operation.outcome !== 'acknowledged'
      ? [operation]
      : [{ ...operation, outcome: 'unknown', keptToken: false }];
  });
}

/**
 * Returns an unfinished write's entry in the restored history. A write that began after the restore point is recorded as
 * beginning at the restore.
 */
export function resumed(write: WriteOperation, history: HistoryRecorder): WriteOperation {
  const { kind, session, user, film, level, value } = write;
  if (history.operations.includes(write)) return write;
  const entry = history.beginWrite({ kind, session, user, film, level, ...(value !== undefined && { value }) });
  // Its first attempt is over, so the rejection of a retry does not end it.
  history.ended(entry, 'unknown');
  return entry;
}

const isRead = (operation: Operation): operation is ReadOperation => operation.kind === 'read';
