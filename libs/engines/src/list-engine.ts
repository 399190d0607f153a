/** What keeps the lists: the own engine, or Cassandra. Both come with their sessions, their state, and what keeps them from serving. */
import {
  cassandraDriverIn,
  type CassandraConnectionOptions,
  connectCassandraStore,
  stampedSessionMemory,
} from '@app/cassandra-store';
import type { TriptychError } from '@app/contracts';
import type { ListStore, SessionMemory, TableScan } from '@app/list-store';
import type { MigrationSide } from '@app/migration';
import {
  causalSessionMemory,
  connectListStore,
  FirstReads,
  type ListStoreConnectionOptions,
  type ListStoreState,
} from '@app/store-client';
import { systemClock } from '@app/time';
import { quorumObstacle } from './quorum-obstacle.js';

export interface ListEngine extends MigrationSide {
  readonly store: ListStore & TableScan;
  readonly sessionMemory: SessionMemory;
  /** Why lists cannot be served; null if they can. */
  obstacle(): TriptychError | null;
  state(): Pick<ListStoreState, 'nodes' | 'attempts' | 'circuits'>;
  /** Begins what it does besides answering calls. Once. */
  begin(): void;
  close(): void;
}

/** How to tell what each engine gives to devices: by the first byte of what a session has seen and of a write of unknown outcome, or a letter. */
export const MADE_BY: Readonly<Record<'triptych' | 'cassandra', Pick<MigrationSide, 'made' | 'madePosition'>>> = {
  triptych: { made: ([first]) => first === 1, madePosition: (position) => /^[H-T]/.test(position) },
  cassandra: { made: ([first]) => first === 0 || first === 0xca, madePosition: (position) => /^[h-t]/.test(position) },
};

export interface CassandraEngineOptions extends Omit<CassandraConnectionOptions, 'open'> {
  /** The directory of build.json, which has the driver. */
  readonly build: string;
}

export function cassandraEngine({ build, ...options }: CassandraEngineOptions): ListEngine {
  const connection = connectCassandraStore({ ...options, open: cassandraDriverIn(build) });
  const obstacle = (): TriptychError | null => {
    const { nodes, replicationFactor } = connection.state();
    return connection.obstacle() ?? (replicationFactor === null ? null : quorumObstacle(nodes, replicationFactor));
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
    obstacle: () => connection.obstacle() ?? quorumObstacle(connection.state().nodes, replicationFactor) ?? firstReads.obstacle(),
    state: () => connection.state(),
    begin: () => void (endFirstReads = firstReads.begin()),
    close: () => {
      endFirstReads();
      connection.close();
    },
  };
}
