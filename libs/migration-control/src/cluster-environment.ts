/** How to reach the lists of a cluster of `npm start`, as the variables that a cluster on several machines sets itself. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type Address, type Environment, textOfAddresses } from '@app/environment';
import { CommandError } from '@app/terminal';

/** What is used here of cluster.json. */
export interface ClusterRecord {
  readonly clusterId: string;
  readonly replicationFactor: number;
  readonly supervisor: object | null;
  readonly engine?: 'cassandra';
  readonly tls?: string;
  readonly migration?: { readonly from: 'triptych' | 'cassandra'; readonly contactPoints: readonly Address[] };
  readonly processes: readonly (Address & { readonly role: string; readonly zone: string | null })[];
}

/** The name under which commands call the store nodes of such a cluster. It has a certificate. */
const OWN_CALLS = 'catalog-loader';

/** @param directory that of the cluster   @param environment keeps what it says of Cassandra   @throws CommandError if no cluster runs there */
export function environmentOfCluster(directory: string, environment: Environment): Environment {
  const file = path.join(directory, 'cluster.json');
  if (!existsSync(file))
    throw new CommandError(
      `${directory} is not the data directory of a cluster: name it with --data, or set the variables that its gateways have`,
    );
  const {
    clusterId,
    replicationFactor,
    engine = 'triptych',
    tls = 'off',
    migration,
    processes,
  } = JSON.parse(readFileSync(file, 'utf8')) as ClusterRecord;
  const nodes = textOfAddresses(processes.filter(({ role }) => role === (engine === 'cassandra' ? 'cassandra' : 'store')));
  const isFromCassandra = migration?.from === 'cassandra';
  const cassandra = textOfAddresses(migration?.contactPoints ?? []);
  return {
    ...environment,
    TRIPTYCH_CLUSTER_ID: clusterId,
    TRIPTYCH_NODE_ID: OWN_CALLS,
    TRIPTYCH_ZONE: processes.find(({ zone }) => zone !== null)?.zone ?? undefined,
    TRIPTYCH_REPLICATION_FACTOR: String(replicationFactor),
    TRIPTYCH_TLS: tls,
    TRIPTYCH_TLS_DIR: path.join(directory, 'certificates', 'gateway', OWN_CALLS),
    TRIPTYCH_ENGINE: migration?.from ?? engine,
    TRIPTYCH_SEEDS: isFromCassandra ? cassandra : nodes || environment.TRIPTYCH_CONTACT_POINTS,
    ...(migration !== undefined && {
      TRIPTYCH_MIGRATE_TO: isFromCassandra ? 'triptych' : 'cassandra',
      TRIPTYCH_MIGRATE_SEEDS: isFromCassandra ? nodes : cassandra,
    }),
  };
}
