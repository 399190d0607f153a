/** Clients that never repeat a request. Half of them keep their connections, and the others connect for each request. */
import { request } from 'undici';
import type { Dialer } from '../hosts/dialer.js';
import { sendSteadily, type Tally } from '../load/plain-client.js';

const PER_SECOND = 5;
const TIMEOUT_MS = 5_000;

export interface LoadResult extends Tally {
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
  const agents = [dialer.newAgent(), dialer.newAgent({ pipelining: 0 })];
  const users = [...tokens];
  const added: string[] = [];

  const stop = sendSteadily(PER_SECOND, async (index) => {
    const [dispatcher, isAdd] = [agents[index % 2]!, index % 4 < 2];
    const [user, token] = users[addCount % users.length]!;
    const route = `/v1/users/${user}/favorites${isAdd ? `/film-${addCount++}` : ''}`;
    const method = isAdd ? 'PUT' : 'GET';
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
      throw new Error(`${method} ${url}${route}: ${(error as Error).message}`, { cause: error });
    }
  });

  return async () => {
    const tally = await stop();
    await Promise.all(agents.map((agent) => agent.destroy()));
    return { ...tally, added };
  };
}
