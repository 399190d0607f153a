/** What devices did before a cluster was restored from a backup, as far as the restored one must account for it. */
import type { HistoryRecorder, Operation, ReadOperation, WriteOperation } from '@app/history';
import type { Span } from './backups.js';

/** Writes that were under way at the moment may be in the backup or not. Reads that ended later may have shown some of those. */
export function historyUntil(operations: readonly Operation[], { fromMs, toMs }: Span): Operation[] {
  return operations.flatMap((operation): Operation[] => {
    const isBefore = (operation.endMs ?? Infinity) < fromMs;
    if (operation.startMs > toMs || (isRead(operation) && !isBefore)) return [];
    return isBefore || operation.outcome !== 'acknowledged'
      ? [operation]
      : [{ ...operation, outcome: 'unknown', keptToken: false }];
  });
}

/** An unfinished write in the restored history. If it began after the restore point, it is recorded as beginning at the restore. */
export function resumed(write: WriteOperation, history: HistoryRecorder): WriteOperation {
  const { kind, session, user, film, level, value } = write;
  return history.operations.includes(write)
    ? write
    : history.beginWrite({ kind, session, user, film, level, ...(value !== undefined && { value }) });
}

const isRead = (operation: Operation): operation is ReadOperation => operation.kind === 'read';
