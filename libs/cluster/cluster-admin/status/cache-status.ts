/** Combines what the gateways report about the cache. `triptych status` does not contact the cache nodes. */
import type { GatewayReport } from '@app/admin-api';
import { counted } from '@app/terminal';
import type { Survey } from './survey.js';

export interface CacheZoneStatus {
  readonly zone: string;
  /** True if any gateway treats the zone as write-only. */
  readonly isWriteOnly: boolean;
  /** The lookups of all gateways in the last 30 to 40 seconds. */
  readonly lookups: number;
  /** From 0 to 1, or null without lookups. */
  readonly hitRate: number | null;
  /** Empty for a zone that has gateways or is write-only, but has no cache. */
  readonly nodes: readonly CacheNodeStatus[];
}

export interface CacheNodeStatus {
  readonly address: string;
  /** The gateways whose circuit for this node is not closed. */
  readonly downFor: readonly string[];
  /** Why one of those gateways opened its circuit. Null if the node is up. */
  readonly failure: string | null;
}

/** Returns null if no gateway has cache nodes. */
export function cacheStatusOf({ record, gateways }: Survey): { readonly zones: readonly CacheZoneStatus[] } | null {
  const gatewayZones = record.processes.flatMap(({ role, zone }) => (role === 'gateway' ? (zone ?? []) : []));
  const zones = cacheZonesOf([...gateways], gatewayZones);
  return zones.some(({ nodes }) => nodes.length > 0) ? { zones } : null;
}

/**
 * Returns the zones in order of name.
 * @param gateways the name and the report of each gateway
 * @param moreZones zones to include even if no report mentions them
 */
export function cacheZonesOf(
  gateways: readonly (readonly [string, Pick<GatewayReport, 'cache'>])[],
  moreZones: readonly string[] = [],
): CacheZoneStatus[] {
  const reports = gateways.flatMap(([gateway, { cache }]) => cache?.zones.map((zone) => ({ gateway, ...zone })) ?? []);
  const writeOnly = gateways.flatMap(([, { cache }]) => cache?.writeOnly ?? []);
  const names = new Set([...reports.map(({ zone }) => zone), ...moreZones, ...writeOnly]);
  return [...names].sort().map((zone): CacheZoneStatus => {
    const own = reports.filter((report) => report.zone === zone);
    const hits = own.reduce((sum, { recent }) => sum + recent.hits, 0);
    const lookups = own.reduce((sum, { recent }) => sum + recent.misses, hits);
    const circuits = own.flatMap(({ gateway, nodes }) => nodes.map((node) => ({ gateway, ...node })));
    const nodes = [...Map.groupBy(circuits, ({ address }) => address)]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([address, views]) => {
        const down = views.filter(({ circuit }) => circuit !== 'closed');
        return { address, downFor: down.map(({ gateway }) => gateway).sort(), failure: down[0]?.lastFailure ?? null };
      });
    const isWriteOnly = writeOnly.includes(zone);
    return { zone, isWriteOnly, lookups, hitRate: lookups === 0 ? null : hits / lookups, nodes };
  });
}

export function cacheLines({ zone, isWriteOnly, lookups, hitRate, nodes }: CacheZoneStatus): string[] {
  if (nodes.length === 0 && isWriteOnly)
    return [`cache in ${zone}: write-only, but no nodes; check the name in cache-write-only`];
  if (nodes.length === 0) return [`cache in ${zone}: no nodes, so the gateways there read from other zones`];
  const down = nodes.filter(({ downFor }) => downFor.length > 0);
  const facts = [
    ...(isWriteOnly ? ['write-only'] : []),
    hitRate === null ? 'no recent lookups' : `hit rate ${(100 * hitRate).toFixed(1)}% in ${counted(lookups, 'recent lookup')}`,
    `${nodes.length - down.length} of ${counted(nodes.length, 'node')} up`,
  ];
  return [
    `cache in ${zone}: ${facts.join(', ')}`,
    ...down.map(({ address, downFor, failure }) => `  ${address} is down for ${downFor.join(', ')}: ${failure}`),
  ];
}
