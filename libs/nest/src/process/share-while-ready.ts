/** Keeps an unready worker from receiving connections that another worker of its host could serve. */
import type { WorkerChannel } from '@app/runtime';
import type { Readiness } from '../health/readiness.js';
import type { Listener } from '../http/listener.js';

/** For how many of the supervisor's pings a worker must be unready. Closing a socket resets the connections in its backlog. */
const UNREADY_PINGS = 2;

/** Reports the gateway's readiness to the supervisor, which decides whether it withdraws from the HTTP port. */
export function shareWhileReady(
  channel: WorkerChannel,
  readiness: Pick<Readiness, 'notReadyReason'>,
  listener: Pick<Listener, 'setWithdrawn'>,
): void {
  let isReported = readiness.notReadyReason() === null;
  let unreadyCount = 0;
  channel.on('withdraw', ({ isWithdrawn }) => listener.setWithdrawn(isWithdrawn));
  channel.on('ask', ({ question }) => {
    if (question !== 'ping') return;
    const isReady = readiness.notReadyReason() === null;
    unreadyCount = isReady ? 0 : unreadyCount + 1;
    if (isReady === isReported || (!isReady && unreadyCount < UNREADY_PINGS)) return;
    channel.send({ type: 'readiness', isReady: (isReported = isReady) });
  });
  channel.send({ type: 'readiness', isReady: isReported });
}
