/** A cluster whose lists are to move between its store nodes and a Cassandra that runs already. Its gateways are told of both. */
import { type Address, type Engine, textOfAddresses } from '@app/environment';
import type { ClusterPlan, PlannedProcess } from './cluster-plan.js';

export interface MigrationOptions {
  /** Where the lists are at first. */
  readonly from: Engine;
  /** Nodes of the Cassandra. */
  readonly contactPoints: readonly Address[];
}

/** Variables that a gateway needs besides its usual ones. @param given the environment of the supervisor */
export function migrationEnvironmentFor(
  child: PlannedProcess,
  { processes }: ClusterPlan,
  given: NodeJS.ProcessEnv,
  { from, contactPoints }: MigrationOptions,
): NodeJS.ProcessEnv {
  if (child.role !== 'gateway') return {};
  const stores = textOfAddresses(processes.filter(({ role }) => role === 'store'));
  const cassandra = textOfAddresses(contactPoints);
  // Only one process may create tables: two that do it at once make two tables of one name.
  const isFirst = processes.find(({ role }) => role === 'gateway')?.name === child.name;
  const schema = isFirst ? given.TRIPTYCH_CASSANDRA_SCHEMA : 'check';
  return {
    TRIPTYCH_ENGINE: from,
    TRIPTYCH_SEEDS: from === 'cassandra' ? cassandra : stores,
    TRIPTYCH_MIGRATE_TO: from === 'cassandra' ? 'triptych' : 'cassandra',
    TRIPTYCH_MIGRATE_SEEDS: from === 'cassandra' ? stores : cassandra,
    ...(schema !== undefined && { TRIPTYCH_CASSANDRA_SCHEMA: schema }),
  };
}
