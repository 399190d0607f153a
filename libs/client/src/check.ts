/** Finds mistakes in a program before anything is sent, so that they fail at once, also without a network. */
import type { AddFavorite } from './api-types.js';
import { mistake } from './client-error.js';
import { platform } from './platform.js';

/** As the API has it; a test compares them. */
export const ID_PATTERN: RegExp =
  /^(?:[A-Za-z0-9_~-][A-Za-z0-9._~-]{0,127}|\.[A-Za-z0-9_~-][A-Za-z0-9._~-]{0,126}|\.\.[A-Za-z0-9._~-]{1,126})$/;

/** @param what the id is of: `film` @returns the id */
export function checkId(id: unknown, what: string): string {
  if (typeof id === 'string' && ID_PATTERN.test(id)) return id;
  throw mistake(
    `${shown(id)} is not the id of a ${what}: it has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, such as "heat-1995"`,
  );
}

export function checkNumber(value: unknown, what: string, min: number, max: number): void {
  if (typeof value !== 'number' || value % 1 !== 0 || value < min || value > max) {
    throw mistake(`${what} is a whole number from ${min} to ${max}, not ${shown(value)}`);
  }
}

export function checkPosition(position: AddFavorite['position']): void {
  if (position === 'first' || position === 'last') return;
  const { before, after } = Object(position) as { readonly before?: unknown; readonly after?: unknown };
  if ((before === undefined) === (after === undefined)) {
    throw mistake(`a position is 'first', 'last', { before: film } or { after: film }, not ${shown(position)}`);
  }
  checkId(before === undefined ? after : before, 'film');
}

/** @param token a function, or nothing: a token itself would end one day */
export function checkToken(token: unknown): void {
  if (token && typeof token !== 'function') throw mistake('`token` is a function that returns the bearer token');
}

/** @returns the URLs without a slash at the end */
export function checkGateways(gateways: unknown): string[] {
  if (!Array.isArray(gateways) || gateways.length === 0) {
    throw mistake("`gateways` is a list of URLs, such as ['https://a.example.com', 'https://b.example.com']");
  }
  const urls = gateways.map((gateway: unknown) => {
    try {
      // A page may name its own server as '/'.
      const { href, protocol, username, search, hash } = new platform.URL(
        String(gateway),
        platform.location && platform.location.href,
      );
      if (/^https?:$/.test(protocol) && username + search + hash === '') return href.replace(/\/+$/, '');
    } catch {
      // The message below says it.
    }
    throw mistake(
      `${shown(gateway)} is not the URL of a gateway: it starts with http:// or https:// and has no password, ? or #`,
    );
  });
  return urls.filter((url, index) => urls.indexOf(url) === index);
}

const shown = (value: unknown): string => String(JSON.stringify(value)).slice(0, 100);
