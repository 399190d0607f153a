/**
 * Several test clusters on one clock, as the regions of one store. Messages between regions travel on a network of their own.
 *
 *     const world = testRegions({ seed: 41, regions: ['us', 'eu'] });
 *     world.region('us').add('user', 'film');
 *     world.cut('us', 'eu');
 */
import { assert, TriptychError } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import type { RegionChange } from '../core/regions/region-change.js';
import type { ChangeAnswer } from '../node/membership/member-changes.js';
import type { RegionsStatus } from '../node/regions/region-parts.js';
import type { StoreNode } from '../node/store-node.js';
import { GOOD_LINK, SimNetwork } from './sim-network.js';
import { TestCluster } from './test-cluster.js';
import type { TestClusterOptions } from './test-machines.js';

export interface TestRegionsOptions {
  readonly seed?: number;
  /** The names of the regions, or their number: region-1, region-2 and so on. Defaults to 2. */
  readonly regions?: number | readonly string[];
  /** Defaults to 100. */
  readonly roundTripMs?: number;
  /** Whether all regions start linked and serving, which is the default. Otherwise all but the first are joining. */
  readonly linked?: boolean;
  readonly cluster?: TestClusterOptions | ((region: string) => TestClusterOptions);
}

const WITHIN_MS = 30_000;

export class TestRegions {
  readonly clock = new SimClock();
  readonly random: SeededRandom;
  /** The network between regions. Its processes have names like `region-1/a1`. */
  readonly wan: SimNetwork;
  readonly #clusters = new Map<string, TestCluster>();
  readonly #optionsOf: (region: string) => TestClusterOptions;
  readonly #storeId: string;

  constructor({ seed = 1, regions = 2, roundTripMs = 100, linked = true, cluster = {} }: TestRegionsOptions = {}) {
    const names = typeof regions === 'number' ? Array.from({ length: regions }, (_, i) => `region-${i + 1}`) : regions;
    this.random = new SeededRandom(seed);
    this.wan = new SimNetwork(this.clock, this.random);
    this.wan.quality = { ...GOOD_LINK, latencyMs: [roundTripMs / 2, roundTripMs / 2 + 1] };
    this.#optionsOf = typeof cluster === 'function' ? cluster : () => cluster;
    this.#storeId = names[0]!;
    for (const name of names) this.addRegion(name);
    if (!linked) return;
    // The regions are empty, so they have nothing to copy from each other.
    for (const name of names) this.serve(name, { force: true });
    for (const [index, name] of names.entries()) for (const other of names.slice(0, index)) this.link(name, other);
  }

  get names(): string[] {
    return [...this.#clusters.keys()];
  }

  get clusters(): TestCluster[] {
    return [...this.#clusters.values()];
  }

  region(name: string): TestCluster {
    const cluster = this.#clusters.get(name);
    assert(cluster !== undefined, `there is no region ${name}`);
    return cluster;
  }

  /** Creates an empty cluster with the store's id. It is joining, and has no links. Its name is also its cluster id. */
  addRegion(name: string, options = this.#optionsOf(name), storeId = this.#storeId): TestCluster {
    const { clock, random, wan } = this;
    const cluster = new TestCluster({ ...options, site: { name, storeId, clock, random, wan } });
    this.#clusters.set(name, cluster);
    return cluster;
  }

  // ---- links, run to completion

  /** Links two regions on both sides, and waits until all their running nodes have learnt the other ring. */
  link(a: string, b: string): void {
    this.change(a, { kind: 'link', link: this.status(b) });
    this.change(b, { kind: 'link', link: this.status(a) });
    const knows = (at: string, other: string): boolean =>
      this.#running(at).every((node) => node.regions.links.byName(other)?.ring?.epoch === this.region(other).membership.epoch);
    assert(
      this.clock.runUntil(() => knows(a, b) && knows(b, a), WITHIN_MS),
      `${a} and ${b} did not learn each other's ring`,
    );
  }

  /** Removes the link to `name` on one side. */
  unlink(at: string, name: string): void {
    this.change(at, { kind: 'unlink', name });
  }

  serve(name: string, options: { force?: boolean } = {}): void {
    this.change(name, { kind: 'serve', ...options });
  }

  /** Requests a change, and waits until every running node of the region has adopted it. Throws if it is rejected. */
  change(at: string, change: RegionChange): void {
    const pending = this.beginChange(at, change);
    this.clock.runUntil(() => pending() !== null, WITHIN_MS);
    const answer = pending();
    if (!answer) throw new Error('no response to the change');
    if (!answer.ok) throw new TriptychError('MEMBERSHIP_REFUSED', answer.reason, {}, answer);
    this.clock.runUntil(() => this.region(at).isSettled, WITHIN_MS);
  }

  /** Requests a change without advancing time. The returned function gives null until the change is decided or rejected. */
  beginChange(at: string, change: RegionChange): () => ChangeAnswer | null {
    let answer: ChangeAnswer | null = null;
    this.#running(at)[0]!.regions.changes.change(change, 'test', 10_000, (given) => (answer = given));
    return () => answer;
  }

  /** Returns the status as the region's first running member reports it. */
  status(name: string): RegionsStatus {
    return this.#running(name)[0]!.regions.status();
  }

  // ---- faults

  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Affects only the nodes that exist now. */
  cutOneWay(from: string, to: string): void {
    for (const sender of this.region(from).nodes)
      for (const receiver of this.region(to).nodes) this.wan.cut(`${from}/${sender}`, `${to}/${receiver}`);
  }

  /** Restores all links between regions. */
  heal(): void {
    this.wan.heal();
  }

  /** Kills every process of a region. */
  crash(name: string): void {
    const cluster = this.region(name);
    for (const node of cluster.nodes) cluster.crash(node);
  }

  /** Starts every process of a region that is down. */
  start(name: string): void {
    const cluster = this.region(name);
    for (const node of cluster.nodes) if (!cluster.isUp(node)) cluster.start(node);
  }

  /** Removes a region and its disks permanently. The other regions remain linked to it. */
  destroy(name: string): void {
    this.crash(name);
    this.#clusters.delete(name);
  }

  advance(durationMs: number): void {
    this.clock.advance(durationMs);
  }

  #running(name: string): StoreNode[] {
    const cluster = this.region(name);
    return cluster.membership.members.filter(({ node }) => cluster.isUp(node)).map(({ node }) => cluster.node(node));
  }
}

export const testRegions = (options?: TestRegionsOptions): TestRegions => new TestRegions(options);
