/** Implements the client's ports for browsers and TVs (Chromium 68 or later) and for Node. */
import { mistake } from './client-error.js';
import { fetchHttp } from './fetch-http.js';
import type { ClientOptions } from './interfaces.js';
import { type ClientStorage, platform } from './platform.js';
import type { ClientPorts } from './ports.js';
import { tokenHolder } from './token-holder.js';

/** A timer with a longer delay overflows and fires immediately. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;
/**
 * A browser opens six connections to a server, and queues further requests without telling the script. Time in that queue would
 * count against the gateway, so the client queues calls itself. One connection is left for the event stream, and one for writes
 * to the list.
 */
export const BROWSER_CALLS_MAX = 4;

export function platformPorts(urls: readonly string[], options: ClientOptions & { readonly account?: string }): ClientPorts {
  const { fetch, token, storage, user, account = user } = options;
  const holder = token && (user === 'me' || account !== user) ? tokenHolder(token, options.account) : undefined;
  const { document } = platform;
  if (!fetch && !platform.fetch) throw mistake('this platform has no `fetch`: pass one');
  const clock: ClientPorts['clock'] = {
    monotonicMs: () => platform.performance.now(),
    after(delayMs, task) {
      const timer = platform.setTimeout(task, Math.min(Math.ceil(delayMs), LONGEST_DELAY_MS));
      return () => platform.clearTimeout(timer);
    },
  };
  return {
    // Browsers throw unless `fetch` is called as a method of the global object.
    http: fetchHttp(urls, fetch || ((url, init) => platform.fetch!(url, init)), clock, holder ? holder.token : token),
    holder,
    callsMax: platform.location ? BROWSER_CALLS_MAX : Infinity,
    clock,
    random: () => Math.random(),
    storage: storage === undefined ? browserStorage() : storage,
    isHidden: () => !!document && document.hidden,
    onWake(listener) {
      if (platform.addEventListener) platform.addEventListener('online', listener);
      if (document) document.addEventListener('visibilitychange', listener);
      return () => {
        if (platform.removeEventListener) platform.removeEventListener('online', listener);
        if (document) document.removeEventListener('visibilitychange', listener);
      };
    },
  };
}

function browserStorage(): ClientStorage | null {
  try {
    // Check for a browser first, because Node prints a warning when its `localStorage` is accessed.
    return (platform.location && platform.localStorage) || null;
  } catch {
    return null;
  }
}
