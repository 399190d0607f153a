import { waitUntil } from '@app/runtime';

const POLL_MS = 100;
const TIMEOUT_MS = 10_000;

/**
 * Waits until every gateway serves a newly loaded catalog, for at most 10 seconds in total. A gateway reads the catalog when it
 * starts, but a new cluster may have no films yet at that time.
 * @param filmsWithGenre the minimum number of films that the genres must contain
 * @param token an access token, if the gateways require one
 */
export async function waitForCatalog(
  urls: readonly string[],
  filmsWithGenre: number,
  interrupt: AbortSignal,
  token: string | null = null,
): Promise<void> {
  const signal = AbortSignal.any([interrupt, AbortSignal.timeout(TIMEOUT_MS)]);
  const headers: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` };
  const get = async <Body>(url: string): Promise<Body> => (await fetch(url, { signal, headers })).json() as Promise<Body>;
  for (const url of urls) {
    const isComplete = async (): Promise<boolean> => {
      const { items = [] } = await get<{ items?: { count: number }[] }>(`${url}/v1/genres`);
      const known = items.reduce((sum, { count }) => sum + count, 0);
      const { degraded } = await get<{ degraded?: unknown[] }>(`${url}/v1/users/warm-up/home?rows=12`);
      return known >= filmsWithGenre && degraded?.length === 0;
    };
    await waitUntil(() => isComplete().catch(() => false), { intervalMs: POLL_MS, signal, onAbort: () => {} });
  }
}
