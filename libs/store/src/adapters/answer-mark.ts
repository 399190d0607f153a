/** Handles the backup requests that a node accepts both over the wire and on the admin port. */
import type { Clock } from '@app/time';
import { Observable } from 'rxjs';
import type { MarkAnswer } from '../core/backup/backup-messages.js';
import type { Mark } from '../core/backup/mark.js';
import { markNode, type MarkedNode } from '../node/backup/backup-state.js';
import { recordLastBackup } from '../node/backup/last-backup.js';

export type { MarkedNode };

/**
 * Writes a backup mark (core/backup/mark.ts) to the log, and emits once the mark is durable in a closed segment. Unsubscribing
 * only drops the response.
 */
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
 * Durably records that a backup is complete. Unsubscribing only drops the response.
 * @param sentAtMs time of the backup's mark, in ms since 1970. Capped at the current time, so that a wrong clock cannot silence
 *   the backup alert.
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
