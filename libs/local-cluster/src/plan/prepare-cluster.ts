/** The startup steps before any process runs: opening the data directory, and planning the processes and their ports. */
import { CommandError } from '@app/terminal';
import { withCassandra } from '../cassandra/local-cassandra.js';
import type { ClusterOptions } from '../cluster-options.js';
import { engineWarning } from '../data/current-engine.js';
import { openDataDirectory, type DataDirectory } from '../data/data-directory.js';
import { NO_CHANGES, strongestSurvival, zoneLossProblem } from './cluster-plan.js';
import { GrowingPlan } from './growing-plan.js';
import { planOnPorts } from './plan-on-ports.js';

/**
 * Opens and locks the directory. The caller must release it.
 * @throws CommandError if the layout cannot survive the required failure, or the directory cannot be used
 */
export async function openClusterDirectory(options: ClusterOptions, print: (line: string) => void): Promise<DataDirectory> {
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
export async function planStart(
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
