/**
 * Implements CORS: responds to preflight requests, and adds the headers that let a page from another origin read a response. Any
 * request header is allowed, because monitoring tools add their own and the API uses no cookies. Allowed and exposed headers are
 * listed by name, because older TVs do not support `*`.
 *
 * Source: the Fetch standard, 3.2, CORS protocol.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';

const METHODS = 'GET, HEAD, PUT, PATCH, POST, DELETE';
/** The response headers that clients need to read. */
export const EXPOSED_HEADERS = [
  'Session-Token',
  'Retry-Token',
  'Retry-After',
  'Trace-Id',
  'Served-By',
  'Gateway-Time',
  'Consistency-Achieved',
  'ETag',
  'Cache-Control',
  'Cache-Status',
  'Allow',
  'WWW-Authenticate',
] as const;
/** How long a browser may cache a preflight response. Browsers cap this at between two hours and a day. */
const PREFLIGHT_MAX_AGE_S = 86_400;

type Headers = Readonly<Record<string, string>>;

export class Cors {
  readonly #allowed: RegExp | null;

  /**
   * @param origins such as `https://tv.example`; `*.` before a host matches any subdomain, `:*` any port, and `*` every origin
   */
  constructor(origins: readonly string[]) {
    this.#allowed = origins.length === 0 ? null : new RegExp(`^(?:${origins.map(patternOf).join('|')})$`);
  }

  allows(origin: string): boolean {
    return this.#allowed?.test(origin) === true;
  }

  /** Returns the headers for any response other than a preflight, including errors. */
  headersFor({ origin }: IncomingHttpHeaders): Headers {
    if (this.#allowed === null) return {};
    if (origin === undefined || !this.#allowed.test(origin)) return { vary: 'Origin' };
    return { vary: 'Origin', 'access-control-allow-origin': origin, 'access-control-expose-headers': EXPOSED_HEADERS.join(', ') };
  }

  /** Returns the headers of the 204 response to a preflight, or null if the request is not a preflight from an allowed origin. */
  preflightHeaders({ method, headers }: Pick<IncomingMessage, 'method' | 'headers'>): Headers | null {
    const { origin, 'access-control-request-method': asked, 'access-control-request-headers': names } = headers;
    if (method !== 'OPTIONS' || origin === undefined || asked === undefined || !this.allows(origin)) return null;
    return {
      vary: 'Origin, Access-Control-Request-Headers',
      'access-control-allow-origin': origin,
      'access-control-allow-methods': METHODS,
      'access-control-max-age': String(PREFLIGHT_MAX_AGE_S),
      ...(names !== undefined && { 'access-control-allow-headers': names }),
    };
  }
}

function patternOf(origin: string): string {
  if (origin === '*') return '.*';
  const escaped = origin.replaceAll(/[\\^$.+?()[\]{}|]/g, String.raw`\$&`);
  return escaped.replace(String.raw`://*\.`, String.raw`://(?:[^/:.]+\.)+`).replace(/:\*$/, String.raw`(?::\d+)?`);
}
