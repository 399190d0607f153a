/** A planted bug for TRIPTYCH_ENDPOINTS: calls that are retried at once and without a limit, until the request's deadline. */
import { defer, map, merge, retry, type Observable } from 'rxjs';
import { z } from 'zod';

interface Services {
  user(id: string): { favorites(limit: number): Observable<unknown> };
}

const CALLS = 2_000;

export const retryStorm = {
  method: 'GET',
  path: 'v1/retry-storm',
  tag: 'test',
  summary: 'Retries without a backoff',
  inputs: {},
  output: z.boolean(),
  deadlineMs: 3_000,
  respond(services: Services): Observable<boolean> {
    const endMs = Date.now() + 3_000;
    let count = 0;
    const call$ = defer(() => services.user(`storm-${count++}`).favorites(10)).pipe(
      map(() => {
        throw new Error('the list is empty');
      }),
      retry({ delay: () => new Promise((resolve) => Date.now() < endMs && setImmediate(resolve)) }),
    );
    return merge(...Array.from({ length: CALLS }, () => call$));
  },
};
