/** The hosts of a simulated deployment. It begins as a cluster that has just been bootstrapped, and has one operator. */
import type { CertifiedKey } from '@app/certificates';
import { change, ClusterState, createAgentDirectory } from '@app/cluster-agent';
import { PORTS_PER_WORKER } from '@app/host';
import { hostsIn, workersIn } from '@app/store';
import { AdminNetwork } from './admin-network.js';
import { DIRECTORIES, Host, PORTS } from './host.js';
import { MemoryFiles } from './memory-files.js';
import type { World } from './world.js';

export const WORKERS_AT_MOST = 3;

export class Deployment {
  readonly network: AdminNetwork;
  /** The hosts that should be members. */
  readonly hosts = new Set<Host>();
  readonly operatorCredential: CertifiedKey;
  /** The state with which the hosts begin. */
  readonly initial: ClusterState;
  #machines = 0;

  /** @param firewallShare the share of the machines whose firewall passes the ports of only some workers */
  constructor(
    private readonly world: World,
    private readonly firewallShare: number,
  ) {
    const { store, clock } = world;
    this.network = new AdminNetwork(world);
    const { newCredential } = this.network.portsOf('', clock, new MemoryFiles());
    const state = (this.initial = new ClusterState({}, clock));
    this.operatorCredential = newCredential(0);
    state.set(change('operator/ann', { role: 'admin', key: this.operatorCredential.certificate, id: 'ann' }));
    const processes = store.founding.members.flatMap(({ node, zone }) => {
      const host = this.newHost(zone, node);
      this.hosts.add(host);
      // The host starts the node again.
      store.shutDown(node);
      return (['store', 'gateway'] as const).map((role) => {
        const [name, credential] = [role === 'store' ? node : `gateway-${node}`, newCredential(0)];
        state.set(
          change(`process/${name}`, { role, zone, key: credential.certificate, address: { host: node, ...PORTS[role] } }),
        );
        return { host, identity: { clusterId: store.clusterId, name, role, credential } };
      });
    });
    for (const { host, identity } of processes)
      createAgentDirectory(DIRECTORIES[identity.role], identity, state.entriesFor(identity.role), host.files);
  }

  get zones(): string[] {
    return [...new Set([...this.hosts].map(({ zone }) => zone))].sort();
  }

  hostsIn(zone: string): Host[] {
    return [...this.hosts].filter((host) => host.zone === zone);
  }

  newHost(zone: string, machine = `machine-${++this.#machines}`): Host {
    const { world } = this;
    if (world.random.fraction() < this.firewallShare)
      world.links.firewalls.set(machine, PORTS_PER_WORKER * world.between(1, WORKERS_AT_MOST - 1));
    return new Host(world, this.network, machine, zone);
  }

  /** Returns the membership change that is in progress or has yet to begin, or null. */
  unfinishedChange(): string | null {
    const { next, history } = this.world.store.membership;
    return next === null ? this.upcomingChange() : `a change is in progress: ${history.at(-1)!.what}`;
  }

  /**
   * Returns how the latest members differ from the hosts and their configured workers, or null. It reads no report.
   * @param silent hosts that need not be members
   */
  upcomingChange(silent: readonly string[] = []): string | null {
    const members = this.world.store.membership.next ?? this.world.store.membership.members;
    const actual = hostsIn(members).map(({ node }) => `${node} x${1 + workersIn(members, node).length}`);
    const isExpected = (name: string): boolean => !silent.includes(name) || members.some(({ node }) => node === name);
    const wanted = [...this.hosts].flatMap(({ name, count }) => (isExpected(name) ? `${name} x${count}` : []));
    return String(actual.sort()) === String(wanted.sort())
      ? null
      : `the members are ${actual.join()} instead of ${wanted.join()}`;
  }

  /** Returns a process or directory that remains of a worker or host that has left, or null. */
  leftover(): string | null {
    const members = this.world.store.membership.members.map(({ node }): string => node);
    const rows = [...this.hosts].flatMap((host) => host.nodesOnDisk).find((name) => !members.includes(name));
    if (rows !== undefined) return `the rows of ${rows} remain`;
    const running = this.#agents().map(({ options }) => options.name);
    const listed = this.#agents()[0]?.processes() ?? [];
    if (running.length !== 2 * members.length) return `${running.join()} are running for the members ${members.join()}`;
    return String(listed.map(({ name }) => name)) === String(running.sort())
      ? null
      : `the cluster state lists ${listed.map(({ name }) => name).join()}, but ${running.join()} are running`;
  }

  /** Returns a process whose cluster state differs from that of the first store node, or null. */
  divergence(): string | null {
    const agents = this.#agents();
    const first = agents.find(({ options }) => options.role === 'store')!;
    const other = agents.find(({ state, options: { role } }) => state.digestFor(role) !== first.state.digestFor(role));
    return other === undefined ? null : `the states of ${first.options.name} and ${other.options.name} differ`;
  }

  #agents() {
    return [...this.hosts].flatMap(({ workers }) => [...workers.values()].flatMap(({ agents }) => agents));
  }
}
