/** Names the settings that can fail requests or lose writes in all zones at once. Commands confirm them, and verdicts report them. */
import type { ConsistencyLevel } from '@app/contracts';
import { APPLICATION_SETTING, definitionOf, type Levels } from '@app/settings';
import type { AdminConnection } from '../admin-call.js';
import { type LinkView, readRegions } from '../regions/read-regions.js';

export interface SettingRisk {
  readonly name: string;
  /**
   * The effect on a verdict. `needs-all`: a quorum is not enough. `failing`: requests fail now. `caveat`: a positive verdict
   * mentions it. `unknown`: none, because only the operator can tell whether the risk applies.
   */
  readonly effect: 'needs-all' | 'failing' | 'caveat' | 'unknown';
  readonly detail: string;
}

/** A shorter timeout leaves no time to try a second replica after the first has hung. */
const FAILOVER_MS = 500;
/** A purge yields to clients for a fortieth of the limit, which is then less than a large node needs. */
const CALM_PURGE_MS = 3_600_000;

/** @param set values by name. Those that are null or invalid have no risk. */
export async function risksOf(
  cluster: AdminConnection,
  set: Readonly<Record<string, string | null>>,
  replicationFactor: number,
): Promise<SettingRisk[]> {
  const values = Object.entries(set).flatMap(([name, text]) => {
    const value = text === null ? undefined : definitionOf(name)?.kind.read(text);
    return value === undefined ? [] : { name, text, value };
  });
  const needsLinks = values.some(({ name, value }) => (name === 'drained' && value) || levelsOf(value).includes('EACH_QUORUM'));
  const links = needsLinks ? (await readRegions(cluster))?.links : undefined;
  return values.flatMap(({ name, text, value }) => {
    const risk = levelRisk(name, levelsOf(value), replicationFactor, links) ?? valueRisk(name, value, links);
    return risk === null ? [] : { name, effect: risk[0], detail: `with ${name}=${text}, ${risk[1]}` };
  });
}

/** Returns the applications that a change limits although they have no credential, which suggests a typing error. */
export async function unknownApplicationsIn(
  cluster: AdminConnection,
  set: Readonly<Record<string, string | null>>,
): Promise<string[]> {
  const limited = Object.keys(set).flatMap((name) => (set[name] === null ? [] : (APPLICATION_SETTING.exec(name)?.[1] ?? [])));
  if (limited.length === 0) return [];
  const { credentials = [] } = await cluster.status();
  return [...new Set(limited)].filter((name) => !credentials.some(({ application }) => application === name));
}

type Risk = readonly [effect: SettingRisk['effect'], consequence: string];

const levelsOf = ({ level, fallback }: Levels): ConsistencyLevel[] => [level ?? [], fallback ?? []].flat();

function levelRisk(
  name: string,
  levels: readonly ConsistencyLevel[],
  copies: number,
  links: readonly LinkView[] = [],
): Risk | null {
  if (levels.length === 0) return null;
  if (copies > 1 && levels.every((level) => level === 'ALL')) return ['needs-all', 'requests fail while any replica is down'];
  if (copies > 1 && name.startsWith('write-level') && levels[0] === 'ONE')
    return ['caveat', 'the loss of one disk can lose acknowledged writes'];
  if (links.length === 0 || levels.some((level) => level !== 'EACH_QUORUM')) return null;
  const lost = links.find(({ reachable }) => !reachable);
  return lost === undefined
    ? ['caveat', 'requests fail while any linked region is unreachable']
    : ['failing', `requests fail, because the region ${lost.name} is unreachable`];
}

function valueRisk(name: string, value: unknown, links: readonly LinkView[] | undefined): Risk | null {
  if (name === 'drained' && value && links?.every(({ reachable }) => !reachable))
    return ['caveat', 'devices are sent away although no other region is reachable'];
  if (name === 'request-timeout' && Number(value) < FAILOVER_MS) return ['caveat', 'requests can time out before they fail over'];
  if (name === 'purge-within' && Number(value) < CALM_PURGE_MS)
    return ['unknown', 'all store nodes keep rewriting their data, which can slow down every request'];
  if (name === 'address-limit' && value !== Infinity)
    return ['unknown', 'all clients of a load balancer share one limit unless TRIPTYCH_ADDRESS_HEADER is set'];
  return null;
}
