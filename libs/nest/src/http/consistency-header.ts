/**
 * The consistency headers. A request names a level and an optional fallback:
 *
 *     Consistency: quorum, one
 *
 * The response reports how the request was served:
 *
 *     Served-By: zone=zone-a; gateway=gateway-a; node=a1
 *     Consistency-Achieved: quorum; replicas=2/3; zones=zone-a,zone-b; versions=1; repaired=no; hedged=no; fallback=no; token-ahead=no; sloppy=no
 *
 * `zone` is the gateway's zone. `node` is the coordinator, which may be in another zone. The level is the one that was achieved,
 * which may be the fallback. Only replicas that replied in time are counted. `Achieved` in libs/contracts/list-store describes the other
 * fields. Fields that the store cannot determine are omitted.
 */
import { type ConsistencyLevel, TriptychError } from '@app/contracts';
import type { Achieved } from '@app/list-store';
import { parseLevel } from '@app/store';

/** The consistency levels of a request. The default is the table's level. */
export interface RequestedLevels {
  readonly level?: ConsistencyLevel;
  readonly fallback?: ConsistencyLevel;
}

/**
 * Parses the header, ignoring case. An empty header is treated as absent.
 * @throws LEVEL_UNKNOWN
 */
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

/** Returns the part of `Served-By` that names this process. */
export const servedBy = ({ zone, name }: { readonly zone: string; readonly name: string }): string =>
  `zone=${zone}; gateway=${name}`;

/** Appended to `Served-By` in a drained region, so that the device client prefers other gateways. */
export const DRAINED = '; drained=yes';
