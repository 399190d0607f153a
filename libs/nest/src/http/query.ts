/**
 * Parses a query string. An empty parameter is treated as absent, because forms and many HTTP clients send one for an unset
 * value. The cache-busting parameter `_` is ignored.
 */
import { parse, type ParsedUrlQuery } from 'node:querystring';

export const parseQuery = (text: string): ParsedUrlQuery => withoutUnset(parse(text));

/** Applies the same rules, in place, to a query that another platform has parsed. */
export function withoutUnset(query: ParsedUrlQuery): ParsedUrlQuery {
  for (const name in query) if (name === '_' || query[name] === '') delete query[name];
  return query;
}
