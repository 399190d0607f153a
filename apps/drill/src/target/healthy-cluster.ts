/** A drill begins with a healthy cluster: whatever was broken before would count against the cluster. */
import { CommandError, commandTo } from '@app/terminal';
import type { ClusterProcess, ClusterTarget } from './cluster-target.js';

/** @throws CommandError with the processes that do not run, or that have faults injected */
export async function requireHealthy(cluster: Pick<ClusterTarget, 'admin'>, processes: readonly ClusterProcess[]): Promise<void> {
  const harms = await Promise.all(
    processes
      .filter(({ role }) => role !== 'round-robin')
      .map(async (process) => {
        const { name, state, adminPort } = process;
        if (state !== 'running') return `${name} is ${state}`;
        // Without fault injection the call is refused.
        const answer =
          adminPort === null
            ? null
            : ((await cluster.admin('GET', process, 'faults').catch(() => null)) as {
                readonly faults: readonly unknown[];
              } | null);
        return answer === null || answer.faults.length === 0 ? null : `${name} has an injected fault`;
      }),
  );
  const found = harms.filter((harm) => harm !== null);
  if (found.length === 0) return;
  throw new CommandError(
    `a drill needs a healthy cluster, and here ${found.join(', ')}. Heal the zone in the console, or start or resume these processes with ${commandTo('cluster')}`,
  );
}
