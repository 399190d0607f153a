/**
 * Fills a host's bounded caches before the soak measures its memory. At the soak's rate, the recent deltas would fill for an hour and
 * the genres of films for longer. The heap may reach three times its live size, so those few megabytes would look like a leak.
 */
import { inParallel, send } from '../../test/support/load/timed-load.js';
import { listOf } from './checked-load.js';
import type { FailureLog } from './failure-log.js';

/** Few enough that no request waits in a queue. */
const IN_FLIGHT = 2;
/** The run has failed by then, and a host that hangs would otherwise cost a timeout for every film. */
const FAILURES_MAX = 20;

export interface WarmUp {
  readonly host: { readonly url: string; readonly zone: string };
  /** Each film goes to its own list, from this user on. The soak must not use those lists, or it would miss a leak per written list. */
  readonly firstUser: number;
  /** How many different films are added and removed again. It takes 20,000 to fill the cache of genres, so a short run does not fill it. */
  readonly films: number;
  readonly timeoutMs: number;
}

/** Never rejects. A failed request goes to `failures`, and counts like any other. */
export function warmUp({ host, firstUser, films, timeoutMs }: WarmUp, failures: Pick<FailureLog, 'add'>): Promise<void> {
  let failed = 0;
  return inParallel(
    IN_FLIGHT,
    (index) => index < films && failed < FAILURES_MAX,
    async (index, agent) => {
      // The ids are as long as the soak's, so that replacing them in a cache frees nothing.
      const path = `${listOf(firstUser + index)}/warm-${index}`;
      for (const method of ['PUT', 'DELETE'] as const) {
        const sent = { what: `${method} ${path} at ${host.zone}`, sentMs: Date.now(), fault: null };
        const { failure } = await send(agent, { method, url: host.url + path, timeoutMs });
        if (failure === null) continue;
        failed += 1;
        failures.add(failure, sent);
      }
    },
  );
}
