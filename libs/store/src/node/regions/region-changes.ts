/** Executes an administrator's request to link a region, unlink it or start serving, by deciding a local epoch. */
import type { NodeId } from '@app/contracts';
import { repeat, type Cancel, type Clock } from '@app/time';
import { REGIONS_FEATURE } from '../../core/membership/features.js';
import { type ChangeRejection, type ChangeVerdict, type Membership, rejected } from '../../core/membership/membership.js';
import { changeRegions, isOutdated, type RegionChange } from '../../core/regions/region-change.js';
import type { ClusterMembers } from '../membership/cluster-members.js';
import type { ClusterView } from '../membership/cluster-view.js';
import type { ChangeAnswer } from '../membership/member-changes.js';
import type { LinkedRegion } from './linked-region.js';
import type { RegionLinks } from './region-links.js';

export interface RegionChangesPorts {
  readonly clock: Clock;
  readonly members: Pick<ClusterMembers, 'membership' | 'amend' | 'findLacking'>;
  readonly links: RegionLinks;
  readonly view: Pick<ClusterView, 'self'>;
  readonly isDown: (node: NodeId) => boolean;
  /** Returns whether this region has copied all that `region` had acknowledged at some time (G7). */
  readonly hasWatermark: (region: LinkedRegion) => boolean;
}

const CHECK_CONTACTS_EVERY_MS = 10_000;

export class RegionChanges {
  #cancelChecks: Cancel | null = null;

  constructor(private readonly ports: RegionChangesPorts) {
    ports.links.onChange(() => {
      if (ports.links.isLinked)
        this.#cancelChecks ??= repeat(
          ports.clock,
          () => CHECK_CONTACTS_EVERY_MS,
          () => this.#refreshContacts(),
        );
    });
  }

  /**
   * Succeeds without a new epoch if the change is already in effect. The first change activates the feature `regions`, so it
   * needs all members. Later changes need a majority.
   * @param by who requested the change
   * @param timeoutMs how long to wait for a majority
   */
  change(change: RegionChange, by: string, timeoutMs: number, settle: (answer: ChangeAnswer) => void): void {
    const { members, links, clock } = this.ports;
    const next = (now: Membership): ChangeVerdict => {
      const rejection = change.kind === 'serve' && change.force !== true ? this.#notReadyReason() : null;
      return rejection ?? changeRegions(now, links.own, change, by, clock.wallMs());
    };
    const now = members.membership;
    if (now === null || now.features?.includes(REGIONS_FEATURE) === true) return members.amend(next, timeoutMs, settle);
    const verdict = next(now);
    if (!verdict.ok || verdict.membership === now) return settle(verdict);
    members.findLacking(REGIONS_FEATURE, (lacking) => {
      if (lacking.length === 0) return members.amend(next, timeoutMs, settle);
      settle(
        rejected(
          'feature-unavailable',
          `every node must be up and run a release with regions; waiting for ${lacking.join(', ')}`,
        ),
      );
    });
  }

  stop(): void {
    this.#cancelChecks?.();
  }

  /**
   * Records the current addresses of a linked region once half of the recorded ones are outdated. Otherwise, after that region had
   * replaced its nodes one by one, a restarted node could not find it. Only the first live member proposes the epoch.
   */
  #refreshContacts(): void {
    const { members, links, view, clock, isDown } = this.ports;
    const firstUp = members.membership?.members.find(({ node }) => node === view.self || !isDown(node));
    if (firstUp?.node !== view.self) return;
    const next = (now: Membership): ChangeVerdict => {
      for (const link of now.regions?.links ?? []) {
        const region = links.byClusterId(link.clusterId);
        if (region === undefined || region.isDown || !isOutdated(link, region.contacts)) continue;
        const current = { ...link, storeId: links.own.storeId, contacts: region.contacts };
        return changeRegions(now, links.own, { kind: 'link', link: current }, view.self, clock.wallMs());
      }
      return { ok: true, membership: now };
    };
    members.amend(next, CHECK_CONTACTS_EVERY_MS, () => {});
  }

  /** Returns why this region must not serve clients yet (G9), or null if it may. */
  #notReadyReason(): ChangeRejection | null {
    const { links, hasWatermark } = this.ports;
    if (!links.isJoining) return null;
    if (!links.isLinked) return rejected('not-linked', 'this region is not linked to any other region');
    if (links.all.every(({ ring }) => ring?.isJoining === true))
      return rejected('all-regions-joining', 'every linked region is still joining: link this region to one that serves clients');
    const behind = links.all.find((region) => !hasWatermark(region));
    if (behind !== undefined)
      return rejected('copy-incomplete', `this region has not finished copying the data of region ${behind.name}`);
    const missing = links.all
      .flatMap(({ ring }) => ring?.links ?? [])
      .find(({ clusterId }) => clusterId !== links.own.clusterId && links.byClusterId(clusterId) === undefined);
    return missing === undefined ? null : rejected('link-missing', `this region is not linked to region ${missing.name} yet`);
  }
}
