/** An operator who follows the procedures of docs/operate, and trusts every positive verdict. */
import type { MemberCommand } from '@app/cluster-admin';
import { waitUntil } from '@app/runtime';
import type { Commands } from './commands.js';
import { type Deployment, WORKERS_AT_MOST } from './deployment.js';
import type { Faults } from './faults.js';
import type { Host } from './host.js';
import type { Requests } from './requests.js';
import type { World } from './world.js';

export const PROCEDURES = [
  'rollingRestart',
  'rollOutWorkers',
  'changeWorkersOfHost',
  'addHost',
  'inviteHost',
  'removeHost',
  'replaceHost',
  'replaceLostHost',
  'loseZone',
] as const;
export type Procedure = (typeof PROCEDURES)[number];

export class Operator implements Record<Procedure, () => Promise<void>> {
  constructor(
    private readonly world: World,
    private readonly deployment: Deployment,
    private readonly commands: Commands,
    private readonly faults: Faults,
    private readonly requests: Requests,
  ) {}

  async rollingRestart(count?: number): Promise<void> {
    for (const zone of this.deployment.zones) await this.#restart(zone, this.deployment.hostsIn(zone), count);
  }

  rollOutWorkers(): Promise<void> {
    return this.rollingRestart(this.#anyCount());
  }

  changeWorkersOfHost(): Promise<void> {
    const host = this.#anyHost();
    return this.#restart(host.name, [host], this.#anyCount());
  }

  async addHost(): Promise<void> {
    const { zone } = this.#anyHost();
    await this.awaitStatus();
    await this.#withNewHost({ kind: 'add', zone }, zone);
  }

  /** The host adds itself, so no command waits for its change, and the operator continues with a restart. */
  async inviteHost(): Promise<void> {
    await this.awaitStatus();
    const other = this.#anyHost();
    const host = await this.#join(await this.commands.invite(), this.#anyHost().zone);
    // A machine that boots slowly comes up while the other host is stopped.
    if (this.world.random.below(3) === 0) return this.#restart(other.name, [other], undefined, () => this.#serve(host));
    this.#serve(host);
    await waitUntil(() => host.isListening, { intervalMs: 100, clock: this.world.clock });
    await this.#restart(other.name, [other], undefined);
  }

  async removeHost(): Promise<void> {
    const { deployment, world } = this;
    const spares = () => [...deployment.hosts].filter(({ zone }) => deployment.hostsIn(zone).length > 1);
    if (spares().length === 0) await this.addHost();
    await this.awaitStatus();
    const host = world.random.pick(spares());
    await this.commands.members({ kind: 'remove', node: host.name });
    this.#retire(host);
  }

  async replaceHost(isLost = false): Promise<void> {
    await this.awaitStatus();
    const host = this.#anyHost();
    if (isLost) {
      this.requests.onFault();
      this.#retire(host);
    }
    await this.#withNewHost({ kind: 'replace', node: host.name }, host.zone);
    this.#retire(host);
  }

  replaceLostHost(): Promise<void> {
    return this.replaceHost(true);
  }

  /** Puts the verdict of `status` to the test. */
  async loseZone(): Promise<void> {
    const { world, faults } = this;
    await this.awaitStatus();
    const hosts = this.deployment.hostsIn(this.#anyHost().zone);
    const durationMs = world.between(5_000, 12_000);
    world.note(`${hosts[0]!.zone} is lost for ${durationMs} ms`);
    if (world.random.below(2) === 0) faults.isolate(hosts, durationMs);
    else for (const host of hosts) faults.powerOff(host, durationMs);
    await world.sleep(durationMs);
  }

  async awaitStatus(): Promise<void> {
    const { summary, findings } = await this.commands.status();
    this.requests.relyOn(summary, 'untrue-verdict');
    // `status --wait` also waits for the changes that hosts make by themselves. It cannot tell whether an invited host that does not
    // respond will ever join, so it only reports that host.
    const silent = findings.flatMap(({ process, detail }) => (detail === `${process} does not respond` ? process : []));
    const upcoming = this.deployment.upcomingChange(silent);
    if (upcoming !== null) this.world.violate('untrue-verdict', `status --wait has ended, but ${upcoming}`);
  }

  async #restart(
    target: string,
    hosts: readonly Host[],
    count: number | undefined,
    whileStopped = (): void => {},
  ): Promise<void> {
    const { world } = this;
    const { summary } = await this.commands.okToStop([target]);
    this.requests.relyOn(summary, 'quorum-lost');
    await world.sleep(world.between(0, 2_000));
    const drainMs = world.between(0, 5_000);
    await Promise.all(hosts.map((host) => host.stop(drainMs)));
    whileStopped();
    await world.sleep(world.between(500, 8_000));
    for (const host of hosts) host.serve(count);
  }

  /** The operator has one new machine, and uses the first token that the command prints. */
  async #withNewHost(command: MemberCommand, zone: string): Promise<void> {
    let joined: Promise<void> | undefined;
    await this.commands.members(command, (token) => {
      if (joined === undefined) this.world.spawn((joined = this.#join(token, zone).then((host) => this.#serve(host))));
    });
  }

  async #join(token: string, zone: string): Promise<Host> {
    const host = this.deployment.newHost(zone);
    await this.commands.join(token, host);
    return host;
  }

  #serve(host: Host): void {
    this.deployment.hosts.add(host);
    host.serve(this.#anyCount());
  }

  #retire(host: Host): void {
    this.deployment.hosts.delete(host);
    host.isEnabled = false;
    if (host.isRunning) host.end('powerLoss');
  }

  #anyHost(): Host {
    return this.world.random.pick([...this.deployment.hosts]);
  }

  #anyCount(): number {
    return this.world.between(1, WORKERS_AT_MOST);
  }
}
