/**
 * Names and removes the users of a drill. Their ids have a random prefix, so they cannot belong to real users. Their lists are
 * cleared rather than erased, because a cluster keeps the record of an erasure forever and can store only a limited number.
 */
import { randomBytes } from 'node:crypto';
import { codeIn, type HttpAnswer, type HttpRequest } from '@app/client/core';
import { concurrently, waitUntil } from '@app/runtime';
import { CommandError, counted } from '@app/terminal';
import { PAGE } from '../load/action.js';
import { type CheckedList, itemsIn, listPath, nameOf, payloadIn } from '../load/checked-list.js';
import { type Access, type Gateways, NodeHttp } from '../load/node-http.js';
import { pace } from '../load/pace.js';
import { allUsers, plainUsers, probingUser } from '../load/population.js';

export const newUserPrefix = (): string => `drill-${randomBytes(8).toString('hex')}-`;
export const isUserPrefix = (text: string): boolean => /^drill-[0-9a-f]{16}-$/.test(text);

/** Everything that is needed to remove the users, as plain data for the guard process. */
export interface TestUsers {
  readonly userPrefix: string;
  readonly users: number;
  readonly gateways: Gateways;
  readonly access: Access;
  /** Limit on the requests per second. */
  readonly setUpPerS?: number | undefined;
  readonly list?: CheckedList;
  /** Whether the load may have written to lists other than the checked one. */
  readonly hasOtherLists: boolean;
  /** The other lists to clear, if the gateways export no user. Otherwise the export shows which lists have items. */
  readonly otherLists?: readonly string[] | undefined;
}

const AT_ONCE = 8;
/** The pause between two passes, and how long to wait for a zone that is still recovering. */
const TIMES = { pauseMs: 1_000, retryForMs: 60_000 };

/**
 * Clears the lists until every replica reports them empty. A list is checked in a second pass even if it was empty in the first,
 * because a write may have been in flight.
 * @throws CommandError if some lists may still have items
 */
export async function clearTestUsers(testUsers: TestUsers, { pauseMs, retryForMs }: typeof TIMES = TIMES): Promise<void> {
  const cleaner = new ListCleaner(testUsers);
  const left = new Set([...allUsers(testUsers), ...plainUsers(testUsers), ...(testUsers.list ? [probingUser(testUsers)] : [])]);
  let problem = '';
  let progressMs = performance.now();
  const isGivenUp = (): boolean => cleaner.isDenied || performance.now() - progressMs > retryForMs;
  const cleared = new Set<string>();
  const clear = async (user: string): Promise<void> => {
    if (isGivenUp()) return;
    try {
      const { removed, isComplete } = await cleaner.clear(user);
      const isFirst = !cleared.has(user);
      cleared.add(user);
      const isDone = !isFirst && isComplete && removed === 0;
      if (isDone) left.delete(user);
      else if (!cleaner.isDenied) problem = isComplete ? 'the lists are still being written' : 'a replica is unreachable';
      if (isFirst || isDone) progressMs = performance.now();
    } catch (error) {
      problem = (error as Error).message;
    }
  };
  const clearAll = async (): Promise<boolean> => {
    await concurrently([...left], AT_ONCE, clear);
    return left.size === 0 || isGivenUp();
  };
  await waitUntil(clearAll, { intervalMs: pauseMs });
  cleaner.http.close();
  if (left.size > 0) throw new CommandError(`${counted(left.size, 'test user')} may still have data: ${problem}`);
}

/** The lists of `GET /v1/users/{user}/export`. */
interface ExportedLists {
  readonly favorites: readonly { readonly filmId: string }[];
  readonly bookmarks: readonly { readonly filmId: string }[];
  readonly ratings: readonly { readonly filmId: string }[];
  readonly lists: Readonly<Record<string, readonly { readonly itemId: string }[]>>;
}

interface Cleared {
  readonly removed: number;
  /** False if only a quorum took part. The remaining replica may hold a write that was never acknowledged. */
  readonly isComplete: boolean;
}

function pathsOfItems({ body }: HttpAnswer, name: string): string[] {
  const items = itemsIn(body, { name });
  if (items === null) throw new Error(`the response for ${name} is not a page`);
  return items.map(({ id }) => `${name}/${id}`);
}

class ListCleaner {
  readonly http: NodeHttp;
  /** Set once the token has been rejected, which a retry does not change. */
  isDenied = false;
  readonly #pace: () => Promise<void>;
  /** The zone in use. It changes after a failure, so that a zone that is still down delays only a few requests. */
  #zone = 0;

  constructor(private readonly testUsers: TestUsers) {
    this.http = new NodeHttp(testUsers.gateways, testUsers.access);
    this.#pace = pace(testUsers.setUpPerS);
  }

  async clear(user: string): Promise<Cleared> {
    const zone = this.#zone;
    let isComplete = false;
    try {
      const result = await this.#clear(user);
      isComplete = result.isComplete;
      return result;
    } finally {
      if (!isComplete) this.#zone = (zone + 1) % this.testUsers.gateways.length;
    }
  }

  async #clear(user: string): Promise<Cleared> {
    const { list } = this.testUsers;
    const path = listPath(list, user);
    const batch = await this.#send({ method: 'POST', path, body: '{"clear":true}' }, [404, 405]);
    // The list may have no batch route, as in an application of 0.4.0 that has its own POST on this path.
    const response = batch.status === 200 ? batch : await this.#send({ method: 'GET', path: `${path}?limit=${PAGE}` });
    const items = [
      ...(response === batch ? [] : pathsOfItems(response, nameOf(list))),
      ...(this.testUsers.hasOtherLists ? await this.#otherItemsOf(user) : []),
    ];
    for (const item of items) await this.#send({ method: 'DELETE', path: `/v1/users/${user}/${item}` });
    return {
      removed: items.length + (response === batch ? payloadIn<{ removed: number }>(batch.body).removed : 0),
      isComplete: !response.headers['consistency-achieved']?.includes('fallback=yes'),
    };
  }

  async #otherItemsOf(user: string): Promise<string[]> {
    const { otherLists, list } = this.testUsers;
    if (otherLists !== undefined) {
      const items: string[] = [];
      for (const name of otherLists.filter((other) => other !== nameOf(list)))
        items.push(...pathsOfItems(await this.#send({ method: 'GET', path: `${listPath({ name }, user)}?limit=${PAGE}` }), name));
      return items;
    }
    const { body } = await this.#send({ method: 'GET', path: `/v1/users/${user}/export`, headers: {} });
    const { favorites, bookmarks, ratings, lists } = payloadIn<ExportedLists>(body);
    return [
      ...favorites.map(({ filmId }) => `favorites/${filmId}`),
      ...bookmarks.map(({ filmId }) => `bookmarks/${filmId}`),
      ...ratings.map(({ filmId }) => `ratings/${filmId}`),
      ...Object.entries(lists).flatMap(([list, items]) => items.map(({ itemId }) => `${list}/${itemId}`)),
    ];
  }

  /** @param tolerated the errors that the caller handles */
  async #send(
    request: Omit<HttpRequest, 'headers'> & Partial<HttpRequest>,
    tolerated: readonly number[] = [],
  ): Promise<HttpAnswer> {
    await this.#pace();
    const response = await this.http.request(this.#zone, { headers: { consistency: 'all, quorum' }, ...request });
    const { status, body } = response;
    if (status < 300 || tolerated.includes(status)) return response;
    this.isDenied ||= status === 401 || status === 403;
    throw new Error(`${status} ${codeIn(body) ?? ''}`.trim());
  }
}
