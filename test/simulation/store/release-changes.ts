/**
 * Performs a rolling upgrade of a simulated cluster under faults. Until the last node is upgraded, nodes are occasionally rolled
 * back. The old release cannot stream slots or update fields, and lacks one table. No member may be locked out because the others use that table too early.
 *
 * Only members are rolled back. The cluster does not wait for non-members before it uses the table, because a node whose join was
 * rejected has no rows and may never join. Locking out such a node is correct; see docs/operate/upgrade.md.
 */
import type { TableSchema } from '@app/store';
import type { Violation } from '@app/history';
import { between, isMember, isPresent, startIfDown, type FaultScene } from './fault.js';
import type { SeedProfile } from './seed-profile.js';

/** Long enough for the other nodes to stop relying on what a node reported before its restart. */
const CHANGE_EVERY_MS: readonly [number, number] = [3_000, 9_000];
const DOWN_MS: readonly [number, number] = [100, 3_000];
const GOES_BACK_SHARE = 0.25;
const ZONES = ['a', 'b', 'c', 'd', 'e'];

export interface ReleaseScene extends FaultScene {
  after(delayMs: number, task: () => void): void;
  report(rule: Violation['rule'], what: string): void;
}

export class ReleaseChanges {
  readonly #tables: readonly TableSchema[];
  readonly #olderTables: readonly TableSchema[];
  /** Nodes that run the old release. Nodes that join later always run the new one. */
  readonly #older = new Set<string>();

  /** @param tables the tables of the new release */
  constructor({ olderRelease, copies, nodesPerZone }: SeedProfile, tables: readonly TableSchema[]) {
    const isAdded = ({ name }: TableSchema): boolean => (name === 'favorites') === (olderRelease === 'without these lists');
    const added = olderRelease === 'none' ? undefined : tables.find(isAdded);
    this.#tables = tables.map((table) => (table === added ? { ...table, addedLater: true } : table));
    this.#olderTables = tables.filter((table) => table !== added).map((table) => ({ ...table, updatable: false }));
    if (added === undefined) return;
    for (const zone of ZONES.slice(0, copies))
      for (let number = 1; number <= nodesPerZone; number++) this.#older.add(`${zone}${number}`);
  }

  isOlder(node: string): boolean {
    return this.#older.has(node);
  }

  tablesOf(node: string): readonly TableSchema[] {
    return this.#older.has(node) ? this.#olderTables : this.#tables;
  }

  begin(scene: ReleaseScene): void {
    if (this.#older.size > 0) scene.after(between(scene.random, CHANGE_EVERY_MS), () => this.#change(scene));
  }

  upgradeAll({ cluster }: ReleaseScene): void {
    for (const node of this.#older) {
      this.#older.delete(node);
      if (isPresent(cluster, node)) cluster.restart(node);
    }
  }

  #change(scene: ReleaseScene): void {
    const { cluster, random, isHarming } = scene;
    if (!isHarming) return;
    const members = cluster.nodes.filter((node) => isMember(cluster, node));
    for (const node of this.#older) if (!members.includes(node)) this.#older.delete(node);
    if (this.#older.size === 0) return;
    for (const node of members) {
      const unknown = cluster.isUp(node) ? cluster.node(node).members.status().features.unknown : [];
      if (unknown.length > 0)
        scene.report('no-progress', `${node} is shut out: others use ${unknown.join()}, which its release does not know`);
    }
    const newer = members.filter((node) => !this.#older.has(node));
    const goesBack = newer.length > 0 && random.fraction() < GOES_BACK_SHARE;
    const node = random.pick(goesBack ? newer : [...this.#older]);
    if (goesBack) this.#older.add(node);
    else this.#older.delete(node);
    scene.recordFault(goesBack ? 'node returns to the older release' : 'node is upgraded');
    if (cluster.isUp(node)) cluster.shutDown(node);
    scene.after(between(random, DOWN_MS), () => startIfDown(cluster, node));
    this.begin(scene);
  }
}
