/** Prepares the Cassandra that `npm start -- --engine cassandra` uses, and says how to connect to it. */
import type { CassandraConnectionOptions } from '@app/cassandra-store';
import { DATACENTER, fetchedJars, findJava } from '@app/cassandra-store/local';
import { cassandraConfiguration, type ClusterConfiguration, type Environment } from '@app/environment';
import type { ClusterPlan } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { cassandraEnvironmentFor, type CassandraOptions } from './local-cassandra.js';

/** Null if store nodes keep the lists. Fetches Cassandra if the cluster runs its own. @throws CommandError if this machine cannot */
export async function cassandraOptionsOf(
  { engine, contactPoints }: Pick<ClusterConfiguration, 'engine' | 'contactPoints'>,
  environment: Environment,
  say: (line: string) => void,
): Promise<CassandraOptions | null> {
  if (engine !== 'cassandra') return null;
  if (contactPoints !== undefined) return { contactPoints, jars: null };
  const found = findJava(environment);
  if (found.java === null) throw new CommandError(`${found.why}. Or use a Cassandra that runs already, with --contact-points`);
  return { contactPoints: null, jars: await fetchedJars(environment, say) };
}

/** For the supervisor's own calls, in the way of the gateways. */
export function cassandraConnectionOf(
  plan: ClusterPlan,
  options: CassandraOptions,
  environment: Environment,
): Omit<CassandraConnectionOptions, 'open'> {
  const { processes } = plan;
  const { contactPoints } = options;
  const gateway = processes.find(({ role }) => role === 'gateway')!;
  return {
    ...cassandraConfiguration(environment),
    ...(contactPoints === null && { datacenter: DATACENTER }),
    createsSchema: false,
    contactPoints: contactPoints ?? processes.filter(({ role }) => role === 'cassandra'),
    rack: gateway.zone ?? '',
    replicationFactor: Number(cassandraEnvironmentFor(gateway, plan, environment, options).TRIPTYCH_REPLICATION_FACTOR),
  };
}
