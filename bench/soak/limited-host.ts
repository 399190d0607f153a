/** A production host on loopback, which runs under a memory limit and can be killed, frozen and restarted. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { type StoreState, untilNone, votes } from '../cluster-state.js';
import { ControlGroup } from '../control-group.js';

export const ADDRESS = '127.0.0.1';
export const PORTS_PER_HOST = 6;
const STORE_ADMIN_PORT_OFFSET = 2;
const READY_WITHIN_MS = 20 * 60_000;
const EXIT_WITHIN_MS = 60_000;
const ASK_WITHIN_MS = 10_000;
/** How long the benchmark's exit waits for killed processes to leave their cgroup. */
const LEAVE_WITHIN_MS = 5_000;

const env = { TRIPTYCH_LOG_LEVEL: 'warn', ...process.env, TRIPTYCH_DRAIN_MS: '0', TRIPTYCH_WORKERS: '1' };

export class LimitedHost {
  readonly url: string;
  readonly storeDirectory: string;
  /** Whether a load balancer would send requests to this host. */
  isServing = false;
  /** How often the benchmark has sent a signal to the host. */
  signals = 0;
  /** How often the process has exited without being told to, for example because it exceeded its limit. */
  crashes = 0;
  readonly #limit: ControlGroup;
  #child: ChildProcess | null = null;

  constructor(
    private readonly programs: string,
    private readonly directory: string,
    readonly zone: string,
    private readonly port: number,
    memoryBytes: number,
  ) {
    this.url = `http://${ADDRESS}:${port}`;
    this.storeDirectory = path.join(directory, 'store');
    this.#limit = ControlGroup.withMemory(zone, memoryBytes);
    // This listener must run before the one that removes the benchmark's directory.
    process.prependOnceListener('exit', () => this.#release());
  }

  /** Null while the host is stopped. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** Runs a `triptych` command on this host, and returns its output. */
  async triptych(...args: string[]): Promise<string> {
    const command = [path.join(this.programs, 'cli', 'main.js'), ...args, `--data=${this.directory}`];
    return (await promisify(execFile)(process.execPath, command, { env })).stdout;
  }

  /** Creates a cluster, or joins the cluster of `inviter`. */
  async enroll(inviter: LimitedHost | null): Promise<void> {
    const command = inviter === null ? ['init', '--no-auth'] : ['join', (await inviter.triptych('invite')).trim()];
    await this.triptych(...command, `--zone=${this.zone}`, `--advertise=${ADDRESS}`, `--port=${this.port}`);
  }

  /** Starts the host, and restarts it after a crash, as its supervisor would. */
  start(): void {
    const command = [process.execPath, path.join(this.programs, 'server', 'main.js'), `--data=${this.directory}`];
    const child = spawn('sh', this.#limit.shellArguments(command), {
      env,

      stdio: ['ignore', 'inherit', 'inherit'],
    });
    this.#child = child;
    child.once('exit', () => {
      if (this.#child !== child) return;
      this.crashes++;
      this.start();
    });
  }

  async state(): Promise<StoreState> {
    const token = readFileSync(path.join(this.directory, 'admin.token'), 'utf8').trim();
    const response = await fetch(`http://${ADDRESS}:${this.port + STORE_ADMIN_PORT_OFFSET}/admin/state`, {
      headers: { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(ASK_WITHIN_MS),
    });
    if (!response.ok) throw new Error(`host ${this.zone} responded with status ${response.status}`);
    return (await response.json()) as StoreState;
  }

  /** Sends requests to the host once it is ready, and resolves once its store node also counts toward read quorums. */
  async untilRecovered(): Promise<void> {
    const until = (what: string, holds: () => Promise<boolean>): Promise<void> =>
      untilNone(`host (${this.zone}) ${what}`, READY_WITHIN_MS, async () => ((await holds().catch(() => false)) ? 0 : 1));
    await until('is not ready', async () => {
      const response = await fetch(`${this.url}/health/ready`, { signal: AbortSignal.timeout(ASK_WITHIN_MS) });
      await response.arrayBuffer();
      return response.ok;
    });
    this.isServing = true;
    await until('has not caught up', async () => votes(await this.state()));
  }

  /** Signals all processes of the host, including a backup that it runs. */
  signal(signal: NodeJS.Signals): void {
    this.isServing = false;
    this.signals++;
    for (const pid of this.#limit.pids()) {
      try {
        process.kill(pid, signal);
      } catch {
        // The process has just exited.
      }
    }
  }

  stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#child = null;
    this.signal(signal);
    return untilNone(`processes of host ${this.zone} are left`, EXIT_WITHIN_MS, async () => this.#limit.pids().length);
  }

  #release(): void {
    const deadlineMs = performance.now() + LEAVE_WITHIN_MS;
    while (this.#limit.pids().length > 0 && performance.now() < deadlineMs) this.signal('SIGKILL');
    this.#limit.remove();
  }
}
