/** Finds the global prefix of an existing application, which links to it if a request for a list lacks it. */
import type { HttpAnswer } from '@app/client/core';
import { listPath } from '../load/checked-list.js';
import type { Access } from '../load/node-http.js';
import { type Entrance, requestOnce } from './entrance.js';
import { newUserPrefix } from './test-users.js';

/** Matches only a path, so that the drill's token is never sent to another host. */
const LINK = /^<((?:\/[\w.~%-]+)+)>; rel="index"$/;

/**
 * Reads an empty list. Returns the response, and the URL with its prefix.
 * @throws CommandError if there is no response
 */
export async function probeList(url: string, access: Access, list = 'favorites'): Promise<HttpAnswer & { readonly url: string }> {
  const request = {
    method: 'GET',
    path: listPath({ name: encodeURIComponent(list) }, `${newUserPrefix()}0`),
    headers: {},
  } as const;
  const response = await requestOnce(url, access, request);
  const prefix = LINK.exec(response.headers['link'] ?? '')?.[1];
  return prefix === undefined
    ? { ...response, url }
    : { ...(await requestOnce(url + prefix, access, request)), url: url + prefix };
}

/** A URL that does not respond is unchanged, and is reported later. */
export async function withPrefixes(entrance: Entrance, access: Access, list: string | undefined): Promise<Entrance> {
  const completed = async (url: string): Promise<string> => (await probeList(url, access, list).catch(() => ({ url }))).url;
  return { ...entrance, gateways: await Promise.all(entrance.gateways.map((urls) => Promise.all(urls.map(completed)))) };
}
