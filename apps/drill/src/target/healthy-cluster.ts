import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { CommandError, commandTo } from '@app/terminal';
import { processesNamed, tryAdmin } from './cluster-processes.js';

/** @throws CommandError if a process is not running or already has an injected fault, which would distort the verdict */
export async function requireHealthy(
  cluster: Pick<ClusterConnection, 'admin'>,
  processes: readonly ProcessRecord[],
): Promise<void> {
  const problemsOf = async (process: ProcessRecord): Promise<string[]> => {
    if (process.state !== 'running') return [`${process.name} is ${process.state}`];
    // A process without fault injection rejects this call.
    const listed = process.adminPort === null ? null : await tryAdmin<{ faults: unknown[] }>(cluster, process, 'faults');
    return listed?.faults.length ? [`${process.name} has an injected fault`] : [];
  };
  const problems = (await Promise.all(processesNamed('all', processes).map(problemsOf))).flat();
  if (problems.length === 0) return;
  throw new CommandError(
    `a drill needs a healthy cluster, but ${problems.join(', ')}. Heal the zone in the console, or use ${commandTo('process', 'start|resume')}`,
  );
}
