/** Loads the film catalog while a cluster starts. A failure only prints a warning: lists work without it, and the next start loads what is missing. */
import { cassandraDriverIn, connectCassandraStore } from '@app/cassandra-store';
import { zoneId } from '@app/contracts';
import { readFilms } from '@app/films';
import { cassandraConnectionOf } from './cassandra/cassandra-options.js';
import { loadCatalog } from '@app/cluster-admin';
import type { ClusterOptions, ServingCluster } from './supervisor/cluster-options.js';
import { firstPages } from './first-pages.js';
import type { CassandraOptions } from './cassandra/local-cassandra.js';

/** Returns the supervisor's `preload` and `load` for one start. @param build the directory that scripts/build.mjs makes   @param cassandra null if store nodes keep the lists */
export function filmLoading(
  build: string,
  cassandra: CassandraOptions | null,
  say: (line: string) => void,
): Required<Pick<ClusterOptions, 'preload' | 'load'>> {
  let loadedCount = 0;
  const loadFilms = async ({ clusterId, plan, network }: ServingCluster, ending: AbortSignal): Promise<void> => {
    const seeds = plan.processes.filter(({ role }) => role === 'store');
    const connect =
      cassandra === null
        ? {}
        : {
            connect: () =>
              connectCassandraStore({ ...cassandraConnectionOf(plan, cassandra, process.env), open: cassandraDriverIn(build) }),
          };
    loadedCount = await loadCatalog(
      { clusterId, zone: seeds[0]?.zone ?? zoneId(''), seeds, network: network(), say, ...connect },
      ending,
    );
    if (loadedCount > 0) say(`Loaded ${loadedCount} films into the catalog.`);
  };
  return {
    // If this fails, `load` tries again, and warns if that fails too.
    preload: (cluster, ending) => loadFilms(cluster, ending).catch(() => {}),
    load: async (cluster, ending) => {
      try {
        if (loadedCount === 0) await loadFilms(cluster, ending);
        // Without a token nobody can see whether the pages are complete.
        if (loadedCount > 0 && !cluster.hasIdentityProvider) await untilShown(cluster, ending);
      } catch (error) {
        if (!ending.aborted)
          say(`warning: the film catalog is incomplete; the next start tries again: ${(error as Error).message}`);
      }
    },
  };
}

async function untilShown(cluster: ServingCluster, ending: AbortSignal): Promise<void> {
  const gateways = cluster.plan.processes
    .filter(({ role }) => role === 'gateway')
    .map(({ host, port }) => `http://${host}:${port}`);
  const token = cluster.hasAuth ? await cluster.tokenFor({ user: 'warm-up' }) : null;
  await firstPages(gateways, readFilms().filter(({ genre }) => genre !== null).length, ending, token);
}
