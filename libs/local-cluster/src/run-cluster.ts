/** `triptych start`: runs a local cluster in the foreground. */
import { statSync } from 'node:fs';
import path from 'node:path';
import { readClusterFile } from '@app/cluster-admin';
import type { ClusterConfiguration, Environment } from '@app/environment';
import { nodeVersionProblem, onStopSignals } from '@app/runtime';
import { CommandError, type Output, UsageError } from '@app/terminal';
import { prepareCassandra } from './cassandra/local-cassandra.js';
import type { ClusterOptions } from './cluster-options.js';
import { layoutFor } from './data/data-directory.js';
import { restoreCluster } from './data/restore-cluster.js';
import type { ClusterHandle } from './local-cluster.js';
import { requireMemcached } from './plan/local-cache.js';
import { type LocalRegions, openRegions, regionCountFor } from './regions/local-regions.js';
import { announcementOf } from './startup/announcement.js';
import { catalogLoading, withoutSamples } from './startup/catalog-loading.js';
import { entriesIn } from './supervisor/entries.js';

export interface RunPorts {
  /** The directory of the build to run. */
  readonly build: string;
  readonly environment: Environment;
  readonly output: Output;
}

/**
 * Resolves when the cluster has stopped. The first stop signal stops it gracefully, and a second one kills its processes.
 * @param whenReady runs once the cluster is ready, and must end when `stopping` is aborted. If it fails, the cluster stops.
 */
export async function runCluster(
  configuration: ClusterConfiguration,
  ports: RunPorts,
  whenReady = async (cluster: ClusterHandle, _stopping: AbortSignal): Promise<void> =>
    announce(cluster, ports.output, configuration.application !== undefined),
): Promise<void> {
  const { print } = ports.output;
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== null) throw new CommandError(problem);
  const { restore, backupKey: keyFile = null, dataDirectory, isGiven, zones, nodesPerZone, application } = configuration;
  if (application !== undefined && statSync(application, { throwIfNoEntry: false })?.isFile() !== true)
    throw new UsageError(`--gateway ${application} is not a file: build the application first`);
  if (configuration.hasCache) requireMemcached(ports.environment);
  if (restore !== undefined) {
    const layout = { ...(isGiven.zones && { zones }), ...(isGiven.nodesPerZone && { nodesPerZone }) };
    await restoreCluster({ ...restore, timeOption: 'TRIPTYCH_RESTORE_AT', keyFile, dataDirectory, layout }, ports.output);
  }
  const options = await optionsOf(configuration, ports);
  const nodes = options.cassandra ? '--engine cassandra' : `--nodes-per-zone ${options.nodesPerZone}`;
  const regions = regionCountFor(configuration);
  print(`Starting a cluster with ${regions > 1 ? `--regions ${regions} ` : ''}--zones ${options.zones} ${nodes} ...`);
  const opening = openRegions({ ...options, regions, regionDelayMs: configuration.regionDelayMs });
  const whenOpen = (action: (cluster: LocalRegions) => Promise<unknown>): Promise<unknown> => opening.then(action, () => {});
  const stopping = new AbortController();
  const stopped = new Promise((resolve) => {
    const stop = (): void => {
      stopping.abort();
      print('\nStopping ... press Ctrl-C again to kill all processes.');
      resolve(whenOpen((cluster) => cluster.stop()));
    };
    onStopSignals(stop, () => void whenOpen((cluster) => cluster.stopAtOnce()));
  });
  try {
    const cluster = await opening;
    if (stopping.signal.aborted) {
      await stopped;
      return;
    }
    await cluster.launch();
    await whenReady(cluster.regions[0]!, stopping.signal).catch((error: unknown) => {
      if (!stopping.signal.aborted) throw error;
    });
  } catch (error) {
    if (stopping.signal.aborted) {
      await stopped;
      return;
    }
    await whenOpen((cluster) => cluster.stop());
    throw error;
  }
  await stopped;
  print('stopped');
}

export function announce(cluster: ClusterHandle, { print }: Output, isOwnGateway: boolean): void {
  for (const line of [...announcementOf(cluster, isOwnGateway), '', 'ready']) print(line);
}

async function optionsOf(configuration: ClusterConfiguration, { build, environment, output }: RunPorts): Promise<ClusterOptions> {
  const { port, dataDirectory, fresh, survive, tls, auth, engine, contactPoints, migrateTo, cors, logLevel, faults } =
    configuration;
  const programs = path.join(build, 'apps');
  const migration = migrateTo && { from: engine, contactPoints: contactPoints! };
  const cassandra = engine === 'cassandra' && !migration ? await prepareCassandra(contactPoints, environment, output) : undefined;
  // After a migration, the directory of a Cassandra cluster also contains store nodes. The layout must then keep their number.
  const hasStores = !cassandra || (!fresh && readClusterFile(dataDirectory)?.hadBothEngines === true);
  const hasFilms = !(configuration.application && configuration.withoutSamples);
  const settings = { port, dataDirectory, fresh, survive, tls, auth, cassandra, migration, build, output };
  return {
    ...layoutFor(configuration),
    ...settings,
    hasCache: configuration.hasCache,
    ...(!hasStores && { nodesPerZone: 1 }),
    // Allow more time, because three Cassandra nodes that start together on a small machine are slower than store nodes.
    ...(cassandra && { startTimeoutMs: 300_000 }),
    entries: entriesIn(programs),
    application: configuration.application,
    ...(configuration.console && { console: path.join(programs, 'console') }),
    ...(configuration.console && hasFilms && { tv: path.join(programs, 'tv') }),
    environment: { ...environment, TRIPTYCH_CORS: cors, TRIPTYCH_LOG_LEVEL: logLevel, TRIPTYCH_FAULTS: faults ? 'on' : 'off' },
    ...(configuration.withoutSamples ? withoutSamples() : catalogLoading(output)),
  };
}
