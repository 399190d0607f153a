/**
 * An administrator who links and unlinks regions while faults occur. Once a second, the operator requests a missing change in each
 * region through any running member, so changes fail, are repeated and overlap with membership changes.
 */
import type { Unlink } from '@app/history';
import type { RegionChange } from '../../../../libs/store/src/core/regions/region-change.js';
import type { RegionScene } from './region-scene.js';

const TIMEOUT_MS = 3_000;

export class RegionOperator {
  /** Destroyed regions that the operator has given up on. */
  readonly gone = new Set<string>();
  /** Every request to unlink. A request that reports a failure may still take effect. */
  readonly unlinks: Unlink[] = [];
  readonly #busyUntilMs = new Map<RegionScene, number>();

  constructor(private readonly regions: readonly RegionScene[]) {}

  get isDone(): boolean {
    return this.regions.every((region) => region.isDestroyed || this.#nextChange(region) === null);
  }

  act(): void {
    for (const region of this.regions) {
      const { cluster, random } = region;
      const nowMs = cluster.clock.monotonicMs();
      const up = cluster.membership.members.filter(({ node }) => cluster.isUp(node));
      const change = this.#nextChange(region);
      if (change === null || up.length === 0 || nowMs < (this.#busyUntilMs.get(region) ?? 0)) continue;
      this.#busyUntilMs.set(region, nowMs + TIMEOUT_MS);
      if (change.kind === 'unlink') this.unlinks.push({ region: region.name, from: change.name, atMs: nowMs });
      cluster.node(random.pick(up).node).regions.changes.change(change, 'sim', TIMEOUT_MS, ({ ok }) => {
        this.#busyUntilMs.delete(region);
        region.count(`region ${change.kind}: ${ok ? 'done' : 'rejected'}${region.isHarming ? ' during faults' : ''}`);
      });
    }
  }

  #nextChange(region: RegionScene): RegionChange | null {
    const { links = [], isServing = region === this.regions[0] } = region.cluster.membership.regions ?? {};
    const stale = links.find(({ name }) => this.gone.has(name));
    if (stale !== undefined) return { kind: 'unlink', name: stale.name };
    for (const other of this.regions) {
      if (other === region || other.isDestroyed) continue;
      const { members } = other.cluster.membership;
      const contacts = links.find(({ name }) => name === other.name)?.contacts ?? [];
      // A link needs new contacts once all of its old ones have been replaced.
      if (contacts.some(({ node }) => other.cluster.nodes.includes(node))) continue;
      return {
        kind: 'link',
        link: { name: other.name, clusterId: other.name, storeId: this.regions[0]!.name, contacts: members },
      };
    }
    return isServing ? null : { kind: 'serve' };
  }
}
