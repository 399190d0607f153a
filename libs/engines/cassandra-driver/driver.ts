/**
 * Implements CqlSession with cassandra-driver. Every write carries its own timestamp, so reads and writes are idempotent and the
 * driver may retry them (retry-policies.ts).
 */
import { Client, errors, type Host, policies, types } from 'cassandra-driver';
import type { CqlNode, CqlOptions, CqlRows, CqlSession, CqlSessionOptions } from '@app/cassandra-store';
import { closeLostConnections } from './close-lost-connections.js';
import { NearestReplicas } from './nearest-replicas.js';
import { HedgeWithinBudget, RetryInTime } from './retry-policies.js';
import { tlsOptionsOf } from './tls-options.js';

/** If a request has no response after this time, it is also sent to a second coordinator. */
const HEDGE_AFTER_MS = 200;
const CONNECT_TIMEOUT_MS = 2_000;
/** Timeout of the driver's internal requests, such as connecting and preparing. Queries have their own timeouts. */
const INTERNAL_TIMEOUT_MS = 5_000;
/** The driver closes a connection that has more than this number of timed-out requests outstanding. */
const TIMEOUTS_MAX = 4;
const RECONNECT_MIN_MS = 250;
const RECONNECT_MAX_MS = 5_000;

const CONSISTENCIES = {
  LOCAL_ONE: types.consistencies.localOne,
  TWO: types.consistencies.two,
  LOCAL_QUORUM: types.consistencies.localQuorum,
  EACH_QUORUM: types.consistencies.eachQuorum,
  ALL: types.consistencies.all,
} as const;

export async function openCqlSession(options: CqlSessionOptions): Promise<CqlSession> {
  const { contactPoints, datacenter, rack, credentials, tls } = options;
  const hosts = contactPoints.map(({ host }) => host);
  const nearest = new NearestReplicas(datacenter, rack);
  const client = new Client({
    contactPoints: contactPoints.map(({ host, port }) => (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`)),
    protocolOptions: { port: contactPoints[0]!.port },
    ...(credentials && { credentials: { username: credentials.user, password: credentials.password } }),
    ...(tls && { sslOptions: tlsOptionsOf(tls, hosts) }),
    policies: {
      loadBalancing: nearest,
      speculativeExecution: new HedgeWithinBudget(HEDGE_AFTER_MS),
      retry: new RetryInTime(),
      reconnection: new policies.reconnection.ExponentialReconnectionPolicy(RECONNECT_MIN_MS, RECONNECT_MAX_MS, false),
    },
    socketOptions: {
      connectTimeout: CONNECT_TIMEOUT_MS,
      readTimeout: INTERNAL_TIMEOUT_MS,
      defunctReadTimeoutThreshold: TIMEOUTS_MAX,
    },
    // Otherwise the first use of each statement would wait for every node, including one that hangs.
    prepareOnAllHosts: false,
    encoding: { useBigIntAsLong: true },
  });
  closeLostConnections(client);
  await client.connect();
  // The driver's `localDataCenter` option does this check too, but leaves its connections open if the check fails.
  const datacenters = new Set(client.hosts.values().map((host) => host.datacenter));
  if (!datacenters.has(datacenter)) {
    await client.shutdown();
    throw new Error(`the data centre ${datacenter} has no nodes; the cluster has nodes in ${[...datacenters].sort().join(', ')}`);
  }
  const nodes = (): CqlNode[] =>
    client.hosts
      .values()
      .flatMap((host) =>
        host.datacenter === datacenter ? { address: withoutPort(host.address), rack: host.rack, isUp: host.isUp() } : [],
      );
  const answerOf = async (result: Promise<types.ResultSet>): Promise<CqlRows> => {
    const { rows, info, pageState } = await result.catch((error: unknown) => {
      if (error instanceof errors.OperationTimedOutError && error.host !== undefined) nearest.noteTimeout(error.host);
      throw error;
    });
    nearest.noteResponse(info);
    const address = withoutPort(info.queriedHost);
    return {
      rows: (rows ?? []) as unknown as CqlRows['rows'],
      hasMore: Boolean(pageState),
      coordinator: nodes().find((node) => node.address === address) ?? null,
      isHedged: info.speculativeExecutions > 0,
    };
  };
  /** Returns the same node for every schema change, because another node may not have seen the previous change yet. */
  const schemaNode = (): Host | undefined =>
    client.hosts
      .values()
      .filter((host) => host.datacenter === datacenter && host.isUp())
      .sort((a, b) => (a.address < b.address ? -1 : 1))[0];
  const hostAt = (address: string): Host => {
    const found = client.hosts.values().find((host) => withoutPort(host.address) === address);
    if (found === undefined) throw new Error(`the node ${address} has left the cluster`);
    return found;
  };
  const optionsOf = ({ consistency, timeoutMs, rowsMax, changesSchema = false, isConditional, node }: CqlOptions) => ({
    // Preparing a statement may involve any node.
    prepare: node === undefined,
    isIdempotent: !changesSchema && node === undefined,
    ...(node !== undefined && { host: hostAt(node) }),
    ...(changesSchema && { host: schemaNode() }),
    consistency: CONSISTENCIES[consistency],
    ...(isConditional && { serialConsistency: types.consistencies.localSerial }),
    readTimeout: Math.ceil(timeoutMs),
    ...(rowsMax !== undefined && { fetchSize: rowsMax }),
  });
  return {
    execute: async ({ query, parameters }, call) => answerOf(client.execute(query, parameters.map(asBuffer), optionsOf(call))),
    batch: async (statements, call) =>
      answerOf(
        client.batch(
          statements.map(({ query, parameters }) => ({ query, params: parameters.map(asBuffer) })),
          { ...optionsOf(call), logged: false },
        ),
      ),
    nodes,
    close: () => client.shutdown(),
  };
}

/** The driver accepts binary values only as Buffers. */
const asBuffer = (value: unknown): unknown =>
  value instanceof Uint8Array ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : value;

/** The driver identifies nodes as "10.0.0.1:9042". */
const withoutPort = (address: string): string => address.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
