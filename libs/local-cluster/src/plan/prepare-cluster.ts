/** The steps of a start that come before any process: opening the data directory, and planning the processes and their ports. */
import { CommandError } from '@app/terminal';
import type { ClusterOptions } from '../supervisor/cluster-options.js';
import { NO_CHANGES, strongestSurvival, zoneLossProblem } from '@app/cluster-admin';
import { openDataDirectory, type DataDirectory } from '../data/data-directory.js';
import { GrowingPlan } from './growing-plan.js';
import { withCassandra } from '../cassandra/local-cassandra.js';
import { planOnPorts } from './plan-on-ports.js';

type Say = (line: string) => void;

/** Locks the directory; the caller releases it. @throws CommandError if the layout cannot survive what it must, or the directory cannot be used */
export async function openClusterDirectory(options: ClusterOptions, say: Say): Promise<DataDirectory> {
  const { zones, nodesPerZone, survive, fresh = false, cassandra, migration } = options;
  const layout = { zones, nodesPerZone };
  const weakness = cassandra?.contactPoints ? null : zoneLossProblem(layout);
  if (weakness !== null && survive === 'zone') throw new CommandError(weakness);
  if (weakness !== null) say(`warning: ${weakness}`);
  return openDataDirectory({
    path: options.dataDirectory,
    layout,
    fresh,
    ...(cassandra && { cassandra }),
    ...(migration && { migration }),
  });
}

/** A cluster that has run before keeps its store nodes and the loss that it must survive. @throws CommandError if a port cannot be used */
export async function planStart(options: ClusterOptions, { path, previous }: DataDirectory, say: Say): Promise<GrowingPlan> {
  const { zones, nodesPerZone, survive, port, cassandra } = options;
  const layout = { zones, nodesPerZone };
  const changes = previous?.changes ?? NO_CHANGES;
  const aim = previous?.survive ?? survive ?? strongestSurvival(layout);
  if (survive !== undefined && survive !== aim) {
    say(`warning: ignoring --survive ${survive}: this cluster was created with --survive ${aim}, which only --fresh can change`);
  }
  const plan = await planOnPorts(
    layout,
    { port, dataDirectory: path, hasConsole: options.console !== undefined },
    { changes, survive: aim },
  );
  return new GrowingPlan(cassandra === undefined ? plan : withCassandra(plan, cassandra), changes, path);
}
