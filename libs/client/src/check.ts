/** Validates arguments before anything is sent, so that programming errors fail immediately, even offline. */
import type { AddFavorite } from './api-types.js';
import { mistake } from './client-error.js';
import { platform } from './platform.js';

/** Must accept the same ids as the API; a test compares the two. */
export const ID_PATTERN: RegExp = /^(?!\.\.?$)[\w.~-]{1,128}$/;

/** Returns `id` if it is valid. `what` is its kind, such as `film`, for the error message. */
export function checkId(id: unknown, what: string): string {
  if (typeof id === 'string' && ID_PATTERN.test(id)) return id;
  throw mistake(`${shown(id)} is not a valid ${what} id: expected 1 to 128 characters from A-Z a-z 0-9 . _ ~ -`);
}

export function checkNumber(value: unknown, what: string, min: number, max: number): number {
  if (typeof value !== 'number' || value % 1 !== 0 || value < min || value > max) {
    throw mistake(`${what} must be a whole number from ${min} to ${max}, not ${shown(value)}`);
  }
  return value;
}

/** Returns a copy of the position. */
export function checkPosition(position: AddFavorite['position'], noun: string): NonNullable<AddFavorite['position']> {
  if (position === 'first' || position === 'last') return position;
  const { before, after } = Object(position) as { readonly before?: unknown; readonly after?: unknown };
  if ((before === undefined) === (after === undefined)) {
    throw mistake(`position must be 'first', 'last', { before: ${noun} } or { after: ${noun} }, not ${shown(position)}`);
  }
  return before === undefined ? { after: checkId(after, noun) } : { before: checkId(before, noun) };
}

/**
 * Returns `path` if no URL parser or proxy can turn it into another path or another origin. Parsers drop white space, and treat
 * `%2e` as a dot and a backslash as a slash. Some proxies also decode `%2f`, merge slashes, and ignore what follows a semicolon.
 */
export function checkPath(path: unknown): string {
  if (
    typeof path === 'string' &&
    /^\/[!"$-[\]-~]*$/.test(path) &&
    !/(\/|%2f|%5c)(\.|%2e){0,2}(\/|%2f|%5c|;|$)/i.test(path.split('?')[0]!)
  )
    return path;
  throw mistake(`${shown(path)} is not a valid path: expected /, then URL-encoded segments that are not empty, . or ..`);
}

/** Returns the headers with lowercase names. `fetch` would report an invalid header like a network failure. */
export function checkHeaders(given: Readonly<Record<string, string>>, method: string): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(given)) {
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name) || !/^[\t -~\xa0-\xff]*$/.test(value)) {
      throw mistake(`${shown(name)} is not a valid header: expected a token as its name, and one line of Latin-1 as its value`);
    }
    if (method === 'GET' && /^if-none-match$/i.test(name)) throw mistake('the client sends If-None-Match itself');
    headers[name.toLowerCase()] = value;
  }
  return headers;
}

/** Returns a copy of the body, which the caller may change while the call is queued or retried. */
export function checkBody(body: unknown, method?: string): unknown {
  if (body === undefined) return body;
  if (method === 'GET') throw mistake('a GET request cannot have a body');
  try {
    return JSON.parse(JSON.stringify(body, withoutLoss));
  } catch (error) {
    throw mistake(`the body cannot be converted to JSON: ${(error as Error).message}`);
  }
}

/** JSON turns NaN, an infinity and an invalid date into null, which in an update deletes the field. */
function withoutLoss(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  const given = this[key];
  if ((typeof given === 'number' || given instanceof Date) && !Number.isFinite(+given))
    throw mistake(`${key || 'it'} is ${String(given)}`);
  return value;
}

/** Returns a copy of the fields of an update. */
export function checkFields(fields: unknown): object {
  const copy = checkBody(fields) as object;
  if (/^{"/.test(JSON.stringify(copy))) return copy;
  throw mistake('an update needs an object with at least one field');
}

/** Returns the body of an update. It omits a false `upsert`. */
export const checkUpdate = (fields: unknown, options: unknown): object => ({
  fields: checkFields(fields),
  upsert: checkBody(Object(options).upsert || undefined),
});

/** Requires a function rather than the token itself, because tokens expire. */
export function checkToken(token: unknown): void {
  if (token && typeof token !== 'function') throw mistake('`token` must be a function that returns the bearer token');
}

/** @returns the region of each distinct URL, or null for a plain list. The preferred region comes first. */
export function checkGateways(gateways: unknown, preferred?: string): Map<string, string | null> {
  const byRegion = Object(gateways) === gateways && !Array.isArray(gateways) ? Object.entries(gateways as object) : [];
  const own = byRegion.filter(([region]) => region === preferred);
  if (preferred !== undefined && own.length === 0) throw mistake(`\`gateways\` has no region ${shown(preferred)}`);
  const regionOf = new Map<string, string | null>();
  for (const [region, urls] of byRegion.length > 0 ? [...own, ...byRegion] : [[null, gateways] as const])
    for (const url of checkUrls(urls)) if (!regionOf.has(url)) regionOf.set(url, region);
  return regionOf;
}

/** @returns the URLs without trailing slashes */
function checkUrls(gateways: unknown): string[] {
  if (!Array.isArray(gateways) || gateways.length === 0) {
    throw mistake('`gateways` must be a list of URLs, or have one for each region');
  }
  return gateways.map((gateway: unknown) => {
    try {
      // A page may refer to its own server as '/'.
      const { href } = new platform.URL(String(gateway), platform.location && platform.location.href);
      if (/^https?:\/\/[^/?#@\s]+(\/[^?#\s]*)?$/i.test(href)) return href.replace(/\/+$/, '');
    } catch {
      // Reported below.
    }
    throw mistake(`${shown(gateway)} is not a valid gateway URL: expected http:// or https://, without credentials or a query`);
  });
}

const shown = (value: unknown): string => String(JSON.stringify(value)).slice(0, 100);
