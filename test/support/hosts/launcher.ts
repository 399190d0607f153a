/** Sets up and starts production hosts on loopback, without access control for devices. Benchmarks use it too, so it cannot import vitest. */
import { type ChildProcess, execFile, spawn, type SpawnOptions } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { waitUntil } from '@app/runtime';
import { endWithParent, inOwnSession } from '../child-processes.js';

export const LOOPBACK = '127.0.0.1';
const STORE_ADMIN_PORT_OFFSET = 2;
const GATEWAY_ADMIN_PORT_OFFSET = 3;
const PROBE_TIMEOUT_MS = 10_000;

export interface HostPlan {
  /** The data directory, absolute or relative to the launcher's `cwd`. */
  readonly data: string;
  readonly zone: string;
  /** The first of the host's ports, on which its gateway listens. */
  readonly port: number;
  /** Default: the number that `init` or `join` chooses. */
  readonly workers?: number;
}

export interface LauncherOptions {
  /** The `dist/apps` of a clone or of an installed package. */
  readonly programs: string;
  readonly env: NodeJS.ProcessEnv;
  readonly cwd?: string;
  /** Default: no timeout. */
  readonly commandTimeoutMs?: number;
}

export class Launcher {
  constructor(private readonly options: LauncherOptions) {}

  /** Runs a command, and returns its trimmed standard output. Rejects with all output if the exit code is not 0. */
  triptych(...args: string[]): Promise<string> {
    const { programs, env, cwd, commandTimeoutMs: timeout } = this.options;
    const command = inOwnSession(process.execPath, [path.join(programs, 'cli/main.js'), ...args]);
    const running = promisify(execFile)(...command, { env, cwd, timeout });
    endWithParent(running.child);
    return running.then(
      ({ stdout }) => stdout.trim(),
      (error: Error & { stdout: string }) => Promise.reject(new Error(error.message + error.stdout, { cause: error })),
    );
  }

  /**
   * Runs `init` for the first host of a cluster, and `join` for any other.
   * @param firstData the data directory of the first host, which must be running before another can join
   */
  async enroll({ data, zone, port, workers }: HostPlan, firstData: string, ...initFlags: string[]): Promise<void> {
    const command =
      data === firstData ? ['init', '--no-auth', ...initFlags] : ['join', await this.triptych('invite', '--data', firstData)];
    if (workers !== undefined) command.push('--workers', `${workers}`);
    await this.triptych(...command, '--zone', zone, '--advertise', LOOPBACK, '--port', `${port}`, '--data', data);
  }

  /** Returns the program of `triptych serve` and its arguments. No wrapper runs around it, so signals and CPU counters reach the host. */
  serveCommand(data: string, programs = this.options.programs): string[] {
    return [process.execPath, path.join(programs, 'server/main.js'), '--data', data];
  }

  /** The caller must end the process. `options.env` adds to the launcher's variables. */
  spawn([program, ...args]: readonly string[], options: SpawnOptions = {}): ChildProcess {
    return spawn(program!, args, { cwd: this.options.cwd, ...options, env: { ...this.options.env, ...options.env } });
  }

  /** Returns `/admin/state` of a host's first store node. */
  storeState<State>(plan: HostPlan, signal: AbortSignal | null = null): Promise<State> {
    return this.#admin(plan, STORE_ADMIN_PORT_OFFSET, 'state', { signal });
  }

  /** Does what `triptych settings` does, without the CPU time of starting a command. */
  async changeSettings(plan: HostPlan, set: Readonly<Record<string, string>>): Promise<void> {
    await this.#admin(plan, GATEWAY_ADMIN_PORT_OFFSET, 'settings', { method: 'POST', body: JSON.stringify({ set, by: 'test' }) });
  }

  async #admin<Reply>({ data, zone, port }: HostPlan, portOffset: number, route: string, init: RequestInit): Promise<Reply> {
    const token = readFileSync(path.resolve(this.options.cwd ?? '.', data, 'admin.token'), 'utf8').trim();
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const response = await fetch(`${urlOf(port + portOffset)}/admin/${route}`, { ...init, headers });
    if (!response.ok) throw new Error(`host ${zone} responded with status ${response.status}`);
    return (await response.json()) as Reply;
  }
}

export const urlOf = (port: number): string => `http://${LOOPBACK}:${port}`;

/** Returns the variables for a test's hosts, without the user's own settings. The operator's contexts are in `directory`. */
export const testEnvironment = (directory: string): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('TRIPTYCH_'))),
  XDG_CONFIG_HOME: path.join(directory, 'operator'),
  TRIPTYCH_WARM_UP: 'off',
  TRIPTYCH_DRAIN_MS: '0',
});

interface Probing {
  readonly timeoutMs: number;
  readonly intervalMs?: number;
  readonly probe?: 'live' | 'ready';
  readonly log?: () => string;
}

/**
 * Waits until `/health/PROBE` responds with 200.
 * @throws Error with the last response and the log, after the timeout
 */
export async function untilHealthy(port: number, { probe = 'ready', intervalMs = 200, timeoutMs, log }: Probing): Promise<void> {
  const check = async (): Promise<true | string> => {
    const response = await fetch(`${urlOf(port)}/health/${probe}`, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    const body = await response.text();
    return response.status === 200 || body;
  };
  const onTimeout = (reason: string): never => {
    throw new Error(`${urlOf(port)} is not ${probe}: ${reason}\n${log?.() ?? ''}`);
  };
  await waitUntil(() => check().catch(String), { intervalMs, timeoutMs, onTimeout });
}
