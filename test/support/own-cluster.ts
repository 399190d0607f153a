/**
 * Runs the store nodes and gateways of three zones as a production supervisor would, configured only by the variables in
 * docs/operate/variables.md. Each process has its own directory for data and certificates, as if it ran on its own machine.
 */
import { execFile, spawn, type ChildProcess, type PromiseWithChild } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import type { StoreNodeState } from '@app/admin-api';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { inOwnSession } from './child-processes.js';
import { eventually } from './local-cluster.js';
import { patientFetch } from './patient-requests.js';

const HOST = '127.0.0.1';
const ZONES = ['a', 'b', 'c'];
const PROGRAMS = path.resolve('dist/apps');

export type Variables = Readonly<Record<string, string>>;

export interface OwnClusterOptions {
  readonly clusterId?: string;
  /** Returns additional variables for one process. */
  readonly more?: (process: { readonly role: 'store' | 'gateway'; readonly name: string }) => Variables;
}

export class OwnCluster {
  #running: ChildProcess[] = [];

  private constructor(
    /** Holds all files, and is removed by `end`. Store node a1 keeps its data in `data/a1`. */
    readonly directory: string,
    private readonly port: number,
    private readonly options: OwnClusterOptions,
  ) {}

  /** Creates the directory and secrets without starting any process. */
  static async create(options: OwnClusterOptions = {}): Promise<OwnCluster> {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-own-'));
    for (const name of ['secret', 'admin.token'])
      writeFileSync(path.join(directory, name), randomBytes(32).toString('hex'), { mode: 0o600 });
    return new OwnCluster(directory, await freePortBlock(HOST, 4 * ZONES.length), options);
  }

  in(...parts: string[]): string {
    return path.join(this.directory, ...parts);
  }

  get members() {
    return ZONES.map((zone, index) => ({
      node: `${zone}1`,
      zone: `zone-${zone}`,
      region: 'here',
      host: HOST,
      port: this.port + index,
      weight: 1,
    }));
  }

  /** Variables shared by all processes and by backup commands. */
  get shared(): Variables {
    return {
      TRIPTYCH_CLUSTER_ID: this.options.clusterId ?? 'own',
      TRIPTYCH_SEEDS: this.members.map(({ host, port }) => `${host}:${port}`).join(),
      TRIPTYCH_SECRET_FILE: this.in('secret'),
    };
  }

  /** Returns the variables of a store node. */
  storeVariables(node: string): Variables {
    const index = this.members.findIndex((member) => member.node === node);
    return {
      ...this.#zoned(index),
      TRIPTYCH_NODE_ID: node,
      TRIPTYCH_PORT_WIRE: String(this.port + index),
      TRIPTYCH_PORT_ADMIN: String(this.port + 6 + index),
      TRIPTYCH_DATA_DIR: this.in('data', node),
      TRIPTYCH_SURVIVE: 'zone',
      ...this.options.more?.({ role: 'store', name: node }),
    };
  }

  /** Starts all processes, and resolves when every gateway is ready. */
  async start(): Promise<void> {
    for (const [index, { node }] of this.members.entries()) {
      this.#run('favorites-service', this.storeVariables(node));
      const name = `gateway-${node}`;
      const ports = { TRIPTYCH_PORT_HTTP: String(this.port + 3 + index), TRIPTYCH_PORT_ADMIN: String(this.port + 9 + index) };
      this.#run('gateway', {
        ...this.#zoned(index),
        TRIPTYCH_NODE_ID: name,
        ...ports,
        ...this.options.more?.({ role: 'gateway', name }),
      });
    }
    const isReady = async (_: string, index: number): Promise<boolean> =>
      (await fetch(`${this.gateway(index)}/health/ready`).catch(() => null))?.status === 200;
    await eventually(async () => (await Promise.all(ZONES.map(isReady))).every(Boolean), 60_000, 'every gateway is ready');
  }

  async stop(): Promise<void> {
    const ended = this.#running
      .filter((child) => child.exitCode === null && child.signalCode === null)
      .map((child) => once(child, 'exit'));
    for (const child of this.#running) child.kill('SIGTERM');
    await Promise.all(ended);
    this.#running = [];
  }

  async end(): Promise<void> {
    await this.stop();
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Returns the URL of the gateway in the zone with this index. */
  gateway(index: number): string {
    return `http://${HOST}:${this.port + 3 + index}`;
  }

  /** Returns a user's films, or the response status if it is not 200. */
  async films(index: number, user = 'ann'): Promise<string[] | number> {
    const response = await patientFetch(`${this.gateway(index)}/v1/users/${user}/favorites?limit=500`);
    return response.status === 200
      ? ((await response.json()) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId)
      : response.status;
  }

  /** Returns `/admin/state` of the store node in the zone with this index. */
  async state(index: number): Promise<StoreNodeState> {
    const token = readFileSync(this.in('admin.token'), 'utf8');
    return (
      await fetch(`http://${HOST}:${this.port + 6 + index}/admin/state`, { headers: { authorization: `Bearer ${token}` } })
    ).json() as Promise<StoreNodeState>;
  }

  #zoned(index: number): Variables {
    const { zone, region } = this.members[index]!;
    return {
      ...this.shared,
      TRIPTYCH_ZONE: zone,
      TRIPTYCH_REGION: region,
      TRIPTYCH_HOST: HOST,
      TRIPTYCH_MEMBERS: JSON.stringify(this.members),
      TRIPTYCH_ADMIN_TOKEN_FILE: this.in('admin.token'),
    };
  }

  #run(program: string, variables: Variables): void {
    this.#running.push(
      spawn(...inOwnSession(process.execPath, [path.join(PROGRAMS, program, 'main.js')]), {
        env: environmentOf(variables),
        stdio: ['ignore', 'ignore', 'inherit'],
      }),
    );
  }
}

/** Runs `triptych backup` or `triptych restore`. Rejects if the exit code is not 0. */
export function runMachinesProgram(
  words: readonly string[],
  variables: Variables,
): PromiseWithChild<{ readonly stdout: string }> {
  return promisify(execFile)(...inOwnSession(process.execPath, [path.join(PROGRAMS, 'cli/main.js'), ...words]), {
    env: environmentOf(variables),
  });
}

/** Inherits only what makes processes start faster, so that no other variable can hide a missing one. */
export function environmentOf(variables: Variables): NodeJS.ProcessEnv {
  const { PATH, NODE_COMPILE_CACHE, TRIPTYCH_WARM_UP } = process.env;
  return { PATH, NODE_COMPILE_CACHE, TRIPTYCH_WARM_UP, ...variables };
}
