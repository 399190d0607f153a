/**
 * Chooses the initial members of a cluster. The list must be identical on every host, so it is chosen only once, by the host on
 * which `triptych init` ran. Store nodes that are not in the list add themselves afterwards.
 */
import type { StartedProcess } from '@app/admin-api';
import type { ClusterState } from '@app/cluster-agent';
import { nodeId, type RingMember, zoneId } from '@app/contracts';
import { counted } from '@app/terminal';

/** The number of zones that a cluster starts with, and its replication factor. */
export const ZONES = 3;
const REGION = 'local';

/** Returns the name that `triptych init` gave the region. */
export const regionIn = (state: ClusterState): string => state.get('variables')?.TRIPTYCH_REGION ?? REGION;

type Store = Pick<StartedProcess, 'name' | 'zone' | 'join'> & { readonly address: Pick<RingMember, 'host' | 'port'> };

export const isFirstHost = ({ join }: Pick<Store, 'join'>): boolean => join === undefined;

export const memberOf = ({ name, zone, address: { host, port } }: Store, region: string): RingMember => ({
  node: nodeId(name),
  zone: zoneId(zone),
  region,
  host,
  port,
  weight: 1,
});

/**
 * Returns one member for each of three zones, or null if there are fewer zones.
 * @param stores the store nodes that have started
 */
export function initialMembers(stores: readonly Store[], region: string = REGION): RingMember[] | null {
  const ordered = [...stores.filter(isFirstHost), ...stores.filter((store) => !isFirstHost(store))];
  const members = [...Map.groupBy(ordered, ({ zone }) => zone).values()]
    .slice(0, ZONES)
    .map(([first]) => memberOf(first!, region));
  return members.length === ZONES ? members : null;
}

/**
 * Says what a cluster without initial members is waiting for.
 * @param stores the store nodes that have joined. A node that has never started has no address.
 */
export function bootstrapWait(stores: readonly (Omit<Store, 'address'> & { readonly address: object | null })[]): string {
  const zones = [...new Set(stores.flatMap(({ zone, address }) => (address === null ? [] : [zone])))];
  const missing = ZONES - zones.length;
  if (missing <= 0)
    return `waiting for ${stores.find(isFirstHost)?.name ?? 'the first host'}, where triptych init ran, to start the cluster`;
  const unstarted = stores.filter(({ zone }) => !zones.includes(zone));
  const isInviteNeeded = new Set(unstarted.map(({ zone }) => zone)).size < missing;
  return [
    `waiting for ${counted(missing, 'more zone')}: ${zones.join(' and ') || 'none'} ${zones.length > 1 ? 'have' : 'has'} joined`,
    ...(unstarted.length > 0 ? [`run triptych serve on ${unstarted.map(({ name }) => name).join(', ')}`] : []),
    ...(isInviteNeeded ? ['run triptych invite, and then triptych join and triptych serve on a host in another zone'] : []),
  ].join('; ');
}
