/** A node's responses to a backup, which are the same over the wire and on the admin port. */
import type { Clock } from '@app/time';
import { Observable } from 'rxjs';
import type { MarkAnswer } from '../core/backup/backup-messages.js';
import type { Mark } from '../core/backup/mark.js';
import { markNode, type MarkedNode } from '../node/backup/backup-standing.js';
import { recordLastBackup } from '../node/backup/last-backup.js';

export type { MarkedNode };

/** Writes a mark into the log of a node. It answers once the mark is on disk, in a segment that never changes again. Unsubscribing drops the answer. */
export function answerMark(marked: MarkedNode, mark: Mark): Observable<MarkAnswer> {
  return new Observable((subscriber) => {
    markNode(marked, mark, (answer) => {
      if (answer instanceof Error) return subscriber.error(answer);
      subscriber.next(answer);
      subscriber.complete();
    });
  });
}

/**
 * Durably records that a backup is complete. Unsubscribing drops the response.
 * @param sentAtMs the time of the backup's mark, ms since 1970. A future time counts as now, so that a wrong clock cannot silence
 * the alert.
 */
export function answerCompleted({ engine }: MarkedNode, sentAtMs: number, clock: Pick<Clock, 'wallMs'>): Observable<null> {
  return new Observable((subscriber) => {
    recordLastBackup(engine, Math.min(sentAtMs, Math.floor(clock.wallMs())), (error) => {
      if (error !== undefined) return subscriber.error(error);
      subscriber.next(null);
      subscriber.complete();
    });
  });
}
