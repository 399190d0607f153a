/**
 * Earlier releases use these admin calls to back up a local cluster. The calls mirror
 * libs/store/src/core/backup/backup-messages.ts. Both POSTs respond once their record is on disk. A mark is a log record that
 * identifies a backup, and the log segment that contains it never changes again.
 */
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import { backupStateOf, type Mark } from '@app/store';
import { answerCompleted, answerMark, type MarkedNode } from '@app/store/adapters';
import { systemClock } from '@app/time';
import { firstValueFrom, map } from 'rxjs';
import { z } from 'zod';

const Request = z.strictObject({
  id: z.string().regex(/^[\w-]{1,64}$/, { error: '1 to 64 letters, digits, _ or -' }),
  sentAtMs: z.int().min(0),
});

export function markRoutes(running: MarkedNode): AdminRoute[] {
  return [
    adminRoute(ADMIN_API.backupState, {
      description:
        "Used by `triptych backup` on a local cluster. Returns whether the node's data is complete, and its view of the " +
        'membership: `{"isComplete": true, "epoch": 2, "phase": "stable", "members": [...]}`.',
      handle: () => backupStateOf(running.node),
    }),
    adminRoute(ADMIN_API.placeMark, {
      isAudited: false,
      description:
        'Used by `triptych backup` on a local cluster. Writes a backup mark to the log. The body is `{"id": "5f1c", ' +
        '"sentAtMs": 1789000000000}`. Returns the backup state, plus the `segment` and `directory` that contain the mark.',
      body: Request,
      handle: (mark: Mark) => firstValueFrom(answerMark(running, mark)),
    }),
    adminRoute(ADMIN_API.completeMark, {
      isAudited: false,
      description:
        'Used by `triptych backup` on a local cluster. Records that everything up to a mark has been backed up. The body ' +
        'is the same mark. Returns `{}`.',
      body: Request,
      handle: ({ sentAtMs }: Mark) => firstValueFrom(answerCompleted(running, sentAtMs, systemClock).pipe(map(() => ({})))),
    }),
  ];
}
