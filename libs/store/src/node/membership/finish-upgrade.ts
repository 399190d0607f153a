/** Activates the latest data format in an upgraded cluster. Only an operator asks for that, because it ends rollback. */
import { FORMAT_9_FEATURE } from '../../core/membership/features.js';
import { beginFeatures, type ChangeVerdict, type Membership, rejected } from '../../core/membership/membership.js';
import type { FeatureActivation } from './feature-activation.js';
import type { ChangeAnswer, MemberChanges } from './member-changes.js';

/** Succeeds without a new epoch if the format is already active. */
export function finishUpgrade(
  members: Pick<MemberChanges, 'amend'> & Pick<FeatureActivation, 'findLacking'> & { readonly membership: Membership | null },
  { by, atMs, timeoutMs }: { readonly by: string; readonly atMs: number; readonly timeoutMs: number },
  settle: (answer: ChangeAnswer) => void,
): void {
  const asked = members.membership;
  const next = (now: Membership): ChangeVerdict => {
    if (now.features?.includes(FORMAT_9_FEATURE) === true) return { ok: true, membership: now };
    // A node that joins has not been asked for its release.
    if (now.next !== null || now.members.some(({ node }) => !asked!.members.some((one) => one.node === node)))
      return rejected('change-in-progress', 'a membership change is in progress');
    return { ok: true, membership: beginFeatures(now, [FORMAT_9_FEATURE], by, atMs) };
  };
  if (asked === null) return members.amend(next, timeoutMs, settle);
  members.findLacking(FORMAT_9_FEATURE, (lacking) => {
    if (lacking.length === 0) return members.amend(next, timeoutMs, settle);
    settle(rejected('feature-unavailable', `every store node must be up and upgraded; waiting for ${lacking.join(', ')}`));
  });
}
