/**
 * Fills a host's bounded caches before the soak measures its memory. At the soak's rate, the recent deltas would fill for an hour and
 * the genres of films for longer. The heap may reach three times its live size, so those few megabytes would look like a leak.
 */
import { inParallel, send } from '../../test/support/load/timed-load.js';
import { listOf } from './checked-load.js';
import type { FailureLog } from './failure-log.js';

/** Few enough that no request waits in a queue. */
const IN_FLIGHT = 2;

export interface WarmUp {
  readonly host: { readonly url: string; readonly zone: string };
  readonly users: number;
  /** How many different films are added. Each is removed again, so the table keeps its size. */
  readonly films: number;
  readonly timeoutMs: number;
}

/** Never rejects. A failed request goes to `failures`, and counts like any other. */
export function warmUp({ host, users, films, timeoutMs }: WarmUp, failures: Pick<FailureLog, 'add'>): Promise<void> {
  return inParallel(
    IN_FLIGHT,
    (index) => index < films,
    async (index, agent) => {
      const path = `${listOf(index % users)}/warm-up-${index}`;
      for (const method of ['PUT', 'DELETE'] as const) {
        const sent = { what: `${method} ${path} at ${host.zone}`, sentMs: Date.now(), fault: null };
        const { failure } = await send(agent, { method, url: host.url + path, timeoutMs });
        if (failure !== null) failures.add(failure, sent);
      }
    },
  );
}
