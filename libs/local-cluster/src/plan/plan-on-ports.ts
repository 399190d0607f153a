import { checkLayout } from '@app/store';
import {
  HOST,
  planCluster,
  portCountOf,
  ringMembersOf,
  type ClusterLayout,
  type ClusterPlan,
  type PlanDetails,
} from './cluster-plan.js';
import { CommandError } from '@app/terminal';
import { firstUnusablePort, freePortBlock } from './free-ports.js';

export interface PortOptions {
  readonly port: number;
  readonly dataDirectory: string;
  readonly hasConsole: boolean;
}

/**
 * Plans a cluster, and checks that its ports are free.
 * @throws CommandError if a port cannot be used, or the layout cannot survive the required failure
 */
export async function planOnPorts(
  layout: ClusterLayout,
  { port, dataDirectory, hasConsole }: PortOptions,
  details: PlanDetails,
): Promise<ClusterPlan> {
  const count = portCountOf(layout, details.changes);
  if (port + count > 65_536) {
    throw new CommandError(
      `the cluster needs ${count} ports from ${port} upwards, and the highest port is 65535: choose a lower --port`,
    );
  }
  const plan = planCluster(layout, port === 0 ? await freePortBlock(HOST, count) : port, dataDirectory, details);
  const verdict = checkLayout(ringMembersOf(plan), plan.replicationFactor, plan.survive);
  if (!verdict.ok) throw new CommandError(`--survive ${plan.survive} is impossible with these store nodes: ${verdict.reason}`);
  if (port === 0) return plan;
  const users = new Map<number, string>(hasConsole ? [[plan.consolePort, 'the console']] : []);
  for (const { name, port: own, adminPort } of plan.processes) {
    users.set(own, name);
    if (adminPort !== null) users.set(adminPort, `admin calls of ${name}`);
  }
  const unusable = await firstUnusablePort(
    HOST,
    [...users.keys()].sort((a, b) => a - b),
  );
  if (unusable === null) return plan;
  throw new CommandError(
    `port ${unusable.port} (for ${users.get(unusable.port)}) ${unusable.reason}; ` +
      `the cluster needs ${count} ports from ${port} upwards: choose another --port, or 0 for any`,
  );
}
