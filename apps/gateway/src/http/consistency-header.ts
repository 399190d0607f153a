/**
 * The consistency headers:
 *
 *     Consistency: quorum, one                               (request: a level and an optional fallback)
 *     Served-By: zone=zone-a; gateway=gateway-a; node=a1                            (response)
 *     Consistency-Achieved: quorum; replicas=2/3; zones=zone-a,zone-b; versions=1; repaired=no; hedged=no; fallback=no; token-ahead=no; sloppy=no
 *
 * `zone` is the gateway's. `node` is the coordinator, which may be in another zone. The level is the one the coordinator achieved, so the
 * second one after a fallback. Only replicas that answered in time are counted. `Achieved` in libs/list-store describes the other fields.
 * What the store cannot know is left out.
 */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { Achieved } from '@app/list-store';
import { parseLevel } from '@app/store';

/** The levels of a request. Default: the table's own. */
export interface RequestedLevels {
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
}

/** Letter case does not matter, and an empty header counts as none. @throws LEVEL_UNKNOWN, LEVEL_NEEDS_REGIONS */
export function levelsOf(header: string | readonly string[] | undefined): RequestedLevels {
  if (!header) return {};
  const [level, fallback, ...more] = String(header)
    .split(',')
    .map((name) => parseLevel(name.trim()));
  if (more.length > 0)
    throw new TriptychError('LEVEL_UNKNOWN', 'only one fallback is allowed', { level: String(header).slice(0, 64) });
  return fallback === undefined ? { level: level! } : { level: level!, fallback };
}

export function consistencyAchieved(achieved: Achieved): string {
  const { level, replicas, replicationFactor, zones, versions, repaired, hedged, fallback, tokenAhead, sloppy } = achieved;
  const counts =
    part('replicas', replicas && `${replicas.length}/${replicationFactor}`) +
    part('zones', zones?.join(',')) +
    part('versions', versions);
  const flags =
    part('repaired', repaired) + part('hedged', hedged) + part('fallback', fallback) + part('token-ahead', tokenAhead);
  return level.toLowerCase() + counts + flags + part('sloppy', sloppy);
}

function part(name: string, value: string | number | boolean | undefined): string {
  if (value === undefined) return '';
  return `; ${name}=${typeof value === 'boolean' ? (value ? 'yes' : 'no') : value}`;
}

/** @param achieved absent if no coordinator answered; then only the gateway is named */
export function servedBy(
  { zone, gatewayId }: { readonly zone: string; readonly gatewayId: string },
  achieved?: Achieved,
): string {
  const gateway = `zone=${zone}; gateway=${gatewayId}`;
  return achieved?.node === undefined ? gateway : `${gateway}; node=${achieved.node}`;
}
