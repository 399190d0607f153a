/**
 * Tells an EventSource about temporary failures with an `unavailable` event (libs/http/src/event-stream.ts): requests that accept
 * `text/event-stream` get every 5xx so. Permanent errors such as 400 and 403 keep their status, and so does every error for other clients,
 * since a script or probe would take a 200 for success.
 *
 * In counters by status these refusals are 2xx; `admission` in the gateway's admin state counts them as refusals.
 */
import { catchError, type MonoTypeOperatorFunction, of } from 'rxjs';
import { type ErrorLog, problemOf, refusalOf } from '@app/http';
import type { Step } from './event-stream.js';

/** Ends a failed feed with the same event. */
export function endWithUnavailable(traceId: string, log: ErrorLog): MonoTypeOperatorFunction<Step> {
  return catchError((thrown: unknown) => {
    const { error, status } = refusalOf(thrown);
    if (status < 500) throw thrown;
    if (error.code === 'INTERNAL') log.error({ traceId, err: thrown }, 'an event stream failed unexpectedly');
    return of({ events: [{ event: 'unavailable', data: problemOf(error, status, traceId) }] });
  });
}
