/** Crashes processes and cuts links at random times. Every fault heals by itself. */
import { PORTS_PER_WORKER } from '@app/host';
import { waitUntil } from '@app/runtime';
import { repeat } from '@app/time';
import type { Deployment } from './deployment.js';
import type { Host } from './host.js';
import type { Cut } from './links.js';
import type { Requests } from './requests.js';
import type { World } from './world.js';

export class Faults {
  /** When the faults that have begun so far will all have healed. */
  healedAtMs = 0;
  readonly #noticed = new Set<string>();
  #isStopped = false;

  constructor(
    private readonly world: World,
    private readonly deployment: Deployment,
    private readonly requests: Requests,
  ) {}

  async inject(count: number): Promise<void> {
    const { world } = this;
    repeat(
      world.clock,
      () => 250,
      () => this.#watchFirewalls(),
    );
    for (let left = count; left > 0; left--) {
      await this.#untilNextFault();
      const running = [...this.deployment.hosts].filter((host) => host.isRunning && host.isEnabled);
      if (this.#isStopped || running.length === 0) continue;
      const durationMs = world.between(500, 15_000);
      this.requests.onFault();
      this.healedAtMs = Math.max(this.healedAtMs, world.nowMs + durationMs);
      world.note(`FAULT for ${durationMs} ms: ${this.#begin(world.random.pick(running), durationMs)}`);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  cut(cut: Cut, durationMs: number): void {
    this.world.links.cuts.add(cut);
    this.world.clock.after(durationMs, () => this.world.links.cuts.delete(cut));
  }

  /** Cuts machines off from all others, including the operator's. */
  isolate(hosts: readonly Host[], durationMs: number): void {
    const isInside = (machine: string): boolean => hosts.some((host) => host.machine === machine);
    this.cut({ separates: (from, to) => isInside(from) !== isInside(to), isAdminOnly: false }, durationMs);
  }

  powerOff(host: Host, durationMs: number): void {
    host.end('powerLoss');
    this.world.clock.after(durationMs, () => host.isEnabled && host.serve());
  }

  /** Half of the faults follow a new epoch or the start or stop of a host, when the control plane has work in progress. */
  async #untilNextFault(): Promise<void> {
    const { world, deployment } = this;
    if (world.random.below(2) === 0) return world.sleep(world.between(500, 20_000));
    const situation = (): string =>
      `${world.store.membership.epoch} ${[...deployment.hosts].filter((host) => host.isRunning).length}`;
    const before = situation();
    await waitUntil(() => situation() !== before, { intervalMs: 100, clock: world.clock });
    await world.sleep(world.between(0, 3_000));
  }

  /** Returns a description of the fault. */
  #begin(host: Host, durationMs: number): string {
    const { random } = this.world;
    const kind = random.pick(['worker', 'worker', 'power', 'isolation', 'link', 'admin link'] as const);
    if (kind === 'worker') {
      const worker = random.pick([...host.workers.values()]);
      host.crashWorker(worker, durationMs);
      return `worker ${worker.number} of ${host.name} crashes`;
    }
    if (kind === 'power') this.powerOff(host, durationMs);
    if (kind === 'isolation') this.isolate([host], durationMs);
    if (kind === 'power' || kind === 'isolation') return `${kind} of ${host.name}`;
    const other = random.pick([...this.deployment.hosts].filter((one) => one !== host));
    const ends = [host.machine, other.machine];
    this.cut({ separates: (from, to) => ends.includes(from) && ends.includes(to), isAdminOnly: kind !== 'link' }, durationMs);
    return `${kind} between ${host.name} and ${other.name}`;
  }

  /** A firewall is opened some time after it has begun to block a worker. Until then, that worker must not become a member. */
  #watchFirewalls(): void {
    const { world } = this;
    const { firewalls, nodes } = world.links;
    if (firewalls.size === 0) return;
    const { members, next } = world.store.membership;
    const hidden = (next ?? members).find(({ node }) => nodes.has(node) && world.links.isFirewalled(nodes.get(node)!));
    if (hidden !== undefined)
      world.violate('unreachable-member', `${hidden.node} gets rows, but no other host has ever reached it`);
    for (const { machine, count } of this.deployment.hosts) {
      if (count * PORTS_PER_WORKER <= (firewalls.get(machine) ?? Infinity) || this.#noticed.has(machine)) continue;
      const durationMs = world.between(10_000, 45_000);
      this.#noticed.add(machine);
      this.healedAtMs = Math.max(this.healedAtMs, world.nowMs + durationMs);
      world.note(`FAULT for ${durationMs} ms: the firewall of ${machine} blocks some workers`);
      world.clock.after(durationMs, () => firewalls.delete(machine));
    }
  }
}
