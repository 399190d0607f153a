/** Gets the token that gateways with access control want to see, from the console, which issues those of a local cluster. */

/** @param consoleToken null: this page was opened without it, and stays a stranger to the gateways */
export async function userToken(consoleToken: string | null, user: string): Promise<string | null> {
  if (consoleToken === null) return null;
  const response = await fetch(`/console/users/${encodeURIComponent(user)}/token`, {
    headers: { authorization: `Bearer ${consoleToken}` },
    cache: 'no-store',
  });
  return ((await response.json()) as { readonly token?: string }).token || null;
}
