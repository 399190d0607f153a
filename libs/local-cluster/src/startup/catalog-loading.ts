import { readFilms } from '@app/films';
import type { Output } from '@app/terminal';
import type { DataLoader } from '../cluster-options.js';
import { declineSamples, loadCatalog } from './catalog-loader.js';
import { waitForCatalog } from './wait-for-catalog.js';

/**
 * Returns the hooks that load the film catalog during one start. A failure is only a warning, because lists work without the catalog
 * and the next start loads the missing films.
 */
export function catalogLoading(output: Output): Record<'preload' | 'load', DataLoader> {
  let count = 0;
  const loadFilms: DataLoader = async ({ connection }, signal) => {
    count = await loadCatalog(connection, output, signal);
    if (count > 0) output.print(`Loaded ${count} films into the catalog.`);
  };
  const loadAndWait: DataLoader = async (cluster, signal) => {
    if (count === 0) await loadFilms(cluster, signal);
    // With an external identity provider, there is no token for checking the gateways.
    if (count === 0 || cluster.hasIdentityProvider) return;
    const gateways = (await cluster.connection.status()).processes.filter(({ role }) => role === 'gateway');
    const urls = gateways.map(({ host, port }) => `http://${host}:${port}`);
    const token = cluster.hasAuth ? await cluster.tokenFor({ user: 'warm-up' }) : null;
    await waitForCatalog(urls, readFilms().filter(({ genre }) => genre !== null).length, signal, token);
  };
  return {
    // If this fails, `load` tries again.
    preload: (cluster, signal) => loadFilms(cluster, signal).catch(() => {}),
    load: (cluster, signal) =>
      loadAndWait(cluster, signal).catch((error: Error) => {
        if (!signal.aborted)
          output.print(`warning: the film catalog is incomplete; the next start tries again: ${error.message}`);
      }),
  };
}

/** Returns the hook for a start without the sample films. A failure aborts the start, because the next start would load them. */
export const withoutSamples = (): Record<'load', DataLoader> => ({
  load: ({ connection }, signal) => declineSamples(connection, signal),
});
