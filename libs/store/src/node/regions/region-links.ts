/** The regions that are linked in this node's current epoch. A cluster without links runs no timers and opens no connections. */
import type { RowKey } from '@app/contracts';
import type { Cancel, Clock, Random } from '@app/time';
import { isTableInUse } from '../../core/membership/features.js';
import { isJoining, type RegionIdentity } from '../../core/regions/region-change.js';
import { regionTagOf } from '../../core/regions/region-tag.js';
import { tableHashes } from '../../core/row/schema-hash.js';
import type { TableSchema } from '../../core/row/table-schema.js';
import type { RegionTransport } from '../../ports/region-transport.js';
import type { ClusterView } from '../membership/cluster-view.js';
import { LinkedRegion, type RegionRing } from './linked-region.js';

export interface RegionLinksPorts {
  readonly own: RegionIdentity;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: RegionTransport;
  readonly tables: ReadonlyMap<string, TableSchema>;
  /** See `MembershipLayer` in node-layers.ts. */
  readonly requestTable: (table: string) => boolean;
  readonly requestFeature: (feature: string) => boolean;
}

export class RegionLinks {
  readonly own: RegionIdentity & { readonly tag: number };
  /** The rows of which each region has its own version. */
  readonly regionalRows: readonly RowKey[];
  #all: readonly LinkedRegion[] = [];
  #tables: Readonly<Record<string, string>> = {};
  #isStopped = false;
  readonly #listeners = new Set<() => void>();

  constructor(private readonly ports: RegionLinksPorts) {
    this.own = { ...ports.own, tag: regionTagOf(ports.own.clusterId) };
    this.regionalRows = [...ports.tables.values()].flatMap(({ name: table, regionalRows = [] }) =>
      regionalRows.map((row) => ({ table, row })),
    );
    this.epochChanged();
  }

  /** Sorted by name. A region keeps its object until it is unlinked. */
  get all(): readonly LinkedRegion[] {
    return this.#all;
  }

  get isLinked(): boolean {
    return this.#all.length > 0;
  }

  get isJoining(): boolean {
    return isJoining(this.own, this.ports.view.membership);
  }

  /** Maps each table that this region uses to its schema hash. */
  get tables(): Readonly<Record<string, string>> {
    return this.#tables;
  }

  /** Returns whether each region has its own version of the row (TableSchema.regionalRows). */
  isRegional({ table, row }: RowKey): boolean {
    return this.ports.tables.get(table)?.regionalRows?.includes(row) === true;
  }

  byName(name: string): LinkedRegion | undefined {
    return this.#all.find((region) => region.name === name);
  }

  byClusterId(clusterId: string): LinkedRegion | undefined {
    return this.#all.find((region) => region.clusterId === clusterId);
  }

  /** Calls `listener` after each new local epoch, and whenever the known ring of a linked region changes. */
  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  epochChanged(): void {
    if (this.#isStopped) return;
    const { view, tables, clock, random, transport } = this.ports;
    const { features = [], regions } = view.membership ?? {};
    this.#tables = tableHashes([...tables.values()].filter((table) => isTableInUse(table, features)));
    const before = this.#all;
    const ports = { storeId: this.own.storeId, clock, random, transport, ownTables: () => this.#tables };
    this.#all = (regions?.links ?? []).map((link) => {
      const known = this.byClusterId(link.clusterId);
      known?.update(link);
      return known ?? new LinkedRegion(link, { ...ports, onRing: (ring) => this.#ringLearnt(ring) });
    });
    for (const region of before) if (!this.#all.includes(region)) region.stop();
    this.#notify();
  }

  stop(): void {
    this.#isStopped = true;
    for (const region of this.#all) region.stop();
  }

  /** A feature that is activated by use may have no clients in this region, so its use in another region activates it too. */
  #ringLearnt({ tables, features = [] }: RegionRing): void {
    for (const table of Object.keys(tables)) this.ports.requestTable(table);
    for (const feature of features) this.ports.requestFeature(feature);
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
