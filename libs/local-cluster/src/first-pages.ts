/**
 * Waits until the gateways show a catalog that was just loaded. They prepare themselves when they start, but a new cluster has no films then.
 * A gateway that takes too long is left alone.
 */
import { setTimeout as delay } from 'node:timers/promises';

const PAUSE_MS = 100;
const LIMIT_MS = 10_000;

/** @param urls of the gateways   @param filmsWithGenre how many the catalog has, at least   @param token for a service, if the gateways want one */
export async function firstPages(
  urls: readonly string[],
  filmsWithGenre: number,
  ending: AbortSignal,
  token: string | null = null,
): Promise<void> {
  const signal = AbortSignal.any([ending, AbortSignal.timeout(LIMIT_MS)]);
  const headers: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` };
  const ask = async (url: string): Promise<any> => (await fetch(url, { signal, headers })).json();
  for (const url of urls) {
    const isWhole = async (): Promise<boolean> => {
      const { items = [] } = await ask(`${url}/v1/genres`);
      const known = (items as { readonly count: number }[]).reduce((sum, { count }) => sum + count, 0);
      const { degraded } = await ask(`${url}/v1/users/warm-up/home?rows=12`);
      return known >= filmsWithGenre && degraded?.length === 0;
    };
    while (!signal.aborted && !(await isWhole().catch(() => false))) await delay(PAUSE_MS);
  }
}
