/** Builds read requests. */
import { checkId } from './check.js';
import type { ClientError } from './client-error.js';
import type { AllOptions, Query } from './interfaces.js';

/** @param names the options that are query parameters, separated by spaces */
export type Read = <Body>(path: string, options?: object, names?: string) => Promise<Body>;

export interface Items<Entry> {
  readonly items: readonly Entry[];
}

/** Maximum number of ids in one URL. Some proxies reject URLs longer than 8 kB. */
export const IDS_MAX = 50;

/** Reads one film's entry at its own path. Resolves with null if there is none. */
export const readOne =
  <Entry>(read: Read, path: string) =>
  async (film: string, options?: AllOptions): Promise<Entry | null> =>
    read<Entry>(`${path}/${checkId(film, 'film')}`, options, 'include').catch((error: ClientError) => {
      if (error.code !== 'ITEM_NOT_FOUND') throw error;
      return null;
    });

export const readMany =
  <Entry>(read: Read, path: string, noun = 'film') =>
  async (items: readonly string[], options?: AllOptions): Promise<Entry[]> => {
    const ids = items.map((item) => checkId(item, noun));
    const found: Entry[] = [];
    while (ids.length > 0)
      found.push(...(await read<Items<Entry>>(path, { ...options, ids: ids.splice(0, IDS_MAX).join() }, 'ids include')).items);
    return found;
  };

export const withQuery = (path: string, query: Query, names = Object.keys(query)): string =>
  names
    .filter((name) => query[name] !== undefined && query[name] !== null)
    .reduce(
      (url, name) => `${url}${/\?/.test(url) ? '&' : '?'}${encodeURIComponent(name)}=${encodeURIComponent(query[name]!)}`,
      path,
    );
