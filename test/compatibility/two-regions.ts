/** Runs a production deployment of two regions on loopback, with the programs in dist/. Each region has three hosts. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ROOT } from '../repository/source-tree.js';
import { Launcher, LOOPBACK, testEnvironment, untilHealthy, urlOf } from '../support/hosts/launcher.js';

export const REGIONS = ['us', 'eu'] as const;
export type Region = (typeof REGIONS)[number];
export const ZONES = ['a', 'b', 'c'] as const;

/** The name of a host's data directory. */
export type HostName = `${Region}-${(typeof ZONES)[number]}`;
export const hostsOf = (region: Region): HostName[] => ZONES.map((zone) => `${region}-${zone}` as const);
export const HOSTS: readonly HostName[] = REGIONS.flatMap(hostsOf);

/** The ports are part of the recorded data, so they cannot change. They are below the ranges that other tests choose from. */
const FIRST_PORT = 7_300;
const PORTS_PER_WORKER = 6;

const WAIT_MS = 180_000;

export interface ApiRequest {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export interface ApiResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly body: any;
}

export class TwoRegions extends Launcher {
  readonly #servers = new Map<HostName, ChildProcess>();
  #log = '';

  /**
   * @param directory holds the hosts' data directories, and the operator's contexts in `operator`
   * @param workersMax the largest number of workers on a host, which determines the ports
   */
  constructor(
    directory: string,
    private readonly workersMax: number,
  ) {
    super({
      programs: path.join(ROOT, 'dist/apps'),
      env: testEnvironment(directory),
      cwd: directory,
      commandTimeoutMs: 2 * WAIT_MS,
    });
  }

  portOf(host: HostName): number {
    return FIRST_PORT + HOSTS.indexOf(host) * this.workersMax * PORTS_PER_WORKER;
  }

  /** Waits until no other program, such as a concurrent test run, listens on any port of the hosts. */
  async untilPortsAreFree(): Promise<void> {
    for (let port = FIRST_PORT; port < FIRST_PORT + HOSTS.length * this.workersMax * PORTS_PER_WORKER; port++)
      await this.until(`port ${port} is free`, () => isFree(port));
  }

  serve(host: HostName): void {
    // A signal to the process group also reaches the host's workers.
    const server = this.spawn(this.serveCommand(host), { detached: true });
    for (const stream of [server.stdout!, server.stderr!])
      stream.on('data', (chunk: Buffer) => (this.#log = (this.#log + chunk.toString()).slice(-8_000)));
    this.#servers.set(host, server);
  }

  /** Waits until the gateway of each host responds to `/health/PROBE` with 200. */
  async untilHealthy(hosts: readonly HostName[], probe: 'live' | 'ready'): Promise<void> {
    for (const host of hosts) await untilHealthy(this.portOf(host), { probe, timeoutMs: WAIT_MS, log: () => this.#log });
  }

  signal(host: HostName, signal: NodeJS.Signals): void {
    process.kill(-this.#servers.get(host)!.pid!, signal);
  }

  /** Sends the signal to those of the hosts that are running, and waits until they exit. */
  async stop(hosts: readonly HostName[], signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const running = hosts
      .flatMap((host) => this.#servers.get(host) ?? [])
      .filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    for (const server of running) process.kill(signal === 'SIGKILL' ? -server.pid! : server.pid!, signal);
    await Promise.all(running.map((server) => once(server, 'exit')));
  }

  async request(host: HostName, { method = 'GET', path: route, headers, body }: ApiRequest): Promise<ApiResponse> {
    const response = await fetch(urlOf(this.portOf(host)) + route, {
      method,
      headers: { ...headers, ...(body !== undefined && { 'Content-Type': 'application/json' }) },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return { status: response.status, headers: response.headers, body: text === '' ? null : JSON.parse(text) };
  }

  /** Repeats a request while its status is 503 or 504, as a device does. */
  async retriedRequest(host: HostName, request: ApiRequest): Promise<ApiResponse> {
    let response: ApiResponse;
    await this.until(`${host} serves ${request.path}`, async () => {
      response = await this.request(host, request);
      return ![503, 504].includes(response.status);
    });
    return response!;
  }

  /** @throws Error with the end of the hosts' log, if the condition does not hold in time */
  async until(what: string, condition: () => Promise<boolean>): Promise<void> {
    const endMs = performance.now() + WAIT_MS;
    while (!(await condition())) {
      if (performance.now() > endMs) throw new Error(`not within ${WAIT_MS} ms: ${what}\n${this.#log}`);
      await delay(200);
    }
  }
}

const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, LOOPBACK, () => server.close(() => resolve(true)));
  });
