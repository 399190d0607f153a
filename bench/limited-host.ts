/** Production hosts on loopback, which run under a memory limit and can be killed, frozen and restarted. */
import type { ChildProcess } from 'node:child_process';
import { lstatSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { PORTS_PER_WORKER } from '@app/host';
import { freePortBlock } from '../libs/local-cluster/src/plan/free-ports.js';
import { type HostPlan, Launcher, LOOPBACK, untilHealthy, urlOf } from '../test/support/hosts/launcher.js';
import type { Bench } from './bench.js';
import { type StoreState, untilNone, votes } from './cluster-state.js';
import { ControlGroup, dropFromCache } from './control-group.js';
import type { StoreFilling } from './fill-store.js';
import { fillStore } from './filled-stores.js';
import { type LiveMemory, liveMemoryOf, probeArguments, PROBED_STDIO } from './soak/live-memory.js';

const ZONES = ['a', 'b', 'c'];
/** Lists of this length take the most space per item, so the table outgrows the memory after the shortest fill. */
export const FILLED_LIST_LENGTH = 50;
const READY_WITHIN_MS = 20 * 60_000;
const EXIT_WITHIN_MS = 60_000;
const ASK_WITHIN_MS = 10_000;
/** How long the benchmark's exit waits for killed processes to leave their cgroup. */
const LEAVE_WITHIN_MS = 5_000;

/** With one worker, a host is a single process. */
const env = { TRIPTYCH_LOG_LEVEL: 'warn', ...process.env, TRIPTYCH_DRAIN_MS: '0', TRIPTYCH_WORKERS: '1' };

export class LimitedHost {
  readonly zone: string;
  readonly url: string;
  readonly storeDirectory: string;
  /** Whether a load balancer would send requests to this host. */
  isServing = false;
  /** How often the benchmark has sent a signal to the host. */
  signals = 0;
  /** How often the process has exited without being told to, for example because it exceeded its limit. */
  crashes = 0;
  readonly #limit: ControlGroup;
  readonly #launcher: Launcher;
  readonly #probe: string;
  #child: ChildProcess | null = null;

  constructor(
    programs: string,
    private readonly plan: HostPlan,
    memoryBytes: number,
  ) {
    this.zone = plan.zone;
    this.url = urlOf(plan.port);
    this.storeDirectory = path.join(plan.data, 'store');
    this.#launcher = new Launcher({ programs, env });
    this.#probe = path.join(programs, 'bench', 'memory-probe.js');
    this.#limit = ControlGroup.withMemory(String(plan.port), memoryBytes);
    // This listener must run before the one that removes the benchmark's directory.
    process.prependOnceListener('exit', () => this.#release());
  }

  /** Null while the host is stopped. */
  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** Runs a `triptych` command on this host, and returns its output. */
  triptych(...args: string[]): Promise<string> {
    return this.#launcher.triptych(...args, '--data', this.plan.data);
  }

  /** Creates a cluster if this host is `first`, and otherwise joins the cluster of `first`. */
  enroll(first: LimitedHost): Promise<void> {
    return this.#launcher.enroll(this.plan, first.plan.data);
  }

  /** Starts the host, and restarts it after a crash, as its supervisor would. */
  start(): void {
    const serve = this.#launcher.serveCommand(this.plan.data).toSpliced(1, 0, ...probeArguments(this.#probe));
    const child = this.#launcher.spawn(['sh', ...this.#limit.shellArguments(serve)], { stdio: PROBED_STDIO });
    this.#child = child;
    child.once('exit', () => {
      if (this.#child !== child) return;
      this.crashes++;
      this.start();
    });
  }

  /** Forces a full collection. Resolves to null if the host is stopped, or does not respond. */
  async liveMemory(): Promise<LiveMemory | null> {
    return this.#child === null ? null : liveMemoryOf(this.#child);
  }

  state(): Promise<StoreState> {
    return this.#launcher.storeState(this.plan, AbortSignal.timeout(ASK_WITHIN_MS));
  }

  /** Sends requests to the host once it is ready, and resolves once its store node also counts toward read quorums. */
  async untilRecovered(): Promise<void> {
    await untilHealthy(this.plan.port, { timeoutMs: READY_WITHIN_MS, intervalMs: 500 });
    this.isServing = true;
    const hasCaughtUp = async (): Promise<boolean> => votes(await this.state());
    await untilNone(`host (${this.zone}) has not caught up`, READY_WITHIN_MS, async () =>
      (await hasCaughtUp().catch(() => false)) ? 0 : 1,
    );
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

/** Returns one host for each zone, with the memory of the soak. None has started yet. */
export async function limitedHosts({ programs, directory, size }: Bench, name: string): Promise<LimitedHost[]> {
  const firstPort = await freePortBlock(LOOPBACK, ZONES.length * PORTS_PER_WORKER);
  return ZONES.map((zone, index) => {
    const plan = { data: path.join(directory, name, zone), zone, port: firstPort + index * PORTS_PER_WORKER };
    return new LimitedHost(programs, plan, size.soakMemoryMb * 1e6);
  });
}

export async function formCluster(hosts: readonly LimitedHost[]): Promise<void> {
  for (const host of hosts) {
    await host.enroll(hosts[0]!);
    host.start();
  }
  await Promise.all(hosts.map((host) => host.untilRecovered()));
}

/** Restarts the hosts with a list for each user. Returns the size of a host's table, in MB. */
export async function fillHosts(
  bench: Bench,
  hosts: readonly LimitedHost[],
  users: number,
  list?: StoreFilling['list'],
): Promise<number> {
  const states = await Promise.all(hosts.map((host) => host.state()));
  await Promise.all(
    hosts.map(async (host, index) => {
      const { clusterId, node: nodeId } = states[index]!;
      const directory = host.storeDirectory;
      await host.stop('SIGTERM');
      await fillStore(bench, { directory, clusterId, nodeId, users, films: FILLED_LIST_LENGTH, lists: 'any', ring: null, list });
      dropFromCache(directory);
    }),
  );
  for (const host of hosts) host.start();
  await Promise.all(hosts.map((host) => host.untilRecovered()));
  return Math.max(...fileSizes(hosts[0]!.storeDirectory)) / 1e6;
}

/** Returns the allocated bytes of each file below a directory. Files may be deleted meanwhile. */
export function fileSizes(directory: string): number[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      const file = path.join(directory, entry.name);
      return entry.isDirectory() ? fileSizes(file) : (lstatSync(file, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
