/**
 * Reports temporary failures to an EventSource as an `unavailable` event (libs/platform/http/event-stream.ts). This applies to every
 * 5xx error if the request accepts `text/event-stream`. Permanent errors such as 400 and 403 keep their status. Other clients
 * always get the real status, because a script or a probe would treat 200 as success.
 *
 * The status counters record these rejections as 2xx, but `admission` in the admin state counts them as rejections.
 */
import { catchError, type MonoTypeOperatorFunction, of } from 'rxjs';
import { type ErrorLog, problemOf, refusalOf } from '@app/http';
import type { Step } from './event-stream.js';

/** A list that is rejected for its size has been read first, so clients must not ask again soon. */
const TOO_LONG_RETRY_MS = 30_000;

/** Ends a failed feed with an `unavailable` event. */
export function endWithUnavailable(traceId: string, log: ErrorLog): MonoTypeOperatorFunction<Step> {
  return catchError((thrown: unknown) => {
    const { error, status } = refusalOf(thrown);
    if (status < 500) throw thrown;
    if (error.code === 'INTERNAL') log.error({ traceId, err: thrown }, 'an event stream failed unexpectedly');
    const events = [{ event: 'unavailable', data: problemOf(error, status, traceId) }];
    return of(error.code === 'WATCH_LIMIT' && 'bytes' in error.details ? { events, retryMs: TOO_LONG_RETRY_MS } : { events });
  });
}
