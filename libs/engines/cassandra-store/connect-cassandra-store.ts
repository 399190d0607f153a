/**
 * The Cassandra counterpart of `connectListStore`. It connects in the background and retries until it succeeds or is closed.
 * While it is not connected, every request fails immediately and `obstacle` returns the reason.
 */
import { STORED_TABLES, type NodeId, nodeId, TriptychError, type ZoneId, zoneId } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { type Cancel, type Clock, type Random, systemClock, systemRandom } from '@app/time';
import { defer, throwError } from 'rxjs';
import { CassandraListStore } from './cassandra-list-store.js';
import type { Partitions } from './partitions.js';
import { durabilityError, readCommitLogSyncs, weakestOf } from './commit-log-sync.js';
import { type CallCounts, CqlPartitions, NO_CALLS } from './cql-partitions.js';
import type { CqlSession, CqlSessionOptions, OpenCqlSession } from './cql-session.js';
import { datacenterTagOf } from './datacenter-sessions.js';
import { translateError } from './driver-errors.js';
import type { ListCache } from './list-cache.js';
import type { ListTable } from './list-table.js';
import { nodeClocks } from './node-clocks.js';
import { createSchema, readColumns, readRemovalsKeptMs, readReplication } from './prepare-keyspace.js';
import { copiesElsewhere, copiesIn, copiesMissing, loginsAtRisk, racksIgnored } from './replication.js';
import { absentTables, schemaProblem, tablesWithFields, decreesMissing } from './schema.js';
import { CqlDecreeLog } from './decree-log.js';

export interface CassandraConnectionOptions extends CqlSessionOptions {
  readonly open: OpenCqlSession;
  readonly keyspace: string;
  /**
   * Replicas per list. The keyspace is created only once this many nodes are known. An existing keyspace with fewer replicas
   * causes a warning.
   */
  readonly replicationFactor: number;
  /** Whether to create the keyspace and tables if they are missing. */
  readonly createsSchema: boolean;
  /** With `commit`, the default, the store stays unavailable unless the nodes sync each write before they acknowledge it. */
  readonly durability?: 'commit' | 'periodic';
  readonly tables?: readonly ListTable[];
  readonly listCache?: ListCache | undefined;
  readonly clock?: Clock;
  readonly random?: Random;
  /** Default: `process.emitWarning`. */
  readonly warn?: (text: string) => void;
}

export interface CassandraConnection {
  readonly store: ListStore & TableScan;
  ready(): boolean;
  /** Returns the reason why lists cannot be read or written, or null if they can. */
  obstacle(): TriptychError | null;
  state(): CassandraState;
  /** Fails any requests in flight, so drain them first. */
  close(): void;
}

export interface CassandraState {
  readonly engine: 'cassandra';
  readonly keyspace: string;
  /** Replicas per list, or null until connected. */
  readonly replicationFactor: number | null;
  readonly nodes: readonly CassandraNode[];
  /**
   * The weakest `commitlog_sync` of the nodes, or null if unknown. With `periodic`, a simultaneous crash of all nodes loses the last few
   * seconds of writes.
   */
  readonly commitLogSync: string | null;
  /** Non-fatal problems that the operator should fix, one per line; null if there are none. */
  readonly warning: string | null;
  readonly attempts: CallCounts & { readonly uncertainWrites: number };
  /** Always empty, because the driver itself avoids failing nodes. */
  readonly circuits: readonly [];
}

