import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import type { Clock } from '@app/time';
import type { Listener } from '../http/listener.js';

/** Shorter than the time for which a store node forwards a call. */
const WAIT_MS = 10_000;

export function drainRoute(listener: Pick<Listener, 'retire'>, noticeMs: number, clock: Clock): AdminRoute {
  return adminRoute(ADMIN_API.drain, {
    description:
      'Drains the gateway as SIGTERM does, but the process keeps running. It serves requests again only after a restart. Waits ' +
      'up to 10 seconds, and returns `{"isDrained": true}` if the last connection has closed. Otherwise, repeat the call.',
    handle: () =>
      new Promise((resolve) => {
        const cancel = clock.after(WAIT_MS, () => resolve({ isDrained: false }));
        void listener.retire(noticeMs).then(() => {
          cancel();
          resolve({ isDrained: true });
        });
      }),
  });
}
