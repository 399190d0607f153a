/**
 * Hosts on one Ethernet segment. The bridge and its packet filter are in a namespace of their own, so nothing changes in the
 * machine's network, and no host can reach it.
 */
import { execFile, spawnSync, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Host, UNSHARE } from './host.js';

const CREATE_BRIDGE = `
  ip link add br0 type bridge
  ip link set br0 up
  nft add table bridge faults
  nft add chain bridge faults forward '{ type filter hook forward priority 0; }'
  nft add chain bridge faults firewall '{ type filter hook forward priority 1; }'`;

const DELAY_LINE = path.join(import.meta.dirname, 'delay_line.py');
const PIPE_OUTPUT: StdioOptions = ['ignore', 'pipe', 'inherit'];

export class HostNetwork {
  readonly #hosts: Host[] = [];
  /** The names in /etc/hosts, in the order of their addresses. */
  readonly #names: string[] = [];

  private constructor(
    private readonly directory: string,
    private readonly bridge: Host,
  ) {}

  /** @param directory where the hosts keep their files */
  static async create(directory: string): Promise<HostNetwork> {
    const bridge = await Host.boot('bridge', directory, process.env);
    await bridge.shell(CREATE_BRIDGE);
    writeFileSync(path.join(directory, 'hosts'), '127.0.0.1 localhost\n');
    return new HostNetwork(directory, bridge);
  }

  /**
   * Adds a host with an empty directory. It takes over the address of a destroyed host with the same name.
   * @param roundTripMs the delay of the host's cable; see `whyNoDelays`
   */
  async add(name: string, environment: NodeJS.ProcessEnv, roundTripMs = 0): Promise<Host> {
    const directory = mkdtempSync(path.join(this.directory, 'host-'));
    const host = await Host.boot(name, directory, { ...environment, HOME: directory });
    const port = `port${this.#hosts.push(host) - 1}`;
    if (roundTripMs > 0)
      await once(this.bridge.spawn(['python3', DELAY_LINE, port, 'eth0', `${roundTripMs}`], PIPE_OUTPUT).stdout!, 'data');
    const link = roundTripMs > 0 ? ['set', 'eth0'] : ['add', port, 'type', 'veth', 'peer', 'name', 'eth0'];
    const cable = ['ip', 'link', ...link, 'netns', host.networkNamespace];
    await promisify(execFile)('nsenter', [`--net=${this.bridge.networkNamespace}`, ...cable]);
    await this.bridge.shell(`ip link set ${port} master br0 up`);
    // A network stack outlives its processes while connections are closing, and would compete with a new host for the address.
    host.unplug = () => this.bridge.shell(`ip link delete ${port} || ! ip link show ${port}`);
    await this.readdress(host, name);
    await host.shell(`ip link set lo up; mount --bind ${this.#hostsFile} /etc/hosts`);
    return host;
  }

