/**
 * Connects a ListStore to Cassandra, in the form of `connectListStore`. It connects in the background and tries again until it is closed: until
 * then, all calls fail at once, and `obstacle` says why.
 */
import { FILM_TABLES, type NodeId, nodeId, TriptychError, type ZoneId, zoneId } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { type Cancel, type Clock, type Random, systemClock, systemRandom } from '@app/time';
import { CassandraListStore } from './cassandra-list-store.js';
import { type CellCounts, CqlCells, NO_CALLS } from './cql-cells.js';
import type { CqlSession, CqlSessionOptions, OpenCqlSession } from './cql-session.js';
import { faultOf } from './faults.js';
import type { ListTable } from './list-table.js';
import { createSchema, readDurability, readRemovalsKeptMs, readReplication, readSchemaProblem } from './prepare-keyspace.js';
import { copiesIn, copiesMissing, loginsAtRisk, racksIgnored } from './replication.js';
import { whenConnected } from './when-connected.js';

export interface CassandraConnectionOptions extends CqlSessionOptions {
  readonly open: OpenCqlSession;
  readonly keyspace: string;
  /** Copies of each list. A keyspace is created once as many nodes are known. One that has fewer is used, with a warning. */
  readonly replicationFactor: number;
  /** Create keyspace and tables that are missing. Otherwise they must be there. */
  readonly createsSchema: boolean;
  readonly tables?: readonly ListTable[];
  readonly clock?: Clock;
  readonly random?: Random;
  /** Default: standard error. */
  readonly warn?: (text: string) => void;
}

export interface CassandraConnection {
  readonly store: ListStore & TableScan;
  ready(): boolean;
  /** Why lists cannot be read or written; null if they can. */
  obstacle(): TriptychError | null;
  state(): CassandraState;
  /** Calls in flight fail. Drain the requests first. */
  close(): void;
}

export interface CassandraState {
  readonly engine: 'cassandra';
  readonly keyspace: string;
  /** Copies of each list; null until it is connected. */
  readonly replicationFactor: number | null;
  readonly nodes: readonly CassandraNode[];
  /** When nodes write to their disks: `periodic` loses the last seconds if all of them end at once. Null: not known. */
  readonly commitLogSync: string | null;
  /** Non-fatal problems that the operator should fix, one per line; null if there are none. */
  readonly warning: string | null;
  readonly attempts: CellCounts & { readonly uncertainWrites: number };
  /** None: the driver itself avoids nodes that fail. */
  readonly circuits: readonly [];
}

export interface CassandraNode {
  /** Its address. */
  readonly node: NodeId;
  /** Its rack. */
  readonly zone: ZoneId;
  readonly address: string;
  readonly connection: 'up' | 'down';
  readonly late: false;
}

const RETRY_MS = 1_000;

export function connectCassandraStore(options: CassandraConnectionOptions): CassandraConnection {
  const {
    keyspace,
    replicationFactor,
    tables = FILM_TABLES,
    clock = systemClock,
    random = systemRandom,
    warn = (text) => process.emitWarning(text),
  } = options;
  let session: CqlSession | null = null;
  let cells: CqlCells | null = null;
  let failure = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'Cassandra is being connected', { needed: 1, alive: 0 });
  let found: {
    readonly copies: number;
    readonly removalsKeptMs: number;
    readonly commitLogSync: string | null;
    readonly warning: string | null;
  } | null = null;
  let isClosed = false;
  let cancelRetry: Cancel = () => {};

  const connect = async (): Promise<void> => {
    try {
      session ??= await options.open(options);
      if (isClosed) return void session.close();
      if (options.createsSchema) {
        const nodeCount = session.nodes().length;
        // With fewer copies it would not survive the loss of a zone, and nobody would notice. Nodes that start together learn of each other later.
        if (nodeCount < replicationFactor && copiesIn(await readReplication(session, keyspace), options.datacenter) === 0) {
          const hint = `The keyspace ${keyspace} is created once there are ${replicationFactor}. TRIPTYCH_REPLICATION_FACTOR sets how many copies it has`;
          throw new TriptychError(
            'STORE_QUORUM_UNAVAILABLE',
            `Cassandra: ${nodeCount === 1 ? '1 node is' : `${nodeCount} nodes are`} known in the data centre ${options.datacenter}. ${hint}`,
            { needed: replicationFactor, alive: nodeCount },
          );
        }
        await createSchema(session, { keyspace, datacenter: options.datacenter, replicationFactor }, tables);
      }
      const problem = await readSchemaProblem(session, keyspace, tables);
      if (problem !== null) throw new TriptychError('STORE_TABLE_UNKNOWN', `Cassandra: ${problem}`);
      const replication = await readReplication(session, keyspace);
      const copies = copiesIn(replication, options.datacenter);
      if (copies === 0)
        throw new TriptychError(
          'STORE_TABLE_UNKNOWN',
          `Cassandra: the keyspace ${keyspace} has no copies in the data centre ${options.datacenter}`,
        );
      // A role that may not read this can still use its own keyspace.
      const logins = options.credentials === undefined ? {} : await readReplication(session, 'system_auth').catch(() => ({}));
      const warnings = [
        copiesMissing(keyspace, replication, options.datacenter, replicationFactor),
        racksIgnored(keyspace, replication, options.datacenter),
        loginsAtRisk(logins, options.datacenter, replicationFactor),
      ].filter((text) => text !== null);
      const warning = warnings.join('\n') || null;
      found = {
        copies,
        warning,
        removalsKeptMs: await readRemovalsKeptMs(session, keyspace),
        commitLogSync: await readDurability(session),
      };
      cells = new CqlCells(session, keyspace);
      for (const text of warnings) warn(text);
    } catch (error) {
      failure = error instanceof TriptychError ? error : faultOf(error, 'read');
      if (!isClosed) cancelRetry = clock.after(RETRY_MS, () => void connect());
    }
  };
  void connect();

  const nodes = (): CassandraState['nodes'] =>
    (session?.nodes() ?? []).map(({ address, rack, isUp }) => ({
      node: nodeId(address),
      zone: zoneId(rack),
      address,
      connection: isUp ? 'up' : 'down',
      late: false,
    }));
  const store = new CassandraListStore({
    cells: whenConnected(
      () => cells,
      () => failure,
    ),
    clock,
    random,
    tables,
    replicationFactor: () => found?.copies ?? null,
    removalsKeptMs: () => found?.removalsKeptMs ?? Infinity,
  });
  const obstacle = (): TriptychError | null => {
    if (cells === null) return failure;
    if (nodes().some(({ connection }) => connection === 'up')) return null;
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no node of Cassandra can be reached', { needed: 1, alive: 0 });
  };
  return {
    store,
    obstacle,
    ready: () => obstacle() === null,
    state: () => ({
      engine: 'cassandra',
      keyspace,
      replicationFactor: found?.copies ?? null,
      nodes: nodes(),
      commitLogSync: found?.commitLogSync ?? null,
      warning: found?.warning ?? null,
      attempts: { ...(cells?.counts ?? NO_CALLS), uncertainWrites: store.uncertainWrites },
      circuits: [],
    }),
    close: () => {
      isClosed = true;
      cancelRetry();
      void session?.close();
    },
  };
}
