/** Holds the zones and their nodes, and chooses the nodes that serve a key. */
import {
  addressOfCacheNode,
  assert,
  CACHE_NODES_EXPECTED,
  type CacheNodeAddress,
  readCacheNodes,
  writeCacheNodes,
} from '@app/contracts';
import { type Cancel, repeat } from '@app/time';
import { CacheNode, type NodePorts } from './cache-node.js';
import { CacheZone, SAMPLE_EVERY_MS } from './cache-zone.js';
import type { Connection } from './connection.js';
import { pointOf } from './ketama.js';

/** The part of the configuration that can change at run time. */
export interface CacheConfiguration {
  /**
   * An array or a string like `zone-a=10.0.0.1:11211,10.0.0.2:11211 zone-b=10.0.1.1:11211`. Without nodes, every read misses. A node's
   * keys depend on its `HOST:PORT`, or on its label in `LABEL@HOST:PORT`. For a host name, spymemcached uses the label `NAME/IP:PORT`.
   */
  readonly nodes: string | readonly CacheNodeAddress[];
  /** The zones that receive writes but serve no reads, such as while they warm up. Default: none. */
  readonly writeOnly?: readonly string[];
  /**
   * How long a command waits for a node, in ms. If all commands time out for four times as long, the node's circuit opens. Probes then
   * back off for up to 2 seconds. Default: 25.
   */
  readonly timeoutMs?: number;
  /** A prefix for all keys, of up to 64 characters from A-Z a-z 0-9 . _ ~ -. A new one invalidates all entries. Default: none. */
  readonly namespace?: string;
}

/** A key's copy in one zone. It holds a connection, because CAS numbers are reused after memcached restarts. */
export interface Copy {
  readonly zone: CacheZone;
  readonly connection: Connection;
}

export const NAME_PATTERN = /^[\w.~-]{1,64}$/;
const TIMEOUT_MS = 25;

export class Topology {
  /** The local zone comes first. The others follow in a different order in each zone, which spreads the fallback reads. */
  zones: readonly CacheZone[] = [];
  keyPrefix = '';
  /** As configured, so it can name zones that have no nodes. */
  writeOnly: readonly string[] = [];
  readonly ports: NodePorts;
  #nodes = new Map<string, CacheNode>();
  #timeoutMs = TIMEOUT_MS;
  #stopSampling: Cancel | null = null;

  constructor(
    private readonly ownZone: string,
    ports: Omit<NodePorts, 'timeoutMs'>,
  ) {
    assert(typeof ownZone === 'string', 'the zone of the cache is missing');
    this.ports = { ...ports, timeoutMs: () => this.#timeoutMs };
  }

  /** Nodes that remain keep their connections. */
  configure({ nodes: given, writeOnly = [], timeoutMs = TIMEOUT_MS, namespace }: CacheConfiguration): void {
    const text: unknown = Array.isArray(given) ? writeCacheNodes(given) : given;
    const addresses = typeof text === 'string' ? readCacheNodes(text) : undefined;
    assert(addresses !== undefined, `invalid cache nodes ${JSON.stringify(given)}: expected ${CACHE_NODES_EXPECTED}`);
    assert(timeoutMs > 0, `the cache timeout must be a positive number of ms, not ${timeoutMs}`);
    assert(namespace === undefined || NAME_PATTERN.test(namespace), `the cache namespace must match ${NAME_PATTERN}`);
    this.#timeoutMs = timeoutMs;
    this.writeOnly = writeOnly;
    this.keyPrefix = namespace === undefined ? '' : `${namespace}/`;

    const before = this.#nodes;
    this.#nodes = new Map();
    const zones = [...Map.groupBy(addresses, ({ zone }) => zone)].map(([name, members]) => {
      const zone = this.zones.find((each) => each.name === name) ?? new CacheZone(name);
      const labelled = members.map((member) => {
        const address = addressOfCacheNode(member);
        const node = this.#nodes.get(address) ?? before.get(address) ?? new CacheNode(member, this.ports);
        this.#nodes.set(address, node);
        return [member.label ?? address, node] as const;
      });
      zone.assign(new Map(labelled));
      zone.isWriteOnly = writeOnly.includes(name);
      return zone;
    });
    zones.sort((one, other) => (one.name < other.name ? -1 : 1));
    this.zones = [...zones.filter(({ name }) => name >= this.ownZone), ...zones.filter(({ name }) => name < this.ownZone)];
    for (const [address, node] of before) if (!this.#nodes.has(address)) node.stop();

    const sample = (): void => this.zones.forEach((zone) => zone.sample());
    if (zones.length === 0) this.#stopSampling?.();
    this.#stopSampling =
      zones.length === 0 ? null : (this.#stopSampling ?? repeat(this.ports.clock, () => SAMPLE_EVERY_MS, sample));
  }

  /** Returns every reachable copy of the key. */
  copiesOf(key: string): Copy[] {
    const point = pointOf(key);
    return this.zones.flatMap((zone) => {
      const node = zone.nodeAt(point);
      return node === null ? [] : { zone, connection: node.connection };
    });
  }

  /**
   * Returns the first copy to read, or the next one after the zone `after`. Returns null if there is none.
   * @param quarantineMs how long a node is skipped after an outage, during which it may have missed writes
   */
  readableCopy(key: string, quarantineMs: number, after?: CacheZone): Copy | null {
    const { zones } = this;
    const point = pointOf(key);
    for (let at = after === undefined ? 0 : zones.indexOf(after) + 1; at < zones.length; at++) {
      const zone = zones[at]!;
      const node = zone.nodeAt(point);
      if (node === null) continue;
      const isQuarantined = quarantineMs > 0 && this.ports.clock.monotonicMs() < node.recoveredAtMs + quarantineMs;
      if (!zone.isWriteOnly && !isQuarantined) return { zone, connection: node.connection };
      // This lookup measures the hit rate, which shows when the zone is warm. A ticket's placeholder has flags of 0.
      if (after === undefined && this.isOwn(zone))
        node.connection.send(`mg ${key} f`, (reply) => reply !== null && zone.count(reply.flags !== 0));
    }
    return null;
  }

  isOwn({ name }: CacheZone): boolean {
    return name === this.ownZone;
  }
}
