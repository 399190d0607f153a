/** The startup steps before any process runs: opening the data directory and its keys, and planning the processes. */
import { releaseIn } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { type ClusterAuth, openAuth } from '../access/cluster-auth.js';
import { ClusterTls } from '../access/cluster-tls.js';
import { withCassandra } from '../cassandra/local-cassandra.js';
import type { ClusterOptions } from '../cluster-options.js';
import { engineWarning } from '../data/current-engine.js';
import { openDataDirectory, type DataDirectory } from '../data/data-directory.js';
import type { MeasuredProcess } from '../monitoring/metrics-targets.js';
import { serveSupervisorMetrics } from '../monitoring/supervisor-metrics.js';
import { KeptBuilds } from '../restarts/kept-builds.js';
import type { Lifecycle } from '../startup/lifecycle.js';
import { HOST, NO_CHANGES, strongestSurvival, zoneLossProblem } from './cluster-plan.js';
import { GrowingPlan } from './growing-plan.js';
import { planOnPorts } from './plan-on-ports.js';

export interface PreparedCluster {
  readonly directory: DataDirectory;
  readonly auth: ClusterAuth;
  readonly layout: GrowingPlan;
  /** Null if the cluster keeps no copies of builds. */
  readonly builds: KeptBuilds | null;
  readonly tls: ClusterTls;
  /** The supervisor's own metrics port. */
  readonly metrics: MeasuredProcess;
}

/** The lifecycle releases what has been opened, even if a later step fails. */
export async function prepareCluster(
  options: ClusterOptions,
  lifecycle: Lifecycle,
  print: (line: string) => void,
): Promise<PreparedCluster> {
  const { build } = options;
  const directory = await openClusterDirectory(options, print);
  lifecycle.onStop(() => directory.release());
  const { clusterId, path: dataDirectory, previous } = directory;
  const auth = await openAuth(directory, options.environment ?? process.env, options.auth, print);
  const layout = await planStart(options, directory, print);
  const builds = build !== undefined && releaseIn(build) !== null ? new KeptBuilds(directory.builds, build, previous) : null;
  const tls = new ClusterTls({ directory: directory.certificates, clusterId }, options.tls ?? previous?.tls ?? 'off', print);
  lifecycle.onStop(() => tls.close());
  if (options.hasCache && tls.mode !== 'off') print(`warning: TLS does not cover the local caches, which listen on ${HOST}`);
  const metrics = await serveSupervisorMetrics({ clusterId, release: builds?.ownRelease ?? null, dataDirectory, print });
  lifecycle.onStop(() => metrics.close());
  return { directory, auth, layout, builds, tls, metrics };
}

/**
 * Opens and locks the directory. The caller must release it.
 * @throws CommandError if the layout cannot survive the required failure, or the directory cannot be used
 */
async function openClusterDirectory(options: ClusterOptions, print: (line: string) => void): Promise<DataDirectory> {
  const { dataDirectory: path, survive, fresh = false, storeId, cassandra, migration } = options;
  const weakness = cassandra?.contactPoints ? null : zoneLossProblem(options);
  if (weakness !== null && survive === 'zone') throw new CommandError(weakness);
  if (weakness !== null) print(`warning: ${weakness}`);
  const directory = await openDataDirectory({ path, layout: options, fresh, storeId, cassandra, migration });
  const warning = engineWarning(directory, options);
  if (warning !== null) print(`warning: ${warning}`);
  for (const name of directory.ended) print(`killed ${name}, which an earlier run had left behind`);
  return directory;
}

/**
 * Plans the processes. An existing cluster keeps its store nodes, its region's name and its `--survive`.
 * @throws CommandError if a port cannot be used
 */
async function planStart(
  options: ClusterOptions,
  { path, previous }: DataDirectory,
  print: (line: string) => void,
): Promise<GrowingPlan> {
  const { zones, nodesPerZone, hasCache, port, cassandra } = options;
  const changes = previous?.changes ?? NO_CHANGES;
  const survive = previous?.survive ?? options.survive ?? strongestSurvival(options);
  if (options.survive !== undefined && options.survive !== survive) {
    const reason = `this cluster was created with --survive ${survive}, which only --fresh can change`;
    print(`warning: ignoring --survive ${options.survive}: ${reason}`);
  }
  const ports = { port, dataDirectory: path, hasConsole: options.console !== undefined };
  const region = previous?.processes[0]?.region ?? options.region;
  const plan = await planOnPorts({ zones, nodesPerZone, hasCache }, ports, { changes, survive, region });
  return new GrowingPlan(cassandra === undefined ? plan : withCassandra(plan, cassandra), changes, path);
}
