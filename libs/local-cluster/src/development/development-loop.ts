/**
 * `triptych dev`: runs a local cluster, and restarts its gateways with the project's application after every successful
 * compilation. The cluster starts with the built-in gateway while the project compiles. The first start of the application is
 * therefore an ordinary restart, and a crash at that point leaves the loop running.
 */
import type { ClusterConfiguration } from '@app/environment';
import { unlessAborted } from '@app/runtime';
import type { Output } from '@app/terminal';
import type { ClusterHandle } from '../local-cluster.js';
import { announce, runCluster, type RunPorts } from '../run-cluster.js';
import { GatewayLogs } from './gateway-logs.js';
import { ProjectTools } from './project-tools.js';
import { type Builds, watchProject } from './watch-project.js';

export interface Project {
  /** The directory that contains nest-cli.json. */
  readonly directory: string;
  /** Shell commands that run for as long as the loop does. */
  readonly commands: readonly string[];
}

/**
 * Resolves after a stop signal, once the cluster and all commands have stopped.
 * @throws CommandError if the cluster cannot start, or if the compiler is missing or exits
 */
export async function runDevelopmentLoop(configuration: ClusterConfiguration, project: Project, ports: RunPorts): Promise<void> {
  const { print } = ports.output;
  const environment = { ...ports.environment, TRIPTYCH_WARM_UP: 'off', TRIPTYCH_DRAIN_MS: '0' };
  const tools = new ProjectTools(project.directory, ports.environment);
  try {
    const builds = watchProject(tools, print);
    for (const command of project.commands) void tools.run(command, print).then((reason) => print(`${command} ${reason}`));
    await runCluster({ ...configuration, application: undefined }, { ...ports, environment }, (cluster, stopping) =>
      reloadUntil(stopping, builds, cluster, ports.output),
    );
  } finally {
    await tools.stop();
  }
}

async function reloadUntil(stopping: AbortSignal, builds: Builds, cluster: ClusterHandle, output: Output): Promise<never> {
  const names = cluster.processes.flatMap(({ name, role }) => (role === 'gateway' ? name : []));
  const logs = new GatewayLogs(cluster.dataDirectory, names, output.print);
  let isAnnounced = false;
  try {
    for (;;) {
      const application = await unlessAborted(builds.next(), stopping);
      if (isAnnounced) output.print('Restarting the gateways ...');
      const beganMs = performance.now();
      const failure = await logs.showingOnlyFirst(() => cluster.restartGateways(application));
      stopping.throwIfAborted();
      // Another restart follows immediately, so the gateways are not ready for use.
      if (builds.isOutdated()) continue;
      if (failure !== null) output.print(`${failure}. The next save restarts the gateways.`);
      else if (isAnnounced) output.print(`Restarted the gateways in ${((performance.now() - beganMs) / 1000).toFixed(1)} s.`);
      else announce(cluster, output, true);
      isAnnounced ||= failure === null;
    }
  } finally {
    logs.close();
  }
}
