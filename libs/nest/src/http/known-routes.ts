/**
 * Records the methods of each path, so that the gateway can respond with 405 and an `Allow` header. Fastify's router responds
 * with 404 to a wrong method, and cannot be queried for the allowed ones. This table is searched only when no route matches.
 */
import { routedPath } from './routed-path.js';

export class KnownRoutes {
  readonly #routes: { readonly segments: readonly string[]; readonly methods: Set<string> }[] = [];

  /** @param pattern a Fastify route: `/v1/films/:filmId`. Routes with wildcards are ignored */
  add(pattern: string, methods: string | readonly string[]): void {
    if (pattern.includes('*')) return;
    const segments = pattern.split('/');
    let route = this.#routes.find((known) => known.segments.join('/') === pattern);
    if (route === undefined) this.#routes.push((route = { segments, methods: new Set() }));
    for (const method of [methods].flat()) route.methods.add(method);
  }

  /**
   * Returns the sorted methods of a path, or an empty array if the path is unknown.
   * @param url the target from the request line
   */
  methodsOf(url: string): string[] {
    // The router ignores a trailing slash.
    const segments = routedPath(url)
      .replace(/(?<=.)\/$/, '')
      .split('/');
    const methods = this.#routes.filter((route) => matches(route.segments, segments)).flatMap((route) => [...route.methods]);
    return [...new Set(methods)].sort();
  }
}

function matches(pattern: readonly string[], segments: readonly string[]): boolean {
  return (
    pattern.length === segments.length &&
    pattern.every((part, at) => (part.startsWith(':') ? segments[at] !== '' : part === segments[at]))
  );
}
