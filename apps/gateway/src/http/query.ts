/**
 * Parses a query string. An empty parameter is treated as absent, because forms and many HTTP clients send one for an unset
 * value. The cache-busting parameter `_` is ignored.
 */
import { parse, type ParsedUrlQuery } from 'node:querystring';

export function parseQuery(text: string): ParsedUrlQuery {
  const query = parse(text);
  for (const name in query) if (name === '_' || query[name] === '') delete query[name];
  return query;
}
