/**
 * Fastify's router rejects a parameter of more than 100 characters by default, but an id can have 128. The limit cannot be changed once
 * the adapter exists, so a request to a user's routes is routed with a placeholder for each longer id.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance } from 'fastify';

const DEFAULT_LIMIT = 100;
/** An id cannot contain this character. */
const placeholderOf = (index: number): string => `!${index}`;

/** Returns a function to call with each request before it is routed. Guards and routes see the original ids. */
export function routeLongIds(fastify: FastifyInstance): (raw: IncomingMessage) => void {
  const { maxParamLength = DEFAULT_LIMIT, routerOptions } = fastify.initialConfig;
  if (Math.max(maxParamLength, routerOptions?.maxParamLength ?? 0) >= 128) return () => {};
  const originals = new WeakMap<IncomingMessage, { readonly url: string; readonly ids: readonly string[] }>();
  // This hook follows the middleware, which Nest matches with the same limit.
  fastify.addHook('preParsing', (request, _reply, _payload, done) => {
    const original = originals.get(request.raw);
    if (original === undefined) return done();
    request.raw.url = original.url;
    const params = request.params as Record<string, string>;
    for (const name in params)
      params[name] = params[name]!.replace(/!(\d+)/g, (text, index: string) => original.ids[Number(index)] ?? text);
    done();
  });
  return (raw) => {
    const url = raw.url!;
    if (url.length <= DEFAULT_LIMIT) return;
    const [path = ''] = url.split('?', 1);
    if (!path.includes('/v1/users/') || /!|%21/.test(path)) return;
    const ids: string[] = [];
    const short = path.replace(/(?<=\/)(?:[\w.~-]|%7e){101,128}(?=\/|$)/gi, (id) =>
      placeholderOf(ids.push(decodeURIComponent(id)) - 1),
    );
    if (ids.length === 0) return;
    originals.set(raw, { url, ids });
    raw.url = short + url.slice(path.length);
  };
}
