/** Combines what the gateways report about the cache. Each gateway counts only its own reads, and has its own circuits. */
import type { GatewayState } from '@app/admin-api';
import { cacheZonesOf } from '@app/cluster-admin';
import type { ConsoleCache } from '@app/contracts';

/** Returns null if no gateway has cache nodes. */
export function cacheSummaryOf(gateways: Readonly<Record<string, Pick<GatewayState, 'cache'>>>): ConsoleCache | null {
  if (!Object.values(gateways).some(({ cache }) => cache)) return null;
  const zones = cacheZonesOf(Object.entries(gateways)).filter(({ nodes }) => nodes.length > 0);
  const reports = Object.values(gateways).flatMap(({ cache }) => cache?.apps ?? []);
  const byApp = [...Map.groupBy(reports, ({ app }) => app)].sort(([one], [other]) => (one < other ? -1 : 1));
  return { zones, apps: byApp.map(([app, views]) => ({ app, reads: sumOf(views.map(({ reads }) => reads)) })) };
}

function sumOf(counts: readonly object[]): Record<string, number> {
  const sums: Record<string, number> = {};
  for (const [name, count] of counts.flatMap((each) => Object.entries(each))) sums[name] = (sums[name] ?? 0) + count;
  return sums;
}
