/**
 * Kills processes that an earlier supervisor left behind, because two processes that use the same data would corrupt it. A
 * process is left behind if it is paused while both the supervisor and its guard (orphan-guard.ts) are killed.
 *
 * The pids in cluster.json may have been reused, so a process is killed only if its environment names this cluster and node. On
 * systems without /proc nothing is killed, and the start fails because the process still holds its port.
 */
import { readFileSync } from 'node:fs';
import type { ClusterRecord } from '@app/cluster-admin';
import { waitUntil } from '@app/runtime';
import { CommandError } from '@app/terminal';

const EXIT_TIMEOUT_MS = 10_000;

export async function killLeftovers(previous: ClusterRecord): Promise<string[]> {
  const leftovers = previous.processes.flatMap(({ name, pid }) =>
    pid !== null && isOurs(pid, previous.clusterId, name) ? [{ name, pid }] : [],
  );
  for (const { pid } of leftovers) process.kill(pid, 'SIGKILL');
  const survivor = (): string | null => {
    const found = leftovers.find(({ name, pid }) => isOurs(pid, previous.clusterId, name));
    return found === undefined ? null : `${found.name} from an earlier run (pid ${found.pid})`;
  };
  await waitUntil(survivor, {
    intervalMs: 10,
    timeoutMs: EXIT_TIMEOUT_MS,
    onTimeout: (description) => {
      throw new CommandError(`${description} cannot be killed`);
    },
  });
  return leftovers.map(({ name }) => name);
}

function isOurs(pid: number, clusterId: string, name: string): boolean {
  let environment: string;
  try {
    environment = readFileSync(`/proc/${pid}/environ`, 'utf8');
  } catch {
    return false;
  }
  const settings = new Set(environment.split('\0'));
  return settings.has(`TRIPTYCH_CLUSTER_ID=${clusterId}`) && settings.has(`TRIPTYCH_NODE_ID=${name}`);
}
