/**
 * Returns the path as the router sees it: without the origin and the query, and decoded once. Checks that run before routing must
 * use this path. Otherwise, a client could bypass the limits by writing `v` as `%76`.
 */

/** HTTP allows `GET http://host/path`, which clients send to proxies. */
const ORIGIN = /^https?:\/\/[^/?#]+/i;
const QUERY = /[?#]/;

/** @param url the target from the request line */
export function routedPath(url: string): string {
  const [path = ''] = (url.startsWith('/') ? url : url.replace(ORIGIN, '')).split(QUERY, 1);
  if (!path.includes('%')) return path;
  try {
    return decodeURI(path);
  } catch {
    return path;
  }
}

const PUBLIC =
  /^\/(?:health\/(?:live|ready|region)|docs(?:\/(?:json|index\.html|LICENSE|swagger-ui-init\.js|docs\/swagger-ui-init\.js|\*)?)?)$/;

/**
 * Returns whether a route is a built-in health check or part of the API documentation. These routes contain no user data, and
 * bypass authentication and admission control. Custom routes under the same paths are not public.
 * @param route a Fastify route pattern, such as `/v1/films/:filmId`
 */
export const isPublic = (route: string): boolean => PUBLIC.test(route);
