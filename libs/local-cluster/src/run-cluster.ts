import path from 'node:path';
import { readClusterFile } from '@app/cluster-admin';
import type { ClusterConfiguration, Environment } from '@app/environment';
import { nodeVersionProblem, onStopSignals } from '@app/runtime';
import { CommandError, type Output } from '@app/terminal';
import { announcementOf } from './announcement.js';
import { cassandraOptionsOf } from './cassandra/cassandra-options.js';
import { layoutFor } from './data/data-directory.js';
import { restoreCluster } from './data/restore-cluster.js';
import { filmLoading } from './film-loading.js';
import { entriesIn } from './supervisor/entries.js';
import { Supervisor } from './supervisor/supervisor.js';

/** Runs a local cluster until this process receives a stop signal. */
export async function runCluster(
  configuration: ClusterConfiguration,
  { build, environment, output }: { readonly build: string; readonly environment: Environment; readonly output: Output },
): Promise<void> {
  const say = output.print;
  const programs = path.join(build, 'apps');
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== null) throw new CommandError(problem);
  const {
    port,
    dataDirectory,
    fresh,
    restore,
    backupKey: keyFile = null,
    survive,
    faults,
    tls,
    auth,
    console: withConsole,
    cors,
    logLevel,
  } = configuration;
  if (restore !== undefined) {
    const { isGiven } = configuration;
    const layout = {
      ...(isGiven.zones && { zones: configuration.zones }),
      ...(isGiven.nodesPerZone && { nodesPerZone: configuration.nodesPerZone }),
    };
    await restoreCluster({ ...restore, keyFile, dataDirectory, layout }, output);
  }
  const { engine, contactPoints, migrateTo } = configuration;
  const migration = migrateTo === undefined ? null : { from: engine, contactPoints: contactPoints! };
  const cassandra = migration === null ? await cassandraOptionsOf(configuration, environment, say) : null;
  // After a migration, the directory also has store nodes.
  const hasStores = cassandra !== null && !fresh && readClusterFile(dataDirectory)?.hadBothEngines === true;
  const { zones, nodesPerZone } = { ...layoutFor(configuration), ...(cassandra && !hasStores && { nodesPerZone: 1 }) };
  const supervisor = new Supervisor({
    zones,
    nodesPerZone,
    port,
    dataDirectory,
    fresh,
    ...(auth !== undefined && { auth }),
    ...(survive !== undefined && { survive }),
    ...(tls !== undefined && { tls }),
    // Three Cassandra nodes that start at once on a small machine take longer than store nodes.
    ...(cassandra && { cassandra, startTimeoutMs: 300_000 }),
    ...(migration && { migration }),
    entries: entriesIn(programs),
    build: build,
    ...(withConsole && { console: path.join(programs, 'console'), tv: path.join(programs, 'tv') }),
    environment: { ...environment, TRIPTYCH_CORS: cors, TRIPTYCH_LOG_LEVEL: logLevel, TRIPTYCH_FAULTS: faults ? 'on' : 'off' },
    say,
    ...filmLoading(build, cassandra, say),
  });
  const stopped = stoppedBySignal(supervisor, say);
  say(
    `Starting a cluster with --zones ${zones} ${cassandra === null ? `--nodes-per-zone ${nodesPerZone}` : '--engine cassandra'} ...`,
  );
  try {
    await supervisor.launch();
  } catch (error) {
    if (!stopped.asked) throw error;
    await stopped.done;
    return;
  }
  for (const line of announcementOf(supervisor)) say(line);
  say('\nready');
  await stopped.done;
  say('stopped');
  return;
}

/** The first signal stops the cluster in order; the second kills it. */
function stoppedBySignal(supervisor: Supervisor, say: (line: string) => void): { asked: boolean; readonly done: Promise<void> } {
  let finish: (stopping: Promise<unknown>) => void;
  const stopped = {
    asked: false,
    done: new Promise<void>((resolve) => (finish = (stopping) => resolve(stopping.then(() => {})))),
  };
  const stop = () => {
    stopped.asked = true;
    say('\nStopping ... press Ctrl-C again to kill all processes.');
    finish(supervisor.stop());
  };
  onStopSignals(stop, () => void supervisor.stopAtOnce());
  return stopped;
}
