/**
 * The servers under test, and the workloads. Each add uses a film that is new to its list but, after its first use, known to the
 * gateway. An unknown film would cost a third store call to look up its genre.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import path from 'node:path';
import type { TlsMode } from '@app/environment';
import { SeededRandom } from '@app/time';
import { startCluster, type ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';
import { entriesIn } from '../libs/local-cluster/src/supervisor/entries.js';
import { ended } from '../test/support/child-processes.js';
import type { LoadRequest } from '../test/support/load/timed-load.js';
import type { PidsByRole } from './system-counters.js';

export const SHORT_LIST = 20;

export interface Server {
  readonly name: string;
  /** Requests are distributed over these URLs round robin. */
  readonly urls: readonly string[];
  /** Returns the ids of the processes that are measured, by role. */
  readonly pids: () => PidsByRole;
  stop(): Promise<void>;
}

export interface Load {
  readonly server: Server;
  readonly next: (index: number) => LoadRequest;
}

export interface TriptychServer extends Server {
  readonly cluster: ClusterHandle;
}

export interface TriptychOptions {
  readonly programs: string;
  readonly directory: string;
  readonly name: string;
  readonly zones?: number;
  readonly nodesPerZone: number;
  readonly tls?: TlsMode;
  /** Additional environment variables for the processes. */
  readonly more?: Readonly<Record<string, string>>;
}

/** Starts a local cluster. Requests bypass the round robin process and go directly to the gateways. */
export async function startTriptych({
  programs,
  directory,
  name,
  zones = 3,
  nodesPerZone,
  tls = 'off',
  more,
}: TriptychOptions): Promise<TriptychServer> {
  const environment = { ...process.env, TRIPTYCH_LOG_LEVEL: 'warn', ...more };
  const dataDirectory = path.join(directory, name.replace(/\W+/g, '-').toLowerCase());
  const cluster = await startCluster({
    zones,
    nodesPerZone,
    port: 0,
    dataDirectory,
    entries: entriesIn(programs),
    environment,
    tls,
  });
  const pidsOf = (wanted: string): number[] =>
    cluster.processes.flatMap(({ role, pid }) => (role === wanted && pid !== null ? [pid] : []));
  return {
    name,
    cluster,
    urls: cluster.processes.filter(({ role }) => role === 'gateway').map(({ host, port }) => `http://${host}:${port}`),
    pids: () => ({ gateways: pidsOf('gateway'), stores: pidsOf('store') }),
    stop: async () => {
      await cluster.stop();
    },
  };
}

/** Uses a single gateway. The idle gateways are not measured. */
export const throughOneGateway = (server: TriptychServer): Server => ({
  ...server,
  name: `${server.name}, one gateway`,
  urls: server.urls.slice(0, 1),
  pids: () => ({ ...server.pids(), gateways: server.pids()['gateways']!.slice(0, 1) }),
});

/**
 * Adds to random lists. If the lists took turns, they would all outgrow their single record in the same second, and each of those
 * adds rewrites a whole list.
 */
export function add({ urls }: Server, users: number): (index: number) => LoadRequest {
  const random = new SeededRandom(1);
  const lengths = new Uint32Array(users);
  return (index) => {
    const user = random.below(users);
    return { method: 'PUT', url: `${urls[index % urls.length]}/v1/users/adds-${user}/favorites/film-${lengths[user]!++}` };
  };
}

/** A program that prints its port, and exits when standard input closes. */
interface Program {
  readonly child: ChildProcess;
  readonly url: string;
}

export async function startProgram(file: string, ...programArguments: string[]): Promise<Program> {
  const child = spawn(process.execPath, [file, ...programArguments], { stdio: ['pipe', 'pipe', 'inherit'] });
  const port = await new Promise<string>((resolve, reject) => {
    child.stdout.once('data', (chunk: Buffer) => resolve(chunk.toString().trim()));
    child.once('exit', () => reject(new Error(`${path.basename(file)} did not start`)));
  });
  return { child, url: `http://127.0.0.1:${port}` };
}

export const endProgram = (child: ChildProcess): Promise<void> => ended(child, () => child.stdin!.end());