export interface CassandraNode {
  /** The node's address. */
  readonly node: NodeId;
  /** The node's rack. */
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
    tables = STORED_TABLES,
    clock = systemClock,
    random = systemRandom,
    warn = (text) => process.emitWarning(text),
  } = options;
  let session: CqlSession | null = null;
  let partitions: CqlPartitions | null = null;
  let failure = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'still connecting to Cassandra', { needed: 1, alive: 0 });
  let found: {
    readonly copies: number;
    readonly datacenterTag: number | null;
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
        // Wait for the nodes to discover each other. Otherwise the keyspace would have too few replicas to survive the loss of a
        // zone, and nobody would notice.
        if (nodeCount < replicationFactor && copiesIn(await readReplication(session, keyspace), options.datacenter) === 0) {
          const hint = `The keyspace ${keyspace} will be created once ${replicationFactor} nodes are known (TRIPTYCH_REPLICATION_FACTOR)`;
          throw new TriptychError(
            'STORE_QUORUM_UNAVAILABLE',
            `Cassandra: ${nodeCount === 1 ? '1 node is' : `${nodeCount} nodes are`} known in the data centre ${options.datacenter}. ${hint}`,
            { needed: replicationFactor, alive: nodeCount },
          );
        }
        await createSchema(session, { keyspace, datacenter: options.datacenter, replicationFactor }, tables);
      }
      const columns = await readColumns(session, keyspace);
      const problem = schemaProblem(keyspace, tables, columns);
      if (problem !== null) throw new TriptychError('STORE_TABLE_UNKNOWN', `Cassandra: ${problem}`);
      const replication = await readReplication(session, keyspace);
      const copies = copiesIn(replication, options.datacenter);
      if (copies === 0)
        throw new TriptychError(
          'STORE_TABLE_UNKNOWN',
          `Cassandra: the keyspace ${keyspace} has no replicas in the data centre ${options.datacenter}`,
        );
      const syncs = await readCommitLogSyncs(session);
      const notDurable = options.durability === 'periodic' ? null : durabilityError(syncs, options.credentials?.user);
      if (notDurable !== null) {
        if (syncs.size > 0 && notDurable.message !== failure.message) warn(notDurable.message);
        throw notDurable;
      }
      // Ignore errors, because a role can use its own keyspace even if it may not read the replication of system_auth.
      const logins = options.credentials === undefined ? {} : await readReplication(session, 'system_auth').catch(() => ({}));
      const warnings = [
        copiesMissing(keyspace, replication, options.datacenter, replicationFactor),
        racksIgnored(keyspace, replication, options.datacenter),
        loginsAtRisk(logins, options.datacenter, replicationFactor),
        decreesMissing(keyspace, columns),
      ].filter((text) => text !== null);
      const warning = warnings.join('\n') || null;
      found = {
        copies,
        datacenterTag: copiesElsewhere(replication, options.datacenter) ? datacenterTagOf(options.datacenter) : null,
        warning,
        removalsKeptMs: await readRemovalsKeptMs(session, keyspace),
        commitLogSync: weakestOf(syncs),
      };
      partitions = new CqlPartitions(
        session,
        keyspace,
        absentTables(keyspace, tables, columns),
        new Set(tablesWithFields(columns)),
      );
      for (const text of warnings) warn(text);
    } catch (error) {
      failure = error instanceof TriptychError ? error : translateError(error, 'read');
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
  const connected = (): CqlSession => {
    if (partitions === null) throw failure;
    return session!;
  };
  const store = new CassandraListStore({
    decrees: new CqlDecreeLog(connected, keyspace, options.datacenter),
    partitions: whenConnected(
      () => partitions,
      () => failure,
    ),
    clock,
    random,
    tables,
    listCache: options.listCache,
    clocks: (timeoutMs) => (session === null ? [] : nodeClocks(session, timeoutMs)),
    replicationFactor: () => found?.copies ?? null,
    datacenterTag: () => found?.datacenterTag ?? null,
    removalsKeptMs: () => found?.removalsKeptMs ?? Infinity,
  });
  const obstacle = (): TriptychError | null => {
    if (partitions === null) return failure;
    if (nodes().some(({ connection }) => connection === 'up')) return null;
    return new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no Cassandra node is reachable', { needed: 1, alive: 0 });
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
      attempts: { ...(partitions?.counts ?? NO_CALLS), uncertainWrites: store.uncertainWrites },
      circuits: [],
    }),
    close: () => {
      isClosed = true;
      cancelRetry();
      void session?.close();
    },
  };
}

/** Delegates to `partitions()`, and fails with `failure()` while that returns null. */
function whenConnected(partitions: () => Partitions | null, failure: () => TriptychError): Partitions {
  const orFail = <K extends keyof Partitions>(name: K): Partitions[K] =>
    ((...call: unknown[]) =>
      defer(() => {
        const connected = partitions();
        return connected === null
          ? throwError(failure)
          : (connected[name] as (...given: unknown[]) => ReturnType<Partitions[K]>)(...call);
      })) as Partitions[K];
  return {
    readItems: orFail('readItems'),
    readRow: orFail('readRow'),
    readPlaces: orFail('readPlaces'),
    readTable: orFail('readTable'),
    readHolders: orFail('readHolders'),
    write: orFail('write'),
    count: orFail('count'),
  };
}
