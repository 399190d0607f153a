/** Real Cassandra nodes on loopback, for tests. Each node is its own process and rack. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Client, policies, types } from 'cassandra-driver';
import { plainOutput } from '@app/terminal';
import { fetchJars } from '../../libs/local-cluster/src/cassandra/jars.js';
import { findJava } from '../../libs/local-cluster/src/cassandra/java.js';
import { addressOf, DATACENTER, type LocalNode } from '../../libs/local-cluster/src/cassandra/node-settings.js';
import { prepareNode } from '../../libs/local-cluster/src/cassandra/prepare-node.js';
import { OrphanGuard } from '../../libs/local-cluster/src/supervisor/orphan-guard.js';
import { eventually } from './local-cluster.js';

const found = findJava(process.env);
/** Why Cassandra cannot run here, or null. Importing this module downloads Cassandra if it is not cached. */
export const NO_CASSANDRA: string | null =
  found.java === null
    ? found.why
    : await fetchJars(process.env, plainOutput(console.log)).then(
        () => null,
        (error: Error) => error.message,
      );

const START_TIMEOUT_MS = 180_000;
const HEAP_MB = { lean: 256, usual: 1_024 };

export interface RunningCassandra {
  readonly contactPoints: readonly { readonly host: string; readonly port: number }[];
  /** Returns the process ids of the running nodes. */
  readonly pids: () => readonly number[];
  /** Sends SIGKILL to all nodes at once, and resolves when they have exited. */
  kill(): Promise<void>;
  /** Stops a node gracefully, so that all its acknowledged writes are on disk. */
  stop(node: number): Promise<void>;
  /** Starts stopped nodes on their existing data. Resolves when all running nodes can read from each other. */
  start(...nodes: readonly number[]): Promise<void>;
  /** Kills all nodes and deletes their data. */
  end(): Promise<void>;
}

interface Nodes {
  readonly nodeCount?: number;
  /** Number of nodes to start immediately; `start` starts the others. Default: all. */
  readonly startCount?: number;
  /** The data centre of each node. Default: one for all. */
  readonly datacenters?: readonly string[];
  readonly settings?: LocalNode['settings'];
  /** Trades throughput for fast startup and low memory use. Default: true. */
  readonly isLean?: boolean;
  /** Downloaded if it is not cached. Default: the version that a local cluster runs. */
  readonly version?: string;
  /** Additional variables for each node's process. */
  readonly environment?: NodeJS.ProcessEnv;
}

/** Starts Cassandra, and resolves when its nodes can read from each other. */
export async function runCassandra({
  nodeCount = 1,
  startCount = nodeCount,
  datacenters = [],
  settings = {},
  isLean = true,
  version,
  environment,
}: Nodes = {}): Promise<RunningCassandra> {
  const jars = await fetchJars(process.env, plainOutput(console.log), version);
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cassandra-'));
  const [cqlPort, storagePort] = [await freePort(), await freePort()];
  const running = new Map<number, ChildProcess>();
  const all = Array.from({ length: nodeCount }, (_, index) => index);
  // Kills the nodes if the test process dies.
  const guard = new OrphanGuard();
  const pids = (): number[] => [...running.values()].flatMap(({ pid }) => pid ?? []);
  const watch = (): void => guard.watch(pids());

  const endAll = async (signal: NodeJS.Signals, nodes: readonly number[]): Promise<void> => {
    const children = nodes.flatMap((index) => running.get(index) ?? []);
    const ended = children.map((child) => new Promise((resolve) => child.once('exit', resolve)));
    for (const child of children) child.kill(signal);
    await Promise.all(ended);
  };
  const kill = (): Promise<void> => endAll('SIGKILL', all);
  const stop = (node: number): Promise<void> => endAll('SIGTERM', [node]);
  const startOne = async (index: number): Promise<void> => {
    const node: LocalNode = {
      index,
      nodeCount,
      datacenter: datacenters[index],
      rack: `zone-${'abc'[index]}`,
      directory: path.join(directory, String(index)),
      cqlPort,
      storagePort,
      heapMb: isLean ? HEAP_MB.lean : HEAP_MB.usual,
      isLean,
      settings,
    };
    mkdirSync(node.directory, { recursive: true });
    const logFile = path.join(node.directory, 'log');
    const log = openSync(logFile, 'a');
    const child = spawn(found.java!, prepareNode(node, jars), {
      stdio: ['ignore', log, log],
      env: { ...process.env, MALLOC_ARENA_MAX: '4', ...environment },
    });
    closeSync(log);
    running.set(index, child);
    watch();
    child.once('exit', () => {
      running.delete(index);
      watch();
    });
    await eventually(
      async () => !running.has(index) || (await accepts(addressOf(index), cqlPort)),
      START_TIMEOUT_MS,
      `node ${index} of Cassandra accepts connections`,
    );
    if (!running.has(index)) throw new Error(`Cassandra ended: ${readFileSync(logFile, 'utf8').slice(-2_000)}`);
  };
  const start = async (...nodes: readonly number[]): Promise<void> => {
    await Promise.all(nodes.map(startOne));
    await Promise.all(
      [...running.keys()].map((index) =>
        untilInTouch({ host: addressOf(index), port: cqlPort }, running.size, datacenters[index]),
      ),
    );
  };
  const end = async (): Promise<void> => {
    await kill();
    guard.close();
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    await start(...all.slice(0, startCount));
  } catch (error) {
    await end();
    throw error;
  }
  return { contactPoints: all.map((index) => ({ host: addressOf(index), port: cqlPort })), pids, kill, stop, start, end };
}

/** Waits until a node knows its peers and considers them alive, which happens some seconds after it accepts connections. */
async function untilInTouch(
  { host, port }: { readonly host: string; readonly port: number },
  nodeCount: number,
  localDataCenter = DATACENTER,
): Promise<void> {
  const contactPoints = [`${host}:${port}`];
  const onlyThis = new policies.loadBalancing.AllowListPolicy(new policies.loadBalancing.RoundRobinPolicy(), contactPoints);
  const client = new Client({ contactPoints, localDataCenter, protocolOptions: { port }, policies: { loadBalancing: onlyThis } });
  const { one, two, three } = types.consistencies;
  const isInTouch = async (): Promise<boolean> => {
    const { rowLength } = await client.execute('SELECT tokens FROM system.peers_v2');
    // A system table with three replicas.
    await client.execute(
      "SELECT status FROM system_distributed.view_build_status WHERE keyspace_name = '' AND view_name = ''",
      [],
      { consistency: [one, two, three][nodeCount - 1]! },
    );
    return rowLength >= nodeCount - 1;
  };
  try {
    await eventually(() => isInTouch().catch(() => false), START_TIMEOUT_MS, `${host} is in touch with all other nodes`);
  } finally {
    await client.shutdown();
  }
}

const accepts = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ host, port }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
