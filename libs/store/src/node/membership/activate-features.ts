/** Activates features for a caller who waits for the outcome, and is told why they cannot be activated. */
import type { NodeId } from '@app/contracts';
import { beginFeatures, type ChangeVerdict, type Membership, rejected } from '../../core/membership/membership.js';
import type { FeatureActivation } from './feature-activation.js';
import type { ChangeAnswer, MemberChanges } from './member-changes.js';

export const waitingFor = (nodes: readonly NodeId[]): string =>
  `every store node must be up and upgraded; waiting for ${nodes.join(', ')}`;

/**
 * Succeeds without a new epoch if the features are already active.
 * @param features every member must support the first, which implies the others
 */
export function activateFeatures(
  members: Pick<MemberChanges, 'amend'> & Pick<FeatureActivation, 'findLacking'> & { readonly membership: Membership | null },
  features: readonly [string, ...string[]],
  { by, atMs, timeoutMs }: { readonly by: string; readonly atMs: number; readonly timeoutMs: number },
  settle: (answer: ChangeAnswer) => void,
): void {
  const asked = members.membership;
  const next = (now: Membership): ChangeVerdict => {
    const inactive = features.filter((feature) => now.features?.includes(feature) !== true);
    if (inactive.length === 0) return { ok: true, membership: now };
    // A node that joins has not been asked for its release.
    if (now.next !== null || now.members.some(({ node }) => !asked!.members.some((one) => one.node === node)))
      return rejected('change-in-progress', 'a membership change is in progress');
    return { ok: true, membership: beginFeatures(now, inactive, by, atMs) };
  };
  if (asked === null) return members.amend(next, timeoutMs, settle);
  members.findLacking(features[0], (lacking) => {
    if (lacking.length === 0) return members.amend(next, timeoutMs, settle);
    settle(rejected('feature-unavailable', waitingFor(lacking)));
  });
}
