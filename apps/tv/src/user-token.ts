/** Fetches a user token for the gateways from the console, which issues the tokens of a local cluster. */

/** @param consoleToken null if the page was opened without it, in which case requests are unauthenticated */
export async function userToken(consoleToken: string | null, user: string): Promise<string | null> {
  if (consoleToken === null) return null;
  const response = await fetch(`/console/users/${encodeURIComponent(user)}/token`, {
    headers: { authorization: `Bearer ${consoleToken}` },
    cache: 'no-store',
  });
  return ((await response.json()) as { readonly token?: string }).token || null;
}
