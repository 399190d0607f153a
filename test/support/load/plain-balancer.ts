/**
 * A load balancer that has the health check of deploy/haproxy.cfg, and nothing else. HAProxy would hide failures, because it repeats
 * reads and failed connection attempts.
 */
import type { Send } from './plain-client.js';

const CHECK = { everyMs: 1_000, timeoutMs: 3_000, fall: 3 };

export class PlainBalancer {
  readonly #servers: { readonly url: string; failedChecks: number; responses: number }[];
  readonly #timer = setInterval(() => this.#check(), CHECK.everyMs);
  #turn = 0;

  /** @param urls servers that are ready */
  constructor(urls: readonly string[]) {
    this.#servers = urls.map((url) => ({ url, failedChecks: 0, responses: 0 }));
  }

  /** Sends a request once, to the next server in the rotation. */
  readonly send: Send = async (path, request) => {
    const serving = this.#servers.filter(({ failedChecks }) => failedChecks < CHECK.fall);
    const server = serving[this.#turn++ % serving.length];
    if (server === undefined) return new Response('no server is ready', { status: 503 });
    const response = await fetch(server.url + path, request);
    server.responses++;
    return response;
  };

  responsesOf(index: number): number {
    return this.#servers[index]!.responses;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    for (const server of this.#servers)
      void isReady(server.url).then((hasPassed) => (server.failedChecks = hasPassed ? 0 : server.failedChecks + 1));
  }
}

async function isReady(url: string): Promise<boolean> {
  try {
    const response = await fetch(`${url}/health/ready`, { signal: AbortSignal.timeout(CHECK.timeoutMs) });
    await response.text();
    return response.ok;
  } catch {
    return false;
  }
}
