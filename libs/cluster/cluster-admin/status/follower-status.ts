/** Combines what the processes report about the lag of each follower. */
import type { FollowerLag } from '@app/contracts';
import type { Survey } from './survey.js';

export function followerStatusOf({ stores, gateways }: Pick<Survey, 'stores' | 'gateways'>): FollowerLag[] {
  const ofNodes = byFollower([...stores.values()].flatMap(({ store }) => store?.followers ?? []));
  const ofScans = byFollower([...gateways.values()].flatMap(({ followers }) => followers ?? []));
  const lags = new Map<string, FollowerLag>();
  // A node that the follower cannot reach overstates the lag, and one that has just started understates it.
  for (const [label, sorted] of ofNodes) lags.set(label, sorted[Math.floor(sorted.length / 2)]!);
  // On Cassandra, the gateways report the lag. A process of 0.4.0 reports only that of its own parts.
  for (const [label, sorted] of ofScans)
    lags.set(label, { ...sorted.find(({ hasUnreadableValues }) => hasUnreadableValues), ...sorted.at(-1)! });
  return [...lags.keys()].sort().map((label) => lags.get(label)!);
}

export const followerLine = (lag: FollowerLag): string =>
  `${labelOf(lag)}: ${(lag.lagMs / 1_000).toFixed(1)} s behind${lag.hasUnreadableValues ? '; some values do not fit its schema' : ''}`;

const byFollower = (reports: readonly FollowerLag[]): Map<string, FollowerLag[]> =>
  Map.groupBy(
    reports.toSorted((a, b) => a.lagMs - b.lagMs),
    labelOf,
  );

const labelOf = ({ follower, list, application }: FollowerLag): string =>
  `follower ${follower} of list ${list}${application === null ? '' : ` in ${application}`}`;
