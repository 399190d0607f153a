/**
 * Pure functions that count a keyspace's replicas. They produce warnings for the operator if there are too few replicas, or if
 * the replicas are placed without regard to racks.
 */

/** A keyspace's replication options: the strategy class, and the number of replicas in each datacenter. */
export type Replication = Readonly<Record<string, string>>;

const EVERYWHERE = 'replication_factor';

/** Returns the number of replicas in the datacenter, which may be 0. */
export const copiesIn = (replication: Replication, datacenter: string): number =>
  Number(replication[datacenter] ?? replication[EVERYWHERE] ?? 0);

/** Returns whether the keyspace has replicas in a datacenter other than the given one. */
export const copiesElsewhere = (replication: Replication, datacenter: string): boolean =>
  Object.entries(replication).some(([name, copies]) => name !== datacenter && name !== EVERYWHERE && Number(copies) > 0);

/**
 * Returns a warning if the keyspace has too few replicas. The warning advises adding one replica at a time. New replicas are
 * empty until they are repaired, and two empty replicas out of three would form a quorum.
 */
export function copiesMissing(keyspace: string, replication: Replication, datacenter: string, wanted: number): string | null {
  const copies = copiesIn(replication, datacenter);
  if (copies >= wanted) return null;
  const changed = { ...replication, [datacenter in replication ? datacenter : EVERYWHERE]: String(copies + 1) };
  return (
    `Cassandra: the keyspace ${keyspace} has ${copies} of ${wanted} replicas, so requests will fail if a zone is lost. Add one replica at a time, with ` +
    `${change(keyspace, changed)}, and restart the gateways. ` +
    `If this is intentional, set TRIPTYCH_REPLICATION_FACTOR=${copies}`
  );
}

/** Returns a warning if the keyspace uses SimpleStrategy. */
export function racksIgnored(keyspace: string, replication: Replication, datacenter: string): string | null {
  if (!isSimple(replication)) return null;
  return (
    `Cassandra: the keyspace ${keyspace} uses SimpleStrategy, which ignores racks, ` +
    'so one zone can hold several replicas of a list. ' +
    `Change it with ${change(keyspace, byRack(replication, datacenter, copiesIn(replication, datacenter)))}. ` +
    'This can move replicas to other nodes, so stop the gateways until the repair has finished'
  );
}

/** Returns a warning if a zone loss could prevent logins. Returns null if the replication of system_auth is unknown (empty). */
export function loginsAtRisk(replication: Replication, datacenter: string, wanted: number): string | null {
  if (Object.keys(replication).length === 0) return null;
  const copies = copiesIn(replication, datacenter);
  const faults = [
    ...(copies < wanted ? [`has ${copies} of ${wanted} replicas`] : []),
    ...(isSimple(replication) ? ['uses SimpleStrategy'] : []),
  ];
  if (faults.length === 0) return null;
  return (
    `Cassandra: the keyspace system_auth ${faults.join(' and ')}, so all requests can fail when a node or zone is lost. ` +
    `Change it with ${change('system_auth', byRack(replication, datacenter, Math.max(copies, wanted)))}`
  );
}

const isSimple = (replication: Replication): boolean => replication['class']?.endsWith('SimpleStrategy') === true;

const byRack = (replication: Replication, datacenter: string, copies: number): Replication => ({
  ...(isSimple(replication) ? { class: 'NetworkTopologyStrategy' } : replication),
  [datacenter]: String(copies),
});

function change(keyspace: string, replication: Replication): string {
  const options = Object.entries(replication).map(([name, value]) => `${textOf(name)}: ${textOf(value)}`);
  const statement = `ALTER KEYSPACE ${keyspace} WITH replication = {${options.join(', ')}}`;
  return `${statement} and then "nodetool repair --full ${keyspace}" on every node`;
}

const textOf = (text: string): string => `'${text.replaceAll("'", "''")}'`;
