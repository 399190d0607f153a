/** Fills data directories directly with fill-store.ts, using one process per node. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { ringMembersOf } from '../libs/local-cluster/src/plan/cluster-plan.js';
import { endWithParent } from '../test/support/child-processes.js';
import type { Bench } from './bench.js';
import type { StoreFilled, StoreFilling } from './fill-store.js';
import type { TriptychServer } from './targets.js';

export async function fillStore({ programs, log }: Pick<Bench, 'programs' | 'log'>, filling: StoreFilling): Promise<number> {
  const filled = promisify(execFile)(process.execPath, [path.join(programs, 'bench', 'fill-store.js'), JSON.stringify(filling)]);
  endWithParent(filled.child);
  createInterface(filled.child.stderr!).on('line', log);
  return (JSON.parse((await filled).stdout) as StoreFilled).favorites;
}

/**
 * Writes a list for every user to all its replicas. Also takes checkpoints, so that the nodes do not take them during a
 * measurement.
 */
export async function fillCluster(
  bench: Bench,
  { name: server, cluster }: TriptychServer,
  users: number,
  films: number,
  lists: StoreFilling['lists'] = 'same',
): Promise<void> {
  const { clusterId, plan } = cluster;
  const ring = { members: ringMembersOf(plan), replicationFactor: plan.replicationFactor };
  const stores = plan.processes.filter(({ role }) => role === 'store');
  await cluster.stop('store');
  await Promise.all(
    stores.map(async ({ name, dataDirectory }) => {
      const favorites = await fillStore(bench, { directory: dataDirectory!, clusterId, nodeId: name, users, films, lists, ring });
      bench.log(`${server}: ${name} holds ${favorites} favorites`);
    }),
  );
  await cluster.start('store');
}
