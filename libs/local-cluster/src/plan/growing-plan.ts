/** The plan of a running cluster. When store nodes join or leave, the other processes keep their names and ports. */
import { HOST, nextNameIn, planCluster, type ClusterPlan } from './cluster-plan.js';
import type { LayoutChanges, PlannedProcess } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { firstUnusablePort } from './free-ports.js';

export class GrowingPlan {
  /** @param changes the changes since the cluster was created, which `plan` already includes */
  constructor(
    public plan: ClusterPlan,
    public changes: LayoutChanges,
    private readonly dataDirectory: string,
  ) {}

  /** @throws CommandError if there is no such zone, or the new node's ports are in use */
  async addStore(zone: string): Promise<PlannedProcess> {
    const gateway = this.plan.processes.find((one) => one.role === 'gateway' && one.zone === zone);
    if (!gateway?.zone) {
      const zones = new Set(this.plan.processes.flatMap((one) => one.zone ?? []));
      throw new CommandError(`there is no zone ${JSON.stringify(zone)}: expected one of ${[...zones].join(', ')}`);
    }
    const name = nextNameIn(gateway.zone, this.plan.layout, this.changes);
    const changes = { ...this.changes, added: [...this.changes.added, { name, zone: gateway.zone }] };
    const plan = this.#planWith(changes);
    const planned = plan.processes.find((one) => one.name === name)!;
    const unusable = await firstUnusablePort(HOST, [planned.port, planned.adminPort!]);
    if (unusable !== null) throw new CommandError(`port ${unusable.port} (for ${name}) ${unusable.reason}`);
    this.changes = changes;
    this.plan = plan;
    return planned;
  }

  removeStore(name: string): void {
    this.changes = { ...this.changes, removed: [...this.changes.removed, name] };
    this.plan = this.#planWith(this.changes);
  }

  #planWith(changes: LayoutChanges): ClusterPlan {
    const { layout, survive, region, processes } = this.plan;
    const basePort = processes.find(({ role }) => role === 'round-robin')!.port;
    return planCluster(layout, basePort, this.dataDirectory, { changes, survive, region });
  }
}
