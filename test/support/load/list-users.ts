/** Signed-in users who add to one list, and never repeat a request. Half of their requests use a new connection. */
import { systemClock } from '@app/time';
import { type Dispatcher, request } from 'undici';
import { expect, vi } from 'vitest';
import { IdentityProvider } from '../../../apps/gateway/src/testing/identity-provider.js';
import { errorWithStatus } from '../failed-requests.js';
import type { Dialer } from '../hosts/dialer.js';
import { sendSteadily, type Tally } from './plain-client.js';

const USERS = Array.from({ length: 40 }, (_, index) => `user-${index}`);
const PER_SECOND = 5;
const TIMEOUT_MS = 5_000;

const provider = await IdentityProvider.withKey(systemClock);
const accessTokens = new Map<string, string>();
for (const user of USERS) accessTokens.set(user, await provider.tokenFor(user, { expiresInS: 4 * 3_600 }));

/** The public keys of the users' identity provider. */
export const KEY_SET = provider.keySet;

export class ListUsers {
  /** The acknowledged adds, as `USER/ITEM`. */
  added: string[] = [];
  /** Each user's latest session token, if the users keep sessions. */
  readonly sessions = new Map<string, string>();
  #addCount = 0;

  constructor(
    private readonly dialer: Dialer,
    private readonly options: { readonly list: string; readonly keepsSessions: boolean },
  ) {}

  /**
   * Sends five requests a second for the users in turn: adds of new items, and reads.
   * @returns a function that ends the load
   */
  startLoad(url: string): () => Promise<Tally> {
    const agents = [this.dialer.newAgent(), this.dialer.newAgent({ pipelining: 0 })];
    const stop = sendSteadily(PER_SECOND, async (index) => {
      const user = USERS[this.#addCount % USERS.length]!;
      const [method, item] = index % 4 < 2 ? ['PUT', `/film-${this.#addCount++}`] : ['GET', ''];
      try {
        const headers = { 'session-token': this.sessions.get(user) };
        const { status, text, session } = await this.#send(url, user, method, item, headers, agents[index % 2]);
        if (status >= 300) throw errorWithStatus(status, `${status} ${text.slice(0, 300)}`);
        if (method === 'PUT') this.added.push(user + item);
        if (this.options.keepsSessions && typeof session === 'string') this.sessions.set(user, session);
      } catch (error) {
        throw new Error(`${method} ${user}${item} at ${url}: ${(error as Error).message}`, { cause: error });
      }
    });
    return async () => {
      const tally = await stop();
      await Promise.all(agents.map((agent) => agent.destroy()));
      return tally;
    };
  }

  read(url: string, user: string, headers: object = {}): Promise<{ status: number; text: string }> {
    return this.#send(url, user, 'GET', '?limit=500', headers);
  }

  /** Checks that a quorum has every acknowledged add. */
  async expectStored(url: string): Promise<void> {
    const stored = new Set<string>();
    for (const user of USERS) {
      const readItems = async (): Promise<{ filmId?: string; itemId?: string }[]> => {
        const { status, text } = await this.read(url, user, { consistency: 'quorum' });
        expect(status, text).toBe(200);
        return JSON.parse(text).items;
      };
      for (const { filmId, itemId } of await vi.waitFor(readItems, { timeout: 120_000, interval: 1_000 }))
        stored.add(`${user}/${filmId ?? itemId}`);
    }
    expect(this.added.length).toBeGreaterThan(0);
    expect(this.added.filter((add) => !stored.has(add))).toEqual([]);
  }

  async #send(
    url: string,
    user: string,
    method: string,
    rest: string,
    more: object,
    dispatcher: Dispatcher = this.dialer.dispatcher,
  ) {
    const { statusCode, headers, body } = await request(`${url}/v1/users/${user}/${this.options.list}${rest}`, {
      method,
      headers: { authorization: `Bearer ${accessTokens.get(user)}`, ...more },
      dispatcher,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    return { status: statusCode, text: await body.text(), session: headers['session-token'] };
  }
}
