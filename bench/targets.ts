/**
 * The servers under test, and the workloads. Each add uses a film that is new to its list but, after its first use, known to the
 * gateway. An unknown film would cost a third store call to look up its genre.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import type { Agent } from 'node:http';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { TlsMode } from '@app/environment';
import { startCluster, type ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';
import { entriesIn } from '../libs/local-cluster/src/supervisor/entries.js';
import { ended } from '../test/support/child-processes.js';
import { inParallel, send, type LoadRequest } from '../test/support/load/timed-load.js';
import type { PidsByRole } from './system-counters.js';

export const SHORT_LIST = 20;
export const LONG_LIST = 500;
const FILL_TRIES = 5;
/** The time that a circuit stays open. */
const FILL_AGAIN_AFTER_MS = 1_000;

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

export async function startHello(programs: string): Promise<Server> {
  const { child, url } = await startProgram(path.join(programs, 'bench', 'hello.js'));
  return { name: 'Fastify hello', urls: [url], pids: () => ({ server: [child.pid!] }), stop: () => endProgram(child) };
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
  /** Whether requests need a token. */
  readonly auth?: boolean;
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
  auth = false,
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
    auth,
  });
  const pidsOf = (wanted: string): number[] =>
    cluster.processes.flatMap(({ role, pid }) => (role === wanted && pid !== null ? [pid] : []));
  return {
    name,
    cluster,
    urls: cluster.processes.filter(({ role }) => role === 'gateway').map(({ host, port }) => `http://${host}:${port}`),
    pids: () => ({ gateways: pidsOf('gateway'), stores: pidsOf('store') }),
    stop: async () => void (await cluster.stop()),
  };
}

/** Uses a single gateway. The idle gateways are not measured. */
export const throughOneGateway = (server: TriptychServer): Server => ({
  ...server,
  name: `${server.name}, one gateway`,
  urls: server.urls.slice(0, 1),
  pids: () => ({ ...server.pids(), gateways: server.pids()['gateways']!.slice(0, 1) }),
});

/** The session token of each user's short list, or undefined if the server does not issue tokens. */
export type Filled = readonly (string | undefined)[];

/** Fills each list sequentially, so that the last session token covers the whole list. */
export async function fillShort(server: Server, users: number): Promise<Filled> {
  const sessionTokens: (string | undefined)[] = [];
  await inParallel(
    32,
    (user) => user < users,
    async (user, agent) => {
      for (let film = 0; film < SHORT_LIST; film++)
        sessionTokens[user] = await put(agent, server, user, `list-${user}/favorites/film-${film}`);
    },
  );
  return sessionTokens;
}

/** Fills one long list for every 20 users. */
export async function fillLong(server: Server, users: number): Promise<void> {
  await inParallel(
    32,
    (index) => index < longLists(users) * LONG_LIST,
    async (index, agent) => {
      await put(agent, server, index, `long-${index % longLists(users)}/favorites/film-${index}`);
    },
  );
}

/** Adds a film, retrying after temporary failures, and returns the session token of the response. */
async function put(agent: Agent, { name, urls }: Server, index: number, what: string): Promise<string | undefined> {
  for (let tries = 1; ; tries++) {
    const { failure, headers } = await send(agent, { method: 'PUT', url: `${urls[index % urls.length]}/v1/users/${what}` });
    if (failure === null) return headers['session-token'] as string | undefined;
    if (tries === FILL_TRIES) throw new Error(`${name}: PUT ${what}: ${failure}`);
    await delay(FILL_AGAIN_AFTER_MS);
  }
}

const longLists = (users: number): number => Math.ceil(users / 20);

let added = 0;

export const add =
  ({ urls }: Server, users: number) =>
  (index: number): LoadRequest => {
    const [user, film] = [added % users, Math.floor(added / users)];
    added++;
    return { method: 'PUT', url: `${urls[index % urls.length]}/v1/users/adds-${user}/favorites/film-${film}` };
  };

export const list =
  ({ urls }: Server, users: number, sessionTokens: Filled, level?: 'SESSION') =>
  (index: number): LoadRequest => {
    const user = index % users;
    const token = sessionTokens[user];
    const headers: Record<string, string> =
      level === undefined ? {} : { consistency: level, ...(token !== undefined && { 'session-token': token }) };
    // Read through a different gateway from the one that filled the list.
    return { method: 'GET', url: `${urls[(user + 1) % urls.length]}/v1/users/list-${user}/favorites?limit=50`, headers };
  };

export const longList =
  ({ urls }: Server, users: number) =>
  (index: number): LoadRequest => ({
    method: 'GET',
    url: `${urls[index % urls.length]}/v1/users/long-${index % longLists(users)}/favorites?limit=${LONG_LIST}`,
  });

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
