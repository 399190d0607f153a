/** Builds read requests. */
import type { CallOptions } from './call-options.js';
import { checkId } from './check.js';
import type { ClientError } from './client-error.js';
import type { Listed } from './core/followed-list.js';
import type { Asked } from './flight.js';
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

/** The condition of a write that needs its item to be absent. */
export const IF_ABSENT = { 'if-none-match': '*' };

/** Resolves with an item's entry at a quorum, and with the headers of a write that needs it unchanged, unless its tag is hidden. */
export async function readForWrite(
  read: Read,
  path: string,
  item: string,
  options: CallOptions,
): Promise<readonly [entry: Listed | null, condition: Asked['headers']]> {
  let tag: string | undefined;
  const onTag = (given: string | undefined): void => void (tag = given);
  const entry = await readOne<Listed>(read, path)(item, { ...options, consistency: 'quorum', onTag } as CallOptions);
  return [entry, entry ? (tag ? { 'if-match': tag } : undefined) : IF_ABSENT];
}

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
