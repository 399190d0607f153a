/** Finds a claim of a token by the name that an operator has configured. */

export type Claims = Readonly<Record<string, unknown>>;

/**
 * Dots separate the levels of a path (`realm_access.roles`), but also occur in names (`https://tv.example/roles`). So at each level the
 * longest name that the token has is tried first, and nothing needs escaping.
 * @returns undefined if there is no such claim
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
