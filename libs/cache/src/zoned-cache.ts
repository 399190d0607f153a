/**
 * A cache with one copy in each zone, modelled on Netflix's EVCache. Reads use the local zone and fall back to one other. Writes
 * go to all zones, so the loss of a zone does not lower the hit rate.
 */
import { assert } from '@app/contracts';
import { CacheApp, type CacheAppOptions } from './cache-app.js';
import type { NodePorts } from './cache-node.js';
import type { ReadCounts } from './cache-status.js';
import type { CacheZoneState } from './cache-zone.js';
import { type CacheConfiguration, Topology } from './topology.js';

/** A snapshot of a cache for monitoring: its zones and nodes, and the cumulative reads of each application. */
export interface CacheState {
  readonly zones: readonly CacheZoneState[];
  /** The zones that are configured as write-only, including any that have no nodes. */
  readonly writeOnly: readonly string[];
  readonly apps: readonly { readonly app: string; readonly reads: Readonly<ReadCounts> }[];
}

export class ZonedCache {
  readonly #topology: Topology;
  readonly #apps = new Map<string, Pick<CacheApp<unknown>, 'reads'>>();

  /** Use `connectCache` to create a cache. */
  constructor(zone: string, ports: Omit<NodePorts, 'timeoutMs'>) {
    this.#topology = new Topology(zone, ports);
  }

  get hasNodes(): boolean {
    return this.#topology.zones.length > 0;
  }

  /** @throws InvariantViolation if an option is invalid, or the name is taken */
  app<T>(options: CacheAppOptions<T>): CacheApp<T> {
    assert(!this.#apps.has(options.name), `two cache applications are named ${JSON.stringify(options.name)}`);
    const app = new CacheApp(this.#topology, options);
    this.#apps.set(app.name, app);
    return app;
  }

  /**
   * Replaces the configuration. Omitted fields return to their defaults.
   * @throws InvariantViolation if the configuration is invalid, in which case nothing changes
   */
  configure(configuration: CacheConfiguration): void {
    this.#topology.configure(configuration);
  }

  state(): CacheState {
    return {
      zones: this.#topology.zones.map((zone) => zone.state()),
      writeOnly: this.#topology.writeOnly,
      apps: [...this.#apps].map(([app, { reads }]) => ({ app, reads: { ...reads } })),
    };
  }

  /** Closes all connections. Later reads miss. */
  close(): void {
    this.configure({ nodes: [] });
  }
}
