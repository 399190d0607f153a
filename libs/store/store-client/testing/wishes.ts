/** An indexed list in a simulated cluster, and a client of it. */
import { assert, type RowKey } from '@app/contracts';
import { codeOf, entriesAt, indexErrors, TestCluster, type TestClusterOptions } from '@app/store/testing';
import type { CandidatePage } from '@app/list-store';
import type { ReplicatedListStore } from '../replicated-list-store.js';
import { clientOf } from './client-of-cluster.js';
import type { ClusterTransport } from './cluster-transport.js';

export const WISHES = { table: 'user-sets', list: 'wishes' } as const;

export const wishesOf = (user: string): RowKey => ({ table: WISHES.table, row: `${user}:wishes` });

export const users = (count: number): string[] => Array.from({ length: count }, (_, number) => `u${number}`).sort();

export class Wishes {
  readonly cluster: TestCluster;
  readonly store: ReplicatedListStore;
  readonly transport: ClusterTransport;

  constructor(options: TestClusterOptions = {}) {
    const cluster = (this.cluster = new TestCluster(options));
    ({ store: this.store, transport: this.transport } = clientOf(cluster));
    const read = () => cluster.run(this.store.list({ ...wishesOf('nobody'), limit: 1 }, cluster.context()));
    while (codeOf(read) === 'STORE_TABLE_UNKNOWN') cluster.advance(500);
    cluster.advance(1_000);
  }

  /** Declares the index, and returns before any node has built it. */
  declare(list: string = WISHES.list): void {
    this.cluster.run(this.store.ownerIndex.declare({ ...WISHES, list }, this.cluster.context(5_000)));
  }

  /** Declares the index, and waits until every running member has built it. */
  index(): this {
    this.declare();
    const { cluster } = this;
    const isReady = ({ node }: { node: string }): boolean => !cluster.isUp(node) || this.phaseAt(node) === 'ready';
    assert(
      cluster.clock.runUntil(() => cluster.membership.members.every(isReady), 60_000),
      'the index was not built',
    );
    return this;
  }

  phaseAt(node: string): string | undefined {
    return this.cluster.node(node).stats().indexes[0]?.phase;
  }

  add(owners: readonly string[], ...items: string[]): this {
    const add = items.map((item) => ({ item, value: new Uint8Array(0) }));
    return this.#write(owners, { add, remove: [] });
  }

  remove(owners: readonly string[], ...items: string[]): this {
    return this.#write(owners, { add: [], remove: items });
  }

  page(item: string, limit = 500, after?: string): CandidatePage {
    return this.cluster.run(this.store.ownerIndex.candidates({ ...WISHES, item, limit, after }, this.cluster.context()));
  }

  /** Returns the candidates of all pages, sorted. */
  owners(item: string, limit = 500): string[] {
    const rows: string[] = [];
    for (let page = this.page(item, limit); ; page = this.page(item, limit, page.next)) {
      rows.push(...page.rows);
      if (page.next === undefined) return rows.map((row) => row.split(':')[0]!).sort();
    }
  }

  entriesAt(node: string): string[] {
    return entriesAt(this.cluster, node, WISHES).sort();
  }

  /** Compares the index of each running node with its rows. */
  errors(): string[] {
    const { cluster } = this;
    return cluster.nodes.flatMap((node) => (cluster.isUp(node) ? indexErrors(cluster, node, WISHES) : []));
  }

  #write(owners: readonly string[], batch: Pick<Parameters<ReplicatedListStore['writeAll']>[0], 'add' | 'remove'>): this {
    const { cluster, store } = this;
    for (const user of owners) cluster.run(store.writeAll({ ...wishesOf(user), ...batch }, cluster.context()));
    cluster.advance(50);
    return this;
  }
}
