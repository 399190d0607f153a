/** An application's interceptor can put every response in an envelope, such as `{ data }`, or change it beyond recognition. */
import { idOf } from './followed-list.js';

/** Whether a value is a page, a batch's result, an entry, a film, a home page, an export or an erasure. */
function isPayload(value: unknown): boolean {
  const body = Object(value);
  const items: unknown = body.items || body.results;
  return Array.isArray(items)
    ? items.map(Object).every((item) => (idOf(item) || item.id) && (body.items || item.result))
    : ['itemId', 'filmId', 'removed', 'genre', 'rows', 'erasedAt'].some((field) => field in body);
}

/** Returns what a built-in route has sent: the body, or one of its members. Returns undefined if it is neither. */
export const payloadOf = (body: unknown): unknown => [body, ...Object.values(Object(body))].find(isPayload);
