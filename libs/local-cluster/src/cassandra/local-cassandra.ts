/**
 * Local clusters that use Cassandra. The gateways connect either to an existing Cassandra cluster, or to local nodes on
 * 127.0.0.1, 127.0.0.2, and so on. There is one local node for each zone, in a rack named after the zone. The local nodes use two
 * of the ports that the plan reserves for store nodes.
 */
import path from 'node:path';
import type { MigrationOptions, PlannedProcess } from '@app/cluster-admin';
import { assert } from '@app/contracts';
import { type Address, type Environment, textOfAddresses } from '@app/environment';
import { CommandError, type Output } from '@app/terminal';
import type { ClusterPlan } from '../plan/cluster-plan.js';
import { fetchJars } from './jars.js';
import { findJava } from './java.js';
import { addressOf, DATACENTER, type LocalNode } from './node-settings.js';

export interface CassandraOptions {
  /** Nodes of an existing Cassandra cluster, or null to run local nodes. */
  readonly contactPoints: readonly Address[] | null;
  /** The directory of Cassandra's jars, which local nodes need. */
  readonly jars: string | null;
  /** For tests: nodes start quickly and use little memory, but are slow. */
  readonly isLean?: boolean;
}

const COPIES_WANTED = 3;
const HEAP_MB = { usual: 512, lean: 256 };

/**
 * Downloads Cassandra if local nodes are needed, which is the case when `contactPoints` is undefined.
 * @throws CommandError if this machine cannot run local nodes
 */
export async function prepareCassandra(
  contactPoints: readonly Address[] | undefined,
  environment: Environment,
  output: Output,
): Promise<CassandraOptions> {
  if (contactPoints !== undefined) return { contactPoints, jars: null };
  const found = findJava(environment);
  if (found.java === null) throw new CommandError(`${found.why}. To use an existing Cassandra cluster, add --contact-points`);
  return { contactPoints: null, jars: await fetchJars(environment, output) };
}

/** Removes the store nodes from the plan, and adds local Cassandra nodes if they are needed. */
export function withCassandra(plan: ClusterPlan, { contactPoints }: CassandraOptions): ClusterPlan {
  const stores = plan.processes.filter(({ role }) => role === 'store');
  const firstInZone = stores.filter(({ zone }, at) => stores.findIndex((one) => one.zone === zone) === at);
  const nodes = firstInZone.map((store, index): PlannedProcess => {
    const name = `cassandra-${store.name.slice(0, 1)}`;
    const dataDirectory = path.join(store.dataDirectory!, '../..', name, 'data');
    // All nodes of a Cassandra cluster use the same ports, on different addresses.
    return { ...store, name, role: 'cassandra', host: addressOf(index), port: stores[0]!.port, adminPort: null, dataDirectory };
  });
  const others = plan.processes.filter(({ role }) => role !== 'store');
  return { ...plan, processes: contactPoints === null ? [...others, ...nodes] : others };
}

/** Returns the additional variables of a process in a cluster that stores its lists in Cassandra. */
export function cassandraEnvironmentFor(
  child: PlannedProcess,
  plan: ClusterPlan,
  inherited: Environment,
  { contactPoints, jars, isLean = false }: CassandraOptions,
): Environment {
  const nodes = plan.processes.filter(({ role }) => role === 'cassandra');
  if (child.role === 'cassandra') {
    const { dataDirectory: directory, zone: rack, port } = child;
    assert(directory !== null && rack !== null && jars !== null, 'a Cassandra node has a data directory, a rack and jars');
    const place = { index: nodes.findIndex(({ name }) => name === child.name), nodeCount: nodes.length, rack, directory };
    const node: LocalNode = {
      ...place,
      cqlPort: port,
      storagePort: port + 1,
      heapMb: HEAP_MB[isLean ? 'lean' : 'usual'],
      isLean,
    };
    return { TRIPTYCH_CASSANDRA_NODE: JSON.stringify({ node, jars }) };
  }
  if (child.role !== 'gateway') return {};
  const isLocal = contactPoints === null;
  const copies = isLocal ? Math.min(COPIES_WANTED, nodes.length) : (inherited.TRIPTYCH_REPLICATION_FACTOR ?? COPIES_WANTED);
  return {
    TRIPTYCH_ENGINE: 'cassandra',
    TRIPTYCH_SEEDS: textOfAddresses(contactPoints ?? nodes),
    TRIPTYCH_MEMBERS: '',
    TRIPTYCH_REPLICATION_FACTOR: String(copies),
    ...(isLocal && { TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER, TRIPTYCH_CASSANDRA_SCHEMA: 'create' }),
    ...schemaLimitFor(child, plan),
  };
}

/** Returns the additional variables of a process while lists migrate between the store nodes and Cassandra. */
export function migrationEnvironmentFor(
  child: PlannedProcess,
  plan: ClusterPlan,
  { from, contactPoints }: MigrationOptions,
): Environment {
  if (child.role !== 'gateway') return {};
  const stores = plan.processes.filter(({ role }) => role === 'store');
  const seeds = { triptych: textOfAddresses(stores), cassandra: textOfAddresses(contactPoints) };
  const to = from === 'cassandra' ? 'triptych' : 'cassandra';
  const engines = { TRIPTYCH_ENGINE: from, TRIPTYCH_MIGRATE_TO: to };
  return { ...engines, TRIPTYCH_SEEDS: seeds[from], TRIPTYCH_MIGRATE_SEEDS: seeds[to], ...schemaLimitFor(child, plan) };
}

/** Only the first gateway may create the schema: concurrent attempts would create two tables with the same name. */
const schemaLimitFor = (gateway: PlannedProcess, { processes }: ClusterPlan): Environment =>
  processes.find(({ role }) => role === 'gateway')?.name === gateway.name ? {} : { TRIPTYCH_CASSANDRA_SCHEMA: 'check' };
