import { ADMIN_API } from '@app/admin-api';
import {
  type ClusterConnection,
  type ProcessRecord,
  surveyCluster,
  survivalVerdict,
  verdictLines,
  waitForVerdict,
} from '@app/cluster-admin';
import { CommandError, commandTo, type Output } from '@app/terminal';
import { processesNamed, tryAdmin } from './cluster-processes.js';

/** @throws CommandError if a process is not running or already has an injected fault, which would distort the verdict */
export async function requireHealthy(
  cluster: Pick<ClusterConnection, 'admin'>,
  processes: readonly ProcessRecord[],
): Promise<void> {
  const problemsOf = async (process: ProcessRecord): Promise<string[]> => {
    if (process.state !== 'running') return [`${process.name} is ${process.state}`];
    // A process without fault injection rejects this call.
    const listed = process.adminPort === null ? null : await tryAdmin(cluster, process, ADMIN_API.faults);
    return listed?.faults.length ? [`${process.name} has an injected fault`] : [];
  };
  const problems = (await Promise.all(processesNamed('all', processes).map(problemsOf))).flat();
  if (problems.length === 0) return;
  throw new CommandError(
    `a drill needs a healthy cluster, but ${problems.join(', ')}. Heal the zone in the console, or use ${commandTo('process', 'start|resume')}`,
  );
}

const HEALTHY_WITHIN_MS = 15_000;

/**
 * Returns the processes of a deployment that are healthy, and warns about the others.
 * @param mustSurvive whether to require the positive verdict of `triptych status`, without which a fault would be an outage
 * @throws CommandError if the deployment is unreachable, or lacks the required verdict
 */
export async function readyProcesses(
  cluster: Pick<ClusterConnection, 'admin' | 'status'>,
  mustSurvive: boolean,
  output: Output,
  withinMs: number = HEALTHY_WITHIN_MS,
): Promise<ProcessRecord[]> {
  const check = async () => {
    const survey = await surveyCluster(cluster);
    const processes = survey.record.processes.map((process): ProcessRecord =>
      survey.gateways.get(process.name)?.isEmbedded ? { ...process, isEmbedded: true } : process,
    );
    return { processes, verdict: survivalVerdict(survey) };
  };
  const { processes, verdict } = await waitForVerdict(check, mustSurvive ? withinMs : 0, output);
  if (mustSurvive && !verdict.ok)
    throw new CommandError(
      verdictLines(verdict, 'the drill will not inject a fault, because that could cause an outage: ').join('\n'),
    );
  for (const { detail } of verdict.findings) output.warn(`${detail}; the drill ignores this process`);
  return processes.filter(({ name }) => !verdict.findings.some(({ process }) => process === name));
}