  /** Replaces a host's address with the address of `name`. */
  async readdress(host: Host, name: string): Promise<void> {
    if (!this.#names.includes(name)) appendFileSync(this.#hostsFile, `192.0.2.${this.#names.push(name)} ${name}\n`);
    const number = this.#names.indexOf(name) + 1;
    // The MAC address belongs to the name too, so that the ARP caches of other hosts are never stale.
    await host.shell(`
      ip link set eth0 down
      ip link set eth0 address 02:00:00:00:00:${number}
      ip -4 address flush dev eth0
      ip address add 192.0.2.${number}/24 dev eth0
      ip link set eth0 up`);
  }

  /** Silently drops all packets from and to the hosts, until `heal`. */
  async dropPackets(...hosts: Host[]): Promise<void> {
    const ports = this.#portsOf(hosts);
    await this.bridge.shell(`
      nft add rule bridge faults forward iifname '${ports}' ether type ip drop
      nft add rule bridge faults forward oifname '${ports}' ether type ip drop`);
  }

  /** Silently drops all packets between two groups of hosts, until `heal`. */
  async cut(left: readonly Host[], right: readonly Host[]): Promise<void> {
    await this.bridge.shell(`
      nft add rule bridge faults forward ${this.#between(left, right)} ether type ip drop
      nft add rule bridge faults forward ${this.#between(right, left)} ether type ip drop`);
  }

  /** Silently drops the packets in one direction, until `heal`. */
  cutOneWay(from: readonly Host[], to: readonly Host[]): Promise<void> {
    return this.bridge.shell(`nft add rule bridge faults forward ${this.#between(from, to)} ether type ip drop`);
  }

  /** Drops all TCP packets in one direction except SYNs, until `heal`. Each new connection is thus cut in its handshake. */
  passOnlySyn(from: readonly Host[], to: readonly Host[]): Promise<void> {
    return this.bridge.shell(`nft add rule bridge faults forward ${this.#between(from, to)} 'tcp flags & syn == 0' drop`);
  }

  async useJumboFrames(...hosts: Host[]): Promise<void> {
    for (const host of hosts) {
      await this.bridge.shell(`ip link set port${this.#hosts.indexOf(host)} mtu 9000`);
      // With segmentation offload, the bridge would see packets that are larger than the MTU.
      await host.shell('ip link set eth0 mtu 9000 gso_max_segs 1');
    }
  }

  /** Silently drops the packets between two groups of hosts that are larger than `maxBytes`, until `heal`. */
  async dropLargePackets(left: readonly Host[], right: readonly Host[], maxBytes: number): Promise<void> {
    for (const between of [this.#between(left, right), this.#between(right, left)])
      await this.bridge.shell(`nft add rule bridge faults forward ${between} 'meta length > ${maxBytes}' drop`);
  }

  /** From now on, the hosts in `from` can connect only to these TCP ports of the hosts in `to`. */
  allowOnly(from: readonly Host[], to: readonly Host[], ports: readonly number[]): Promise<void> {
    const others = `'tcp flags & (syn | ack) == syn tcp dport != { ${ports.join(', ')} }'`;
    return this.bridge.shell(`nft add rule bridge faults firewall ${this.#between(from, to)} ${others} drop`);
  }

  /** From now on, the host's packets to its own address are silently dropped, as they are behind NAT without hairpin. */
  dropHairpin(host: Host): Promise<void> {
    return host.shell(`
      nft add table ip hairpin
      nft add chain ip hairpin input '{ type filter hook input priority 0; }'
      nft add rule ip hairpin input iifname lo ip daddr 192.0.2.0/24 drop`);
  }

  heal(): Promise<void> {
    return this.bridge.shell('nft flush chain bridge faults forward');
  }

  async destroy(): Promise<void> {
    for (const host of this.#hosts) host.unplug = () => Promise.resolve();
    await Promise.all([...this.#hosts, this.bridge].map((host) => host.destroy()));
  }

  #portsOf(hosts: readonly Host[]): string {
    return `{ ${hosts.map((host) => `port${this.#hosts.indexOf(host)}`).join(', ')} }`;
  }

  #between(from: readonly Host[], to: readonly Host[]): string {
    return `iifname '${this.#portsOf(from)}' oifname '${this.#portsOf(to)}'`;
  }

  get #hostsFile(): string {
    return path.join(this.directory, 'hosts');
  }
}

/** Returns why this machine cannot create hosts, or null. */
export function whyNoNamespaces(): string | null {
  const script = `${CREATE_BRIDGE}\nip link add port0 type veth peer name eth0`;
  const { status, stderr, error } = spawnSync('unshare', [...UNSHARE, 'sh', '-ec', script], { encoding: 'utf8' });
  return status === 0 ? null : `it needs root, iproute2 and nftables (${error?.message ?? stderr.trim()})`;
}

/** Returns why this machine cannot create hosts with a round-trip time, or null. */
export function whyNoDelays(): string | null {
  const { status } = spawnSync('python3', ['-c', 'open("/dev/net/tun", "r+b", 0)']);
  return whyNoNamespaces() ?? (status === 0 ? null : 'it needs Python and /dev/net/tun');
}
