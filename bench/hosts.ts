/** Runs a production deployment on this machine: three hosts with `triptych serve`, and TLS between them. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PORTS_PER_WORKER } from '@app/host';
import { freePortBlock } from '../libs/local-cluster/src/plan/free-ports.js';
import type { Bench } from './bench.js';
import type { StoreState } from './cluster-state.js';
import { ended, endWithBench } from './end-with-bench.js';
import type { Server } from './targets.js';

const HOST = '127.0.0.1';
const ZONES = ['a', 'b', 'c'];
const READY_WITHIN_MS = 90_000;

export interface Hosts extends Server {
  /** Runs a command on the first host, and returns its output. */
  triptych(...args: string[]): string;
  /** Like `triptych`, but does not block. */
  run(...args: string[]): Promise<unknown>;
  /** The data directory of each host. */
  readonly directories: readonly string[];
  /** Returns the state of a host's first store node. */
  state(index: number): Promise<StoreState>;
  /** Stops a host, calls `meanwhile`, and starts the host again. Resolves once it is ready. */
  restart(index: number, meanwhile?: () => unknown): Promise<void>;
}

export async function startHosts(
  { programs, directory }: Pick<Bench, 'programs' | 'directory'>,
  name: string,
  workers = 1,
): Promise<Hosts> {
  const env = { TRIPTYCH_LOG_LEVEL: 'error', ...process.env, TRIPTYCH_DRAIN_MS: '0' };
  const cli = path.join(programs, 'cli', 'main.js');
  const triptych = (...args: string[]): string =>
    execFileSync(process.execPath, [cli, ...args], { env, encoding: 'utf8', stdio: 'pipe' });
  const data = (zone: string): string => `--data=${path.join(directory, name, zone)}`;
  const firstPort = await freePortBlock(HOST, ZONES.length * workers * PORTS_PER_WORKER);
  const ports = ZONES.map((_, index) => firstPort + index * workers * PORTS_PER_WORKER);
  const children: ChildProcess[] = [];
  const start = (index: number): void => {
    children[index] = spawn(process.execPath, [path.join(programs, 'server', 'main.js'), data(ZONES[index]!)], {
      env,
      stdio: 'inherit',
    });
    endWithBench(children[index]);
  };
  const server: Hosts = {
    name,
    directories: ZONES.map((zone) => path.join(directory, name, zone)),
    run(...args) {
      const running = promisify(execFile)(process.execPath, [cli, ...args, data(ZONES[0]!)], { env });
      endWithBench(running.child);
      return running;
    },
    async state(index) {
      const token = readFileSync(path.join(server.directories[index]!, 'admin.token'), 'utf8').trim();
      const response = await fetch(`http://${HOST}:${ports[index]! + 2}/admin/state`, {
        headers: { authorization: `Bearer ${token}` },
      });
      return (await response.json()) as StoreState;
    },
    async restart(index, meanwhile) {
      await ended(children[index]!, () => children[index]!.kill());
      await meanwhile?.();
      start(index);
      await untilReady(server.urls[index]!, performance.now() + READY_WITHIN_MS);
    },
    triptych: (...args) => triptych(...args, data(ZONES[0]!)),
    urls: ports.map((port) => `http://${HOST}:${port}`),
    pids: () => ({ hosts: children.map(({ pid }) => pid!) }),
    stop: async () => void (await Promise.all(children.map((child) => ended(child, () => child.kill())))),
  };
  try {
    for (const [index, zone] of ZONES.entries()) {
      const command = index === 0 ? ['init', '--no-auth'] : ['join', server.triptych('invite')];
      triptych(...command, `--zone=${zone}`, `--advertise=${HOST}`, `--port=${ports[index]}`, `--workers=${workers}`, data(zone));
      start(index);
    }
    if (workers > 1) await server.run('status', '--wait=5m');
    const deadlineMs = performance.now() + READY_WITHIN_MS;
    for (const url of server.urls) await untilReady(url, deadlineMs);
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}

async function untilReady(url: string, deadlineMs: number): Promise<void> {
  for (; ; await delay(200)) {
    const reason = await fetch(`${url}/health/ready`).then(async (response) => (response.ok ? null : response.text()), String);
    if (reason === null) return;
    if (performance.now() > deadlineMs) throw new Error(`${url} is not ready: ${reason}`);
  }
}
