/**
 * Chooses the coordinator of a request: first a replica in this process's rack, then other replicas, then the rest of the data
 * centre. This saves a hop, and keeps requests within the zone while it is up. The driver's built-in policy is token-aware but
 * not rack-aware.
 *
 * Slow nodes are tried last. By itself, the driver would avoid a hung node only after several requests have failed.
 */
import { type Client, type ExecutionOptions, type Host, policies, types } from 'cassandra-driver';

/** Maximum number of nodes to try for one request. It exceeds the number of replicas of a list. */
const NODES_TRIED_MAX = 5;

/** Every Nth request treats slow nodes as healthy, to detect when they recover. */
const SLOW_PROBE_EVERY = 50;

/** The driver expects null on success, although its types require an Error. */
type NoError = Error;
const NO_ERROR = null as unknown as NoError;

/** Private members of the driver's ring metadata. */
interface Ring {
  buildTokens(hosts: Client['hosts']): void;
  /** The driver computes `replicas` lazily. */
  readonly keyspaces: Readonly<Record<string, { replicas?: unknown }>>;
}

/** Rebuilds the token map. The driver (4.10) builds it only when it connects, so it would never treat new nodes as replicas. */
function learnReplicas(ring: Ring, hosts: Client['hosts']): void {
  ring.buildTokens(hosts);
  for (const keyspace of Object.values(ring.keyspaces)) delete keyspace.replicas;
}

export class NearestReplicas extends policies.loadBalancing.LoadBalancingPolicy {
  #client: Client | null = null;
  #calls = 0;
  /** Addresses of the nodes that did not respond in time. */
  readonly #late = new Set<string>();

  constructor(
    private readonly datacenter: string,
    private readonly rack: string,
  ) {
    super();
  }

  /** @param triedHosts the nodes in the order tried, each with its error, or with null if it has not responded */
  noteResponse({ queriedHost, triedHosts }: types.ResultSet['info']): void {
    this.#late.delete(queriedHost);
    for (const [address, error] of Object.entries(triedHosts)) {
      if (address === queriedHost) return;
      if (error === null) this.#late.add(address);
    }
  }

  noteTimeout(address: string): void {
    this.#late.add(address);
  }

  override init(client: Client, _hosts: unknown, callback: (error: NoError) => void): void {
    this.#client = client;
    for (const change of ['hostAdd', 'hostRemove'])
      client.on(change, () => learnReplicas(client.metadata as unknown as Ring, client.hosts));
    callback(NO_ERROR);
  }

  override getDistance(host: Host): types.distance {
    return host.datacenter === this.datacenter ? types.distance.local : types.distance.ignored;
  }

  override newQueryPlan(
    keyspace: string,
    options: ExecutionOptions | null,
    callback: (error: NoError, hosts: Iterator<Host>) => void,
  ): void {
    callback(NO_ERROR, this.#plan(keyspace, options).values());
  }

  #plan(keyspace: string, options: ExecutionOptions | null): Host[] {
    const key = options?.getRoutingKey();
    const client = this.#client!;
    const replicas = new Set(
      key === undefined || key === null ? [] : (client.getReplicas(options?.getKeyspace?.() ?? keyspace, key as Buffer) ?? []),
    );
    const hosts = client.hosts.values().filter((host) => host.datacenter === this.datacenter);
    // Rotate among nodes of equal rank.
    const call = this.#calls++;
    const first = call % Math.max(1, hosts.length);
    const turned = [...hosts.slice(first), ...hosts.slice(0, first)];
    const isLate = ({ address }: Host): boolean => this.#late.has(address) && call % SLOW_PROBE_EVERY !== 0;
    const rankOf = (host: Host): number =>
      (host.isUp() ? 0 : 8) + (isLate(host) ? 4 : 0) + (replicas.has(host) ? 0 : 2) + (host.rack === this.rack ? 0 : 1);
    return turned.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, NODES_TRIED_MAX);
  }
}
