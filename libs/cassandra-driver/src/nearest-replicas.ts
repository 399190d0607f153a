/**
 * Which node coordinates a call: a replica of the list in the process's own rack, then other replicas, then the rest of the data centre. So a
 * call needs no further hop, and stays in its zone as long as that lives. The driver's own policy knows replicas, but not racks.
 *
 * A node that is late comes after the others. The driver itself leaves a node that hangs only after some calls have failed.
 */
import { type Client, type ExecutionOptions, type Host, policies, types } from 'cassandra-driver';

/** A call is tried at so many nodes: more than there are replicas of a list. */
const NODES_TRIED_MAX = 5;

/** A node that was late is still asked by one call in so many, to see whether it answers again. */
const LATE_ASKED_EVERY = 50;

/** The driver passes null where its types say an error. */
type NoError = Error;
const NO_ERROR = null as unknown as NoError;

/** What the driver knows of the ring, beyond its types. */
interface Ring {
  buildTokens(hosts: Client['hosts']): void;
  /** `replicas` is computed when it is first needed. */
  readonly keyspaces: Readonly<Record<string, { replicas?: unknown }>>;
}

/** The driver (4.10) does this only when it connects. Nodes that join later would never be taken for replicas. */
function learnReplicas(ring: Ring, hosts: Client['hosts']): void {
  ring.buildTokens(hosts);
  for (const keyspace of Object.values(ring.keyspaces)) delete keyspace.replicas;
}

export class NearestReplicas extends policies.loadBalancing.LoadBalancingPolicy {
  #client: Client | null = null;
  #calls = 0;
  /** Addresses of nodes that did not answer in time. */
  readonly #late = new Set<string>();

  constructor(
    private readonly datacenter: string,
    private readonly rack: string,
  ) {
    super();
  }

  /** @param triedHosts in order, each with its error, or null if it has not answered */
  noteAnswer({ queriedHost, triedHosts }: types.ResultSet['info']): void {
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
    // Nodes of equal rank take turns.
    const call = this.#calls++;
    const first = call % Math.max(1, hosts.length);
    const turned = [...hosts.slice(first), ...hosts.slice(0, first)];
    const isLate = ({ address }: Host): boolean => this.#late.has(address) && call % LATE_ASKED_EVERY !== 0;
    const rankOf = (host: Host): number =>
      (host.isUp() ? 0 : 8) + (isLate(host) ? 4 : 0) + (replicas.has(host) ? 0 : 2) + (host.rack === this.rack ? 0 : 1);
    return turned.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, NODES_TRIED_MAX);
  }
}
