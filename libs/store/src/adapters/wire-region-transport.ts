/**
 * Implements RegionTransport with one WireClient for each node of each linked region.
 *
 * A node connects as a guest of the other cluster: its greeting has that cluster's id, the role `region`, and its own cluster id
 * as its name. With TLS, it therefore presents a certificate from the other region's CA, and no listener trusts a foreign CA.
 */
import { Observable } from 'rxjs';
import { PATTERNS, REGION_ROLE, TriptychError, type CallContext, type NodeId } from '@app/contracts';
import type { Clock, Random } from '@app/time';
import { delayedNetwork, WireClient, type ConnectionEvent, type LinkFaults, type WireLimits, type WireNetwork } from '@app/wire';
import type { Contact } from '../core/membership/membership.js';
import { isSameContact } from '../core/regions/region-change.js';
import type { RegionReply, RegionRequest, RegionTransport } from '../ports/region-transport.js';
import { processIdentity } from './process-identity.js';
import { decodeRegionReply, encodeRegionRequest } from './region-messages.js';
import { ReplySink } from './reply-sink.js';

export interface WireRegionTransportOptions {
  readonly clusterId: string;
  readonly release?: string | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the network for connections to a cluster. If it throws, it is called again by a later request. */
  readonly networkOf: (clusterId: string) => WireNetwork;
  /** An artificial one-way delay, in ms. */
  readonly delayMs: number;
  /** The rules whose peer is the other region's cluster id apply. */
  readonly faults?: LinkFaults | undefined;
  readonly onConnection?: ((event: ConnectionEvent) => void) | undefined;
}

interface Link {
  contacts: readonly Contact[];
  network: WireNetwork | null;
  /** Why there is no network. */
  failure: { readonly message: string; readonly atMs: number } | null;
  readonly clients: Map<NodeId, { readonly client: WireClient; readonly contact: Contact }>;
}

/** Allows for several round trips and retransmissions across an ocean. */
const LIMITS: Partial<WireLimits> = {
  connectTimeoutMs: 5_000,
  heartbeatIntervalMs: 1_000,
  silenceLimitMs: 5_000,
  frameLimitMs: 30_000,
  reconnectMinMs: 200,
  reconnectMaxMs: 2_000,
};
const NETWORK_RETRY_MS = 1_000;

export class WireRegionTransport implements RegionTransport {
  readonly #links = new Map<string, Link>();

  constructor(private readonly options: WireRegionTransportOptions) {}

  reach(region: string, contacts: readonly Contact[]): void {
    const link: Link = this.#links.get(region) ?? { contacts, network: null, failure: null, clients: new Map() };
    link.contacts = contacts;
    for (const [node, { client, contact }] of link.clients) {
      if (contacts.some((other) => isSameContact(other, contact))) continue;
      link.clients.delete(node);
      client.close();
    }
    if (contacts.length === 0) return void this.#links.delete(region);
    this.#links.set(region, link);
    this.#connect(region, link);
  }

  call(region: string, node: NodeId, request: RegionRequest, context: CallContext): Observable<RegionReply> {
    return new Observable((subscriber) => {
      const { clock } = this.options;
      const link = this.#links.get(region);
      if (link?.failure && clock.monotonicMs() - link.failure.atMs >= NETWORK_RETRY_MS) this.#connect(region, link);
      const client = link?.clients.get(node)?.client;
      const sink = new ReplySink(subscriber, clock, decodeRegionReply);
      if (client === undefined) {
        const message = link?.failure?.message ?? `${node} is not a known node of cluster ${region}`;
        sink.error(new TriptychError('WIRE_UNREACHABLE', message, { peer: node }));
      }
      const call = client?.begin(PATTERNS.region, encodeRegionRequest(request), context, sink);
      sink.isStarting = false;
      return call;
    });
  }

  isDown(region: string, node: NodeId): boolean {
    return (this.#links.get(region)?.clients.get(node)?.client.state.kind ?? 'down') === 'down';
  }

  #connect(region: string, link: Link): void {
    const { clusterId, release, clock, random, networkOf, delayMs, faults, onConnection } = this.options;
    try {
      link.network ??= delayMs === 0 ? networkOf(region) : delayedNetwork(networkOf(region), delayMs, clock);
      link.failure = null;
    } catch (error) {
      link.failure = { message: (error as Error).message, atMs: clock.monotonicMs() };
      return;
    }
    // Schemas are compared table by table (LinkedRegion.crosses), so that one difference does not cut the whole link.
    const identity = processIdentity({ clusterId: region, role: REGION_ROLE, name: clusterId, tables: [], release });
    for (const contact of link.contacts) {
      const { node, host, port } = contact;
      if (link.clients.has(node)) continue;
      const client = new WireClient({
        ...{ identity, network: link.network, clock, random, limits: LIMITS, address: { host, port }, peer: node },
        ...(faults && { faults, faultTarget: region }),
        onConnection: (event) => onConnection?.({ ...event, peer: `${region}/${node}` }),
      });
      link.clients.set(node, { client, contact });
      client.connect();
    }
  }
}
