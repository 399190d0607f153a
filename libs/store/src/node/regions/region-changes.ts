/** Carries out an administrator's request to link a region, unlink it or start serving, by deciding a local epoch. */
import type { Clock } from '@app/time';
import { REGIONS_FEATURE } from '../../core/membership/features.js';
import type { ChangeVerdict, Membership } from '../../core/membership/membership.js';
import { changeRegions, type RegionChange } from '../../core/regions/region-change.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { ChangeAnswer } from '../membership/member-changes.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionLinks } from './region-links.js';

export interface RegionChangesPorts {
  readonly clock: Clock;
  readonly members: Pick<ClusterMembers, 'membership' | 'amend' | 'findLacking'>;
  readonly links: RegionLinks;
  /** Returns whether this region has copied all that `region` had acknowledged at some time (G7). */
  readonly hasWatermark: (region: LinkedRegion) => boolean;
}

export class RegionChanges {
  constructor(private readonly ports: RegionChangesPorts) {}

  /**
   * Succeeds without a new epoch if the change is already in effect. The first change activates the feature `regions`, so it
   * needs all members. Later changes need a majority.
   * @param by who requested the change
   * @param timeoutMs how long to wait for a majority
   */
  change(change: RegionChange, by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    const { members, links, clock } = this.ports;
    const next = (now: Membership): ChangeVerdict => {
      const reason = change.kind === 'serve' && change.force !== true ? this.#notReadyReason() : null;
      return reason === null ? changeRegions(now, links.own, change, by, clock.wallMs()) : { ok: false, reason };
    };
    const now = members.membership;
    if (now === null || now.features?.includes(REGIONS_FEATURE) === true) return members.amend(next, timeoutMs, settle);
    const verdict = next(now);
    if (!verdict.ok || verdict.membership === now) return settle(verdict);
    members.findLacking(REGIONS_FEATURE, (lacking) => {
      if (lacking.length === 0) return members.amend(next, timeoutMs, settle);
      settle({ ok: false, reason: `every node must be up and run a release with regions; waiting for ${lacking.join(', ')}` });
    });
  }

  /** Returns why this region must not serve clients yet (G9), or null if it may. */
  #notReadyReason(): string | null {
    const { links, hasWatermark } = this.ports;
    if (!links.isJoining) return null;
    if (!links.isLinked) return 'this region is not linked to any other region';
    const behind = links.all.find((region) => !hasWatermark(region));
    if (behind !== undefined) return `this region has not finished copying the data of region ${behind.name}`;
    const missing = links.all
      .flatMap(({ ring }) => ring?.links ?? [])
      .find(({ clusterId }) => clusterId !== links.own.clusterId && links.byClusterId(clusterId) === undefined);
    return missing === undefined ? null : `this region is not linked to region ${missing.name} yet`;
  }
}
