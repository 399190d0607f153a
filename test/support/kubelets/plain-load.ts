/** Clients that never repeat a request. Half of them keep their connections, and the others connect for each request. */
import { Agent, type Dispatcher, request } from 'undici';
import type { FailedRequest } from '../failed-requests.js';
import type { Dialer } from '../hosts/dialer.js';

const INTERVAL_MS = 200;
const TIMEOUT_MS = 5_000;

export interface LoadResult {
  readonly sentCount: number;
  readonly failures: readonly FailedRequest[];
  readonly slowestMs: number;
  /** The paths of the acknowledged adds. */
  readonly added: readonly string[];
}

let addCount = 0;

/**
 * Sends five requests a second to the favorites of the users in turn: adds of new films, and reads.
 * @param tokens each user's access token
 * @returns a function that ends the load
 */
export function startLoad(dialer: Dialer, url: string, tokens: ReadonlyMap<string, string>): () => Promise<LoadResult> {
  const connect: NonNullable<Agent.Options['connect']> = ({ hostname, port }, settle) =>
    void dialer.connect(hostname, Number(port || 80)).then(
      (socket) => settle(null, socket),
      (error: Error) => settle(error, null),
    );
  const agents = [new Agent({ connect }), new Agent({ connect, pipelining: 0 })];
  const users = [...tokens];
  const failures: FailedRequest[] = [];
  const added: string[] = [];
  const requests: Promise<number>[] = [];

  const send = async (dispatcher: Dispatcher, isAdd: boolean): Promise<number> => {
    const [user, token] = users[addCount % users.length]!;
    const route = `/v1/users/${user}/favorites${isAdd ? `/film-${addCount++}` : ''}`;
    const method = isAdd ? 'PUT' : 'GET';
    const fromMs = Date.now();
    try {
      const headers = { authorization: `Bearer ${token}` };
      const { statusCode, body } = await request(url + route, {
        method,
        headers,
        dispatcher,
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      const text = await body.text();
      if (statusCode >= 300) throw new Error(`${statusCode} ${text.slice(0, 300)}`);
      if (isAdd) added.push(route);
    } catch (error) {
      failures.push({ fromMs, toMs: Date.now(), what: `${method} ${url}${route}: ${(error as Error).message}` });
    }
    return Date.now() - fromMs;
  };
  const timer = setInterval(() => requests.push(send(agents[requests.length % 2]!, requests.length % 4 < 2)), INTERVAL_MS);

  return async () => {
    clearInterval(timer);
    const slowestMs = Math.max(0, ...(await Promise.all(requests)));
    await Promise.all(agents.map((agent) => agent.destroy()));
    return { sentCount: requests.length, failures, slowestMs, added };
  };
}
