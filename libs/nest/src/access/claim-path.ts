/** Looks up a token claim by its configured name. */

export type Claims = Readonly<Record<string, unknown>>;

/**
 * Returns the claim, or undefined if it is absent. Dots separate the levels of a path (`realm_access.roles`), but can also occur
 * in a name (`https://tv.example/roles`). At each level, the longest matching name is tried first, so dots need no escaping.
 */
export function claimAt(claims: unknown, path: string): unknown {
  if (typeof claims !== 'object' || claims === null) return undefined;
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const name = path.slice(0, end);
    if (!Object.hasOwn(claims, name)) continue;
    const value = (claims as Claims)[name];
    const found = end === path.length ? value : claimAt(value, path.slice(end + 1));
    if (found !== undefined) return found;
  }
  return undefined;
}
