import { isDeepStrictEqual } from 'node:util';
import { type Change, conflictAt, type DnsProvider, foreignAt } from '../dns-provider.js';
import type { Routing } from '../routing.js';

export class MemoryProvider implements DnsProvider {
  readonly routings = new Map<string, Routing>();
  /** Names with records of someone else. */
  readonly foreign = new Set<string>();
  servers: Change['servers'] = async () => [{ server: 'ns1', state: 'current' }];

  constructor(
    readonly label: string = 'memory',
    readonly hasWeights: boolean = true,
  ) {}

  async read(name: string): Promise<Routing | null> {
    return this.routings.get(name) ?? null;
  }

  async replace(name: string, before: Routing | null, after: Routing): Promise<Change> {
    if (!isDeepStrictEqual(this.routings.get(name) ?? null, before)) throw conflictAt(name);
    if (this.foreign.has(name)) throw foreignAt(name);
    this.routings.set(name, after);
    return { servers: () => this.servers() };
  }
}
