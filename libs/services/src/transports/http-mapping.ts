/** Maps a method of a service to an HTTP route, and each request to a path and a body. */
import { TriptychError } from '@app/contracts';

/**
 * A route such as `'GET /films/{film}/similar'`. Each parameter is filled from the request's field of that name. The remaining
 * fields are sent in the query for GET and DELETE, and as a JSON body for POST, PUT and PATCH.
 */
export type HttpMapping<Request> = string | HttpRoute<Request>;

/** If `query` or `body` is given, only their results and the path parameters are sent. */
export interface HttpRoute<Request> {
  readonly route: string;
  /** Returns the query parameters. An array repeats its parameter, and null and undefined are omitted. */
  readonly query?: (request: Request) => Readonly<Record<string, QueryValue | readonly QueryValue[]>>;
  /** Returns the value to send as JSON. */
  readonly body?: (request: Request) => unknown;
  /**
   * Handles a status. The function returns the reply, as in `{ 404: () => ({ films: [] }) }`, or throws an error of its choice.
   * `body` is the response's parsed JSON, or undefined if the response has no valid JSON.
   */
  readonly onStatus?: Readonly<Record<number, (request: Request, body: unknown) => unknown>>;
}

type QueryValue = string | number | bigint | boolean | Date | null | undefined;
type Fields = Readonly<Record<string, unknown>>;

const ROUTE = /^(GET|DELETE|POST|PUT|PATCH) (\/(?:[\w\-.~!$&'()*+,;=:@/]|%[\dA-Fa-f]{2}|\{\w+\})*)$/;
const PARAMETER = /\{(\w+)\}/g;

export interface MappedRequest {
  readonly method: string;
  /** The path, including the query string. */
  readonly path: string;
  /** JSON text. */
  readonly body: string | undefined;
}

/**
 * Checks a mapping, and returns the function that applies it. That function throws REQUEST_INVALID if a path parameter is
 * missing, empty, `.` or `..`, because the request would then reach another route.
 * @param name `service.method`, for messages
 * @param fields the fields of the request schema, if they are known
 * @throws Error if the mapping is invalid
 */
export function requestMapper(
  name: string,
  { route, query, body }: HttpRoute<unknown>,
  fields?: readonly string[],
): (request: unknown) => MappedRequest {
  const invalid = (why: string): Error => new Error(`The route "${route}" of ${name} ${why}.`);
  const [, method, template] = ROUTE.exec(route) ?? [];
  if (route?.includes('?')) throw invalid('contains a query. Use the `query` option instead');
  if (method === undefined || template === undefined)
    throw invalid('is not valid. Write GET, DELETE, POST, PUT or PATCH and a path, such as "GET /items/{id}"');
  if (method === 'GET' && body !== undefined) throw invalid('cannot have a body');
  const parameters = [...template.matchAll(PARAMETER)].map(([, parameter]) => parameter!);
  const unknown = parameters.find((parameter) => fields?.includes(parameter) === false);
  if (unknown !== undefined) throw invalid(`has the parameter {${unknown}}, which is not a field of the request`);

  const remaining = (request: unknown): unknown =>
    parameters.length === 0
      ? (request ?? {})
      : Object.fromEntries(Object.entries(request as Fields).filter(([field]) => !parameters.includes(field)));
  const byDefault = method === 'GET' || method === 'DELETE' ? { query: remaining } : { body: remaining };
  const parts = query === undefined && body === undefined ? byDefault : { query, body };
  return (request) => {
    const path = template.replace(PARAMETER, (_, field: string) => segmentOf(field, (request as Fields | null)?.[field]));
    const search = queryOf(name, (parts.query?.(request) ?? {}) as Fields);
    return { method, path: search === '' ? path : `${path}?${search}`, body: JSON.stringify(parts.body?.(request)) };
  };
}

function segmentOf(field: string, value: unknown): string {
  const text = textOf(value) ?? '';
  if (/^\.{0,2}$/.test(text))
    throw new TriptychError('REQUEST_INVALID', `${field} must be a string or a number, and must not be empty, "." or ".."`);
  return encoded(field, text);
}

function queryOf(name: string, fields: Fields): string {
  const pairs = Object.entries(fields).flatMap(([field, values]) =>
    [values].flat().flatMap((value: unknown) => {
      if (value === null || value === undefined) return [];
      const text = textOf(value);
      if (text === null)
        throw new TypeError(`${name} cannot send the object in "${field}" in a query. Use the \`query\` option.`);
      return [`${encoded(field, field)}=${encoded(field, text)}`];
    }),
  );
  return pairs.join('&');
}

function textOf(value: unknown): string | null {
  if (value instanceof Date) return value.toJSON();
  return ['string', 'number', 'bigint', 'boolean'].includes(typeof value) ? String(value) : null;
}

function encoded(field: string, text: string): string {
  if (!text.isWellFormed()) throw new TriptychError('REQUEST_INVALID', `${field} is not valid Unicode`);
  return encodeURIComponent(text);
}
