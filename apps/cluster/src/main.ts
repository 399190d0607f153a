/** `npm start`: runs a local cluster until Ctrl-C. */
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { clusterConfiguration, ConfigurationError } from '@app/environment';
import { CommandError, commandTo } from '@app/terminal';
import { onStopSignals, nodeVersionProblem } from '@app/runtime';
import {
  announcementOf,
  restoreCluster,
  cassandraOptionsOf,
  layoutFor,
  entriesIn,
  filmLoading,
  Supervisor,
} from '@app/local-cluster';
import { readClusterFile } from '@app/cluster-admin';

/** This file is dist/apps/cluster/main.js. */
const programs = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

const USAGE = `usage: ${commandTo('start', '[options]')}
  --zones N, --nodes-per-zone N    1 to 9; default: as the data directory has them, else 3 zones of 2 store nodes
  --port N                         the first port; 0 chooses free ones; default: 3000
  --data DIR                       default: .triptych
  --fresh                          deletes all data of an earlier cluster first
  --restore DIR [--at TIME]        creates the cluster from a backup, with the lists of TIME or the latest
  --key FILE                       with --restore: the key of an encrypted backup
  --survive zone|node|nothing      the loss that the cluster must survive; default: the largest that the layout can
  --faults                         allows fault injection, by a drill or from the console
  --tls                            TLS between processes; default: as in the last run, at first without
  --auth                           serves only requests with a token: ${commandTo('token', 'ann')} prints one
  --console on|off                 serves the console and the TV; default: on
  --engine triptych|cassandra      what keeps the lists; default: triptych, the store nodes
  --contact-points HOST:PORT,...   with --engine cassandra: the Cassandra to use; default: a local one is started
  --migrate-to triptych|cassandra  the other engine, if lists are to move there; needs --contact-points`;

const say = (line: string) => console.log(line);
// The reader may be gone: a closed terminal, or `| head`. The cluster keeps running.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

async function main(): Promise<number> {
  if (process.argv.includes('--help')) {
    say(USAGE);
    return 0;
  }
  const problem = nodeVersionProblem(process.versions.node);
  if (problem !== null) throw new CommandError(problem);
  const configuration = clusterConfiguration(process.argv.slice(2), process.env);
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
    await restoreCluster({ ...restore, keyFile, dataDirectory, layout, say });
  }
  const { engine, contactPoints, migrateTo } = configuration;
  const migration = migrateTo === undefined ? null : { from: engine, contactPoints: contactPoints! };
  const cassandra = migration === null ? await cassandraOptionsOf(configuration, process.env, say) : null;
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
    build: path.dirname(programs),
    ...(withConsole && { console: path.join(programs, 'console'), tv: path.join(programs, 'tv') }),
    environment: { ...process.env, TRIPTYCH_CORS: cors, TRIPTYCH_LOG_LEVEL: logLevel, TRIPTYCH_FAULTS: faults ? 'on' : 'off' },
    say,
    ...filmLoading(path.dirname(programs), cassandra, say),
  });
  const stopped = stoppedBySignal(supervisor);
  say(
    `Starting a cluster with --zones ${zones} ${cassandra === null ? `--nodes-per-zone ${nodesPerZone}` : '--engine cassandra'} ...`,
  );
  try {
    await supervisor.launch();
  } catch (error) {
    if (!stopped.asked) throw error;
    await stopped.done;
    return 0;
  }
  for (const line of announcementOf(supervisor)) say(line);
  say('\nready');
  await stopped.done;
  say('stopped');
  return 0;
}

/** The first signal stops the cluster in order; the second kills it. */
function stoppedBySignal(supervisor: Supervisor): { asked: boolean; readonly done: Promise<void> } {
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

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  console.error(`triptych: ${error.message}`);
  process.exitCode = 1;
}
