/** One interface for the built-in engine and Cassandra: the store, its session format, its state and its readiness. */
import {
  type CassandraConnectionOptions,
  connectCassandraStore,
  type OpenCqlSession,
  stampedSessionMemory,
} from '@app/cassandra-store';
import type { TriptychError } from '@app/contracts';
import { type ListStore, POSITIONS, type SessionMemory, type TableScan } from '@app/list-store';
import type { MigrationSide } from '@app/migration';
import {
  causalSessionMemory,
  connectListStore,
  FirstReads,
  type ListStoreConnectionOptions,
  type ListStoreState,
} from '@app/store-client';
import { systemClock } from '@app/time';
import { quorumError } from './quorum-error.js';

export interface ListEngine extends MigrationSide {
  readonly store: ListStore & TableScan;
  readonly sessionMemory: SessionMemory;
  /** Returns the reason why lists cannot be served, or null if they can. */
  obstacle(): TriptychError | null;
  state(): Pick<ListStoreState, 'nodes' | 'attempts' | 'circuits'>;
  /** Starts the engine's background work. Call it once. */
  begin(): void;
  close(): void;
}

/**
 * Identifies which engine produced the data that a device sends back. Session and retry data are recognized by their first byte,
 * and positions by their first letter.
 */
export const MADE_BY: Readonly<Record<'triptych' | 'cassandra', Pick<MigrationSide, 'made' | 'madePosition'>>> = {
  triptych: {
    made: ([first]) => first === 1 || first === 2 || first === 3,
    madePosition: (position) => POSITIONS.triptych.test(position),
  },
  cassandra: { made: ([first]) => first === 0 || first === 0xca, madePosition: (position) => POSITIONS.cassandra.test(position) },
};

export type CassandraEngineOptions = Omit<CassandraConnectionOptions, 'open'>;

/** Loads the driver on first use, so that processes without Cassandra never load it. */
export const openCassandra: OpenCqlSession = async (options) => (await import('@app/cassandra-driver')).openCqlSession(options);

export function cassandraEngine(options: CassandraEngineOptions): ListEngine {
  const connection = connectCassandraStore({ ...options, open: openCassandra });
  const obstacle = (): TriptychError | null => {
    const { nodes, replicationFactor } = connection.state();
    return connection.obstacle() ?? (replicationFactor === null ? null : quorumError(nodes, replicationFactor));
  };
  return {
    ...connection,
    engine: 'cassandra',
    obstacle,
    sessionMemory: stampedSessionMemory,
    ...MADE_BY.cassandra,
    begin: () => {},
  };
}

export function triptychEngine({
  replicationFactor,
  ...options
}: ListStoreConnectionOptions & { readonly replicationFactor: number }): ListEngine {
  const connection = connectListStore(options);
  const firstReads = new FirstReads({ store: connection.store, clock: systemClock, table: 'favorites' });
  let endFirstReads = (): void => {};
  return {
    engine: 'triptych',
    store: connection.store,
    sessionMemory: causalSessionMemory,
    ...MADE_BY.triptych,
    obstacle: () =>
      connection.obstacle() ?? quorumError(connection.state().nodes, replicationFactor) ?? firstReads.unavailableReason(),
    state: () => connection.state(),
    begin: () => void (endFirstReads = firstReads.begin()),
    close: () => {
      endFirstReads();
      connection.close();
    },
  };
}
