import path from 'node:path';
import { type Environment, textOfAddresses } from '@app/environment';
import { CommandError } from '@app/terminal';
import { readClusterFile } from './cluster-file.js';
import { certificatesIn } from './directory-layout.js';
import { OWN_CALLS } from './operator-network.js';

/**
 * Returns the environment variables that a command needs to connect to the stores of a local cluster. In a production deployment,
 * the operator sets these variables.
 * @param environment the base variables, which supply any Cassandra settings
 * @throws CommandError if the directory does not hold a cluster
 */
export function environmentOfCluster(directory: string, environment: Environment): Environment {
  const record = readClusterFile(directory);
  if (record === null)
    throw new CommandError(
      `${directory} is not the data directory of a cluster: choose another one with --data, or set the variables of a production deployment's gateways`,
    );
  const { clusterId, replicationFactor, engine = 'triptych', tls = 'off', migration, processes } = record;
  const nodes = textOfAddresses(processes.filter(({ role }) => role === (engine === 'cassandra' ? 'cassandra' : 'store')));
  const isFromCassandra = migration?.from === 'cassandra';
  const cassandra = textOfAddresses(migration?.contactPoints ?? record.contactPoints ?? []);
  return {
    ...environment,
    TRIPTYCH_CLUSTER_ID: clusterId,
    TRIPTYCH_NODE_ID: OWN_CALLS.name,
    TRIPTYCH_ZONE: processes.find(({ zone }) => zone !== null)?.zone ?? undefined,
    TRIPTYCH_REPLICATION_FACTOR: String(replicationFactor),
    TRIPTYCH_TLS: tls,
    TRIPTYCH_TLS_DIR: path.join(certificatesIn(directory), OWN_CALLS.role, OWN_CALLS.name),
    TRIPTYCH_ENGINE: migration?.from ?? engine,
    TRIPTYCH_SEEDS: isFromCassandra ? cassandra : nodes || environment.TRIPTYCH_CONTACT_POINTS || cassandra,
    ...(migration !== undefined && {
      TRIPTYCH_MIGRATE_TO: isFromCassandra ? 'triptych' : 'cassandra',
      TRIPTYCH_MIGRATE_SEEDS: isFromCassandra ? nodes : cassandra,
    }),
  };
}
