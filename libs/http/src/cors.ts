/**
 * Lets web pages of other origins call an HTTP server: answers their preflights, and adds the headers without which browsers hide an
 * answer. Any request header is allowed, because monitoring tools add their own and no cookie is involved. Both lists name headers, since
 * older TVs do not know `*`.
 *
 * Source: the Fetch standard, 3.2, CORS protocol.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';

const METHODS = 'GET, HEAD, PUT, PATCH, POST, DELETE';
/** What devices need of an answer. */
export const EXPOSED_HEADERS = [
  'Session-Token',
  'Retry-Token',
  'Retry-After',
  'Trace-Id',
  'Served-By',
  'Consistency-Achieved',
  'Allow',
  'WWW-Authenticate',
] as const;
/** How long browsers keep the answer to a preflight, s. They cap it at two hours to a day. */
const PREFLIGHT_MAX_AGE_S = 86_400;

type Headers = Readonly<Record<string, string>>;

export class Cors {
  readonly #allowed: RegExp | null;

  /** @param origins `https://tv.example`; `*.` before a host stands for any subdomain, `:*` for any port, and `*` for every origin */
  constructor(origins: readonly string[]) {
    this.#allowed = origins.length === 0 ? null : new RegExp(`^(?:${origins.map(patternOf).join('|')})$`);
  }

  /** Headers for every answer except preflights, refusals included. */
  headersFor({ origin }: IncomingHttpHeaders): Headers {
    if (this.#allowed === null) return {};
    if (origin === undefined || !this.#allowed.test(origin)) return { vary: 'Origin' };
    return { vary: 'Origin', 'access-control-allow-origin': origin, 'access-control-expose-headers': EXPOSED_HEADERS.join(', ') };
  }

  /** The headers that answer a preflight, with status 204; null if the request is none or its origin is not allowed. */
  preflightHeaders({ method, headers }: Pick<IncomingMessage, 'method' | 'headers'>): Headers | null {
    const { origin, 'access-control-request-method': asked, 'access-control-request-headers': names } = headers;
    if (method !== 'OPTIONS' || origin === undefined || asked === undefined || this.#allowed?.test(origin) !== true) return null;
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
