/** Combines what the gateways report about the cache. Each gateway counts only its own reads, and has its own circuits. */
import type { ConsoleCache } from '@app/contracts';
import type { GatewayState } from './process-states.js';

/** Returns null if no gateway has cache nodes. */
export function cacheSummaryOf(gateways: Readonly<Record<string, Pick<GatewayState, 'cache'>>>): ConsoleCache | null {
  const reports = Object.entries(gateways).flatMap(([gateway, { cache }]) => (cache ? { gateway, ...cache } : []));
  if (reports.length === 0) return null;
  const zones = reports.flatMap(({ gateway, zones }) => zones.map((zone) => ({ gateway, ...zone })));
  const apps = reports.flatMap(({ apps }) => apps);
  return {
    zones: groups(zones, 'zone').map(([zone, views]) => {
      const { hits = 0, misses = 0 } = sumOf(views.map(({ recent }) => recent));
      const nodes = views.flatMap(({ gateway, nodes }) => nodes.map((node) => ({ gateway, ...node })));
      return {
        zone,
        isWriteOnly: views.some(({ isWriteOnly }) => isWriteOnly),
        hitRate: hits + misses === 0 ? null : hits / (hits + misses),
        nodes: groups(nodes, 'address').map(([address, circuits]) => {
          const open = circuits.filter(({ circuit }) => circuit !== 'closed');
          return { address, openAt: open.map(({ gateway }) => gateway).sort(), failure: open[0]?.lastFailure ?? null };
        }),
      };
    }),
    apps: groups(apps, 'app').map(([app, views]) => ({ app, reads: sumOf(views.map(({ reads }) => reads)) })),
  };
}

const groups = <Key extends string, T extends Record<Key, string>>(all: readonly T[], key: Key): [string, T[]][] =>
  [...Map.groupBy(all, (each): string => each[key])].sort(([one], [other]) => (one < other ? -1 : 1));

function sumOf(counts: readonly object[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const [name, count] of counts.flatMap((each) => Object.entries(each))) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}
