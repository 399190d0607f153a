/**
 * A cluster whose lists are in Cassandra. It has no store nodes: gateways are told to use a Cassandra that runs already, or three nodes that the
 * cluster runs itself, each in the rack of its zone, on 127.0.0.1 to 127.0.0.3. They use two of the ports that are planned for store nodes.
 */
import path from 'node:path';
import { addressOf, DATACENTER, type LocalNode } from '@app/cassandra-store/local';
import { type Address, textOfAddresses } from '@app/environment';
import { assert } from '@app/contracts';
import type { ClusterPlan, PlannedProcess } from '@app/cluster-admin';

export interface CassandraOptions {
  /** Of a Cassandra that runs already; null: the cluster runs its own. */
  readonly contactPoints: readonly Address[] | null;
  /** The directory of Cassandra's jars, if the cluster runs its own. */
  readonly jars: string | null;
  /** For tests: slow nodes that start quickly. Default false. */
  readonly isLean?: boolean;
}

const COPIES_WANTED = 3;
const HEAP_MB = { usual: 512, lean: 256 };

/** The plan with one Cassandra node for each zone in place of the store nodes, or without any. */
export function withCassandra(plan: ClusterPlan, { contactPoints }: CassandraOptions): ClusterPlan {
  const stores = plan.processes.filter(({ role }) => role === 'store');
  const firsts = stores.filter(({ zone }, at) => stores.findIndex((one) => one.zone === zone) === at);
  const own = firsts.map((store, index): PlannedProcess => {
    const name = `cassandra-${store.name.slice(0, 1)}`;
    // Nodes of a Cassandra have different addresses and equal ports.
    const common = { host: addressOf(index), port: firsts[0]!.port, adminPort: null };
    return {
      ...store,
      ...common,
      name,
      role: 'cassandra',
      dataDirectory: path.join(path.dirname(path.dirname(store.dataDirectory!)), name, 'data'),
    };
  });
  const others = plan.processes.filter(({ role }) => role !== 'store');
  return { ...plan, processes: contactPoints === null ? [...others, ...own] : others };
}

/** Variables that a process of the plan needs besides its usual ones. @param given the environment of the supervisor */
export function cassandraEnvironmentFor(
  child: PlannedProcess,
  { processes }: ClusterPlan,
  given: NodeJS.ProcessEnv,
  { contactPoints, jars, isLean = false }: CassandraOptions,
): NodeJS.ProcessEnv {
  const nodes = processes.filter(({ role }) => role === 'cassandra');
  if (child.role === 'cassandra') {
    assert(
      child.dataDirectory !== null && child.zone !== null && jars !== null,
      'a node of Cassandra has data, a rack and its program',
    );
    const index = nodes.findIndex(({ name }) => name === child.name);
    const heapMb = isLean ? HEAP_MB.lean : HEAP_MB.usual;
    const node: LocalNode = {
      index,
      nodeCount: nodes.length,
      rack: child.zone,
      directory: child.dataDirectory,
      cqlPort: child.port,
      storagePort: child.port + 1,
      heapMb,
      isLean,
    };
    return { TRIPTYCH_CASSANDRA_NODE: JSON.stringify({ node, jars }) };
  }
  if (child.role !== 'gateway') return {};
  const isOwn = contactPoints === null;
  // Only one process may create tables: two that do it at once make two tables of one name.
  const isFirst = processes.find(({ role }) => role === 'gateway')?.name === child.name;
  return {
    TRIPTYCH_ENGINE: 'cassandra',
    TRIPTYCH_SEEDS: textOfAddresses(contactPoints ?? nodes),
    TRIPTYCH_MEMBERS: '',
    TRIPTYCH_REPLICATION_FACTOR: isOwn
      ? String(Math.min(COPIES_WANTED, nodes.length))
      : (given.TRIPTYCH_REPLICATION_FACTOR ?? String(COPIES_WANTED)),
    ...(isOwn && { TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER }),
    ...(isOwn && isFirst && { TRIPTYCH_CASSANDRA_SCHEMA: 'create' }),
    ...(!isFirst && { TRIPTYCH_CASSANDRA_SCHEMA: 'check' }),
  };
}
