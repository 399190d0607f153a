/** Runs a production deployment on this machine: three hosts with `triptych serve`, and TLS between them. */
import type { ChildProcess } from 'node:child_process';
import path from 'node:path';
import { PORTS_PER_WORKER } from '@app/host';
import { freePortBlock } from '../libs/local-cluster/src/plan/free-ports.js';
import { ended, endWithParent } from '../test/support/child-processes.js';
import { type HostPlan, Launcher, LOOPBACK, untilHealthy, urlOf } from '../test/support/hosts/launcher.js';
import type { Bench } from './bench.js';
import { type StoreState, untilNone } from './cluster-state.js';
import type { Server } from './targets.js';

const ZONES = ['a', 'b', 'c'];
const READY_WITHIN_MS = 90_000;
const JOINED_WITHIN_MS = 15 * 60_000;

export interface Hosts extends Server {
  /** Runs a command on the first host, and returns its output. */
  triptych(...args: string[]): Promise<string>;
  /** The data directory of each host. */
  readonly directories: readonly string[];
  /** Returns the state of a host's first store node. */
  state(index: number): Promise<StoreState>;
  changeSettings(set: Readonly<Record<string, string>>): Promise<void>;
  /** Adds a host to each zone, and resolves once the rows have moved. `urls` and `directories` grow in place. */
  grow(): Promise<void>;
  /** Stops a host, calls `meanwhile`, and starts the host again. Resolves once it is ready. */
  restart(index: number, meanwhile?: () => unknown): Promise<void>;
}

export async function startHosts(
  { programs, directory }: Pick<Bench, 'programs' | 'directory'>,
  name: string,
  workers = 1,
): Promise<Hosts> {
  const env = { TRIPTYCH_LOG_LEVEL: 'error', ...process.env, TRIPTYCH_DRAIN_MS: '0' };
  const launcher = new Launcher({ programs, env });
  const plans: HostPlan[] = [];
  const [urls, directories]: [string[], string[]] = [[], []];
  const children: ChildProcess[] = [];
  const start = (index: number): void => {
    children[index] = launcher.spawn(launcher.serveCommand(plans[index]!.data), { stdio: 'inherit' });
    endWithParent(children[index]);
  };
  const untilReady = ({ port }: HostPlan): Promise<void> => untilHealthy(port, { timeoutMs: READY_WITHIN_MS });
  const untilMembers = (): Promise<void> =>
    untilNone('store nodes have not joined', JOINED_WITHIN_MS, async () => {
      const { members } = (await server.state(0)).store.membership;
      return plans.length * workers - members.length;
    });
  const server: Hosts = {
    name,
    directories,
    async grow() {
      const step = plans.length / ZONES.length;
      const firstPort = await freePortBlock(LOOPBACK, ZONES.length * workers * PORTS_PER_WORKER);
      for (const [index, zone] of ZONES.entries()) {
        const data = path.join(directory, name, step === 0 ? zone : `${zone}${step + 1}`);
        const plan = { data, zone, port: firstPort + index * workers * PORTS_PER_WORKER, workers };
        plans.push(plan);
        urls.push(urlOf(plan.port));
        directories.push(data);
        await launcher.enroll(plan, plans[0]!.data);
        start(plans.length - 1);
      }
      if (workers > 1) await server.triptych('status', '--wait=5m');
      await Promise.all(plans.map(untilReady));
      if (step > 0) await untilMembers();
    },
    state: (index) => launcher.storeState(plans[index]!),
    changeSettings: (set) => launcher.changeSettings(plans[0]!, set),
    async restart(index, meanwhile) {
      await ended(children[index]!, () => children[index]!.kill());
      await meanwhile?.();
      start(index);
      await untilReady(plans[index]!);
    },
    triptych: (...args) => launcher.triptych(...args, '--data', plans[0]!.data),
    urls,
    pids: () => ({ hosts: children.map(({ pid }) => pid!) }),
    stop: async () => {
      await Promise.all(children.map((child) => ended(child, () => child.kill())));
    },
  };
  try {
    await server.grow();
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}
