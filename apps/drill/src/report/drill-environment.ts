/** Records the conditions of a run, so that it can be compared and repeated. */
import { spawnSync } from 'node:child_process';
import { availableParallelism, cpus, loadavg, release, totalmem, type as systemType } from 'node:os';
import { ADMIN_API } from '@app/admin-api';
import { releaseIn } from '@app/runtime';
import { tryAdmin } from '../target/cluster-processes.js';
import type { TestedCluster } from '../target/tested-cluster.js';
import type { Repeat } from './repeat-command.js';

export interface DrillEnvironment extends Repeat {
  readonly date: string;
  /** The release of the drill itself. Absent in reports from earlier releases, as is `testedRelease`. */
  readonly release?: string;
  /** The release that the gateways and store nodes report, or each release with its processes if they differ. */
  readonly testedRelease?: string;
  /** The commit of the working directory. */
  readonly commit: string;
  readonly cluster: string;
  readonly node: string;
  readonly cpus: number;
  readonly cpuModel: string;
  readonly memoryGiB: number;
  readonly system: string;
  /** One-minute load average at the start, which shows how busy the machine was with other work. */
  readonly loadAverage: number;
}

const UNKNOWN = 'unknown';

export async function environmentOf(
  tested: Pick<TestedCluster, 'about' | 'cluster' | 'processes'>,
  build: string,
  repeat: Repeat,
): Promise<DrillEnvironment> {
  return {
    date: new Date().toISOString(),
    release: releaseIn(build) ?? UNKNOWN,
    testedRelease: await testedReleaseOf(tested),
    commit: spawnSync('git', ['rev-parse', '--short', 'HEAD'], { encoding: 'utf8' }).stdout?.trim() || UNKNOWN,
    cluster: tested.about,
    node: process.version,
    cpus: availableParallelism(),
    cpuModel: cpus()[0]?.model ?? UNKNOWN,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    system: `${systemType()} ${release()}`,
    loadAverage: Math.round(10 * loadavg()[0]!) / 10,
    ...repeat,
  };
}

async function testedReleaseOf({ cluster, processes }: Pick<TestedCluster, 'cluster' | 'processes'>): Promise<string> {
  const members = processes.filter(({ role }) => role === 'store' || role === 'gateway');
  if (cluster === null || members.length === 0) return UNKNOWN;
  const states = await Promise.all(members.map((member) => tryAdmin(cluster, member, ADMIN_API.state)));
  const releases = [...Map.groupBy(members, (member, index) => states[index]?.release ?? member.release ?? UNKNOWN)];
  if (releases.length === 1) return releases[0]![0];
  return releases.map(([name, running]) => `${name} (${running.map((member) => member.name).join(', ')})`).join(', ');
}

export const releasesText = ({ testedRelease = UNKNOWN, release: own = UNKNOWN, cluster }: DrillEnvironment): string =>
  `Tested release: ${testedRelease}. Release of the drill: ${own}. Cluster: ${cluster}.`;

/** Returns the conditions as the rows of a table. */
export const conditionsOf = (environment: DrillEnvironment): [name: string, value: string][] => [
  ['date', environment.date],
  ['tested release', environment.testedRelease ?? UNKNOWN],
  ['cluster', environment.cluster],
  ['release of the drill', `${environment.release ?? UNKNOWN}, on Node ${environment.node}`],
  ['commit of the working directory', environment.commit],
  ['machine of the drill', `${environment.cpus} × ${environment.cpuModel}, ${environment.memoryGiB} GiB, ${environment.system}`],
  ['load average at the start', String(environment.loadAverage)],
];
