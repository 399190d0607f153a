/** The operations of the load: their requests, and what their responses mean. */
import { randomBytes } from 'node:crypto';
import type { HttpRequest } from '@app/client/core';
import type { Level } from '@app/history';
import { type CheckedList, listPath } from './checked-list.js';
import type { Expectation, OutputSchema } from './route-response.js';
import type { CacheResult } from './sample.js';

/** A custom route (own-routes.ts). `path` and `body`, which is JSON, may contain {user} and {film}. */
export interface OwnRoute {
  readonly method: HttpRequest['method'];
  readonly path: string;
  readonly body?: string | undefined;
  /** Statuses that count as a success, besides 2xx. */
  readonly okStatuses: readonly number[];
  /** Text that marks a degraded response, if the route has no field `degraded`. */
  readonly degradedIf?: string | undefined;
  readonly expect?: Expectation | undefined;
  /** The read that must show the effect of a write. */
  readonly readBack?:
    | { readonly path: string; readonly expect: Expectation; readonly withinMs: number; readonly lasts?: boolean }
    | undefined;
  /** The lists that the route writes, which the cleanup clears. Routes that write different lists do not interfere. */
  readonly writes?: readonly string[] | undefined;
  readonly output?: OutputSchema | undefined;
  /** Set if the route adds or removes {film} in the checked list. It is then sent and recorded like that operation. */
  readonly checkedAs?: 'add' | 'remove';
}
export type OwnRoutes = Readonly<Record<string, OwnRoute>>;

/** The device that sends a request. */
export interface Sender {
  readonly name: string;
  readonly user: string;
  readonly readLevel: Level;
  readonly writeLevel: Level;
  readonly fallback: Level | null;
}

export interface ListWrite {
  readonly kind: 'add' | 'remove' | 'move';
  readonly film: string;
  /** The body of an add, in place of the list's. */
  readonly body?: string | undefined;
  readonly own?: { readonly name: string; readonly route: OwnRoute };
}

export type Action =
  | ListWrite
  | { readonly kind: 'list' | 'home' }
  | { readonly kind: `route:${string}`; readonly route: OwnRoute; readonly film: string };

/** Page size. Every list of a drill fits into one page. */
export const PAGE = 500;

export const isRead = (action: Action): boolean =>
  'route' in action ? action.route.method === 'GET' : action.kind === 'list' || action.kind === 'home';

/** Returns the level that a request asks for, such as "QUORUM, ONE". A custom route uses its default. */
export function levelOf(action: Action, { readLevel, writeLevel, fallback }: Sender): string {
  if ('route' in action) return 'default';
  if (!isRead(action)) return writeLevel;
  return fallback === null ? readLevel : `${readLevel}, ${fallback}`;
}

export interface RequestTokens {
  readonly session: string | null;
  readonly retry: string | null;
  /** The first 16 hex digits of the trace id. */
  readonly tracePrefix: string | undefined;
}

export function requestOf(
  action: Action,
  sender: Sender,
  { session, retry, tracePrefix }: RequestTokens,
  checked: CheckedList,
): HttpRequest {
  const { user } = sender;
  const headers: Record<string, string> = {};
  if (retry !== null) headers['retry-token'] = retry;
  if (tracePrefix !== undefined) headers['traceparent'] = `00-${tracePrefix}${randomHex()}-${randomHex()}-00`;
  if ('route' in action) {
    const { method, path, body } = action.route;
    const filled = (template: string): string => filledIn(template, user, action.film);
    return { method, path: filled(path), headers, ...(body !== undefined && { body: filled(body) }) };
  }
  headers['consistency'] = levelOf(action, sender).toLowerCase();
  if (session !== null) headers['session-token'] = session;
  const list = listPath(checked, user);
  switch (action.kind) {
    case 'list':
      return { method: 'GET', path: `${list}?limit=${PAGE}`, headers };
    case 'home':
      return { method: 'GET', path: `/v1/users/${user}/home?rows=3&columns=10`, headers };
    case 'add':
      return { method: 'PUT', path: `${list}/${action.film}`, headers, body: bodyOfAdd(action, sender, checked) };
    case 'remove':
      return { method: 'DELETE', path: `${list}/${action.film}`, headers };
    case 'move':
      return { method: 'PATCH', path: `${list}/${action.film}`, headers, body: '{"position":"first"}' };
  }
}

export const bodyOfAdd = ({ film, body, own }: ListWrite, { user, name }: Sender, checked: CheckedList): string =>
  checked ? filledIn(own?.route.body ?? body ?? checked.body, user, film) : JSON.stringify({ device: name });

const randomHex = (): string => randomBytes(8).toString('hex');

/** Whether an error response is expected. A move can fail, because the film may not be in the list. */
export const isExpectedError = (action: Action, status: number | null, code: string | null): boolean =>
  'route' in action
    ? [...action.route.okStatuses, action.route.expect?.status].includes(status ?? 0)
    : action.kind === 'move' && code === 'ITEM_NOT_FOUND';

export const isDegraded = (action: Action, body: string): boolean =>
  'route' in action ? isDegradedResponse(action.route, body) : action.kind === 'home' && /"degraded":\[[^\]]/.test(body);

/** Reads a `Cache-Status` header. A response is a hit only if none of its cached calls was forwarded. */
export function cacheResultOf(header: string): CacheResult {
  if (header.includes('fwd=')) return header.includes('fwd=bypass') ? 'unavailable' : 'miss';
  return header.includes('detail=other-zone') ? 'other-zone' : 'hit';
}

/** Replaces the placeholders. Ids need no escaping, either in a URL or in JSON. */
export const filledIn = (template: string, user: string, film: string): string =>
  template.replaceAll(/\{(user|film)\}/g, (_, name) => (name === 'user' ? user : film));

const DEGRADED = /"degraded":\s*(true|\[\s*[^\s\]])/;

export const isDegradedResponse = ({ degradedIf }: OwnRoute, body: string): boolean =>
  degradedIf === undefined ? DEGRADED.test(body) : body.includes(degradedIf);
