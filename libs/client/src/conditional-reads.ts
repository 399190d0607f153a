/** Remembers recent responses with their ETags, and turns a 304 back into the full response. */
import type { HttpPort, HttpResult } from './core/index.js';

const PATHS_MAX = 30;

export function conditionalReads(http: HttpPort): HttpPort {
  /** The least recently read path comes first. */
  const known = new Map<string, { readonly etag?: string; readonly type?: string; readonly body: string }>();
  return {
    send(gateway, request, done) {
      const { method, path, headers } = request;
      if (method !== 'GET') return http.send(gateway, request, done);
      const earlier = known.get(path);
      const etag = earlier && earlier.etag;
      // The browser's cache may hold a path that is new to this client, and would replay it with an old session token.
      const more = etag ? { headers: { ...headers, 'if-none-match': etag } } : !earlier && { cache: 'no-cache' as const };
      return http.send(gateway, { ...request, ...more }, (given) => {
        const result: HttpResult =
          given.kind === 'answer' && given.status === 304 && etag
            ? { ...given, status: 200, headers: { etag, 'content-type': earlier.type, ...given.headers }, body: earlier.body }
            : given;
        if (result.kind === 'answer' && result.status === 200) {
          const { etag: tag, 'content-type': type } = result.headers;
          known.delete(path);
          known.set(path, { etag: tag, type, body: tag ? result.body : '' });
          if (known.size > PATHS_MAX) known.delete([...known.keys()][0]!);
        }
        done(result);
      });
    },
  };
}
