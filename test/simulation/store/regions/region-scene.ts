/** One region of a simulated store. It suffers all the faults of a single cluster, and reports its watermarks. */
import type { WatermarkSample } from '@app/history';
import { Backups } from '../backups.js';
import { ClusterScene, type SceneParts } from '../cluster-scene.js';

export class RegionScene extends ClusterScene {
  readonly backups = new Backups(this, this.random);
  /** A watermark is a reading of its region's clocks, so it cannot be compared with the history while one of them is wrong. */
  hasWrongClocks = false;
  #isDestroyed = false;

  /** @param all every region that the run has had */
  constructor(
    parts: SceneParts,
    private readonly all: readonly RegionScene[],
  ) {
    super(parts);
  }

  get name(): string {
    return this.cluster.regionName;
  }

  get isDestroyed(): boolean {
    return this.#isDestroyed;
  }

  override get isHarming(): boolean {
    return super.isHarming && !this.#isDestroyed;
  }

  override get actorsAtMost(): number {
    return this.all.reduce((sum, region) => sum + region.ownActorsAtMost, 0);
  }

  override recordFault(fault: string): void {
    if (fault === 'clock jump') this.hasWrongClocks = true;
    super.recordFault(fault);
  }

  /** Returns the watermarks that the running members report now, with times on the simulation's clock. */
  watermarks(): WatermarkSample[] {
    const { cluster } = this;
    const atMs = cluster.clock.monotonicMs();
    const originMs = cluster.clock.wallMs() - atMs;
    return cluster.membership.members.flatMap(({ node }) => {
      if (!cluster.isUp(node)) return [];
      const { links, pulls } = cluster.node(node).regions;
      return links.all.flatMap(({ name: from, clusterId }) => {
        const wallMs = pulls.watermarks.of(clusterId);
        return wallMs === null ? [] : [{ region: this.name, from, atMs, watermarkMs: wallMs - originMs }];
      });
    });
  }

  /** Discards every machine. The gateways remain, and fail every request. */
  destroy(): void {
    this.#isDestroyed = true;
    for (const node of this.cluster.nodes) this.cluster.discard(node);
  }
}
