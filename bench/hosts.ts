/** Runs a production deployment on this machine: three hosts with `triptych serve`, and TLS between them. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { PORTS_PER_WORKER } from '@app/host';
import { freePortBlock } from '../libs/local-cluster/src/plan/free-ports.js';
import type { Bench } from './bench.js';
import { ended, endWithBench } from './end-with-bench.js';
import type { Server } from './targets.js';

const HOST = '127.0.0.1';
const ZONES = ['a', 'b', 'c'];
const READY_WITHIN_MS = 90_000;

export interface Hosts extends Server {
  /** Runs a command on the first host, and returns its output. */
  triptych(...args: string[]): string;
}

export async function startHosts(
  { programs, directory }: Pick<Bench, 'programs' | 'directory'>,
  name: string,
  workers = 1,
): Promise<Hosts> {
  const env = { TRIPTYCH_LOG_LEVEL: 'error', ...process.env, TRIPTYCH_DRAIN_MS: '0' };
  const triptych = (...args: string[]): string =>
    execFileSync(process.execPath, [path.join(programs, 'cli', 'main.js'), ...args], { env, encoding: 'utf8', stdio: 'pipe' });
  const data = (zone: string): string => `--data=${path.join(directory, name, zone)}`;
  const firstPort = await freePortBlock(HOST, ZONES.length * workers * PORTS_PER_WORKER);
  const ports = ZONES.map((_, index) => firstPort + index * workers * PORTS_PER_WORKER);
  const children: ChildProcess[] = [];
  const server: Hosts = {
    name,
    triptych: (...args) => triptych(...args, data(ZONES[0]!)),
    urls: ports.map((port) => `http://${HOST}:${port}`),
    pids: () => ({ hosts: children.map(({ pid }) => pid!) }),
    stop: async () => void (await Promise.all(children.map((child) => ended(child, () => child.kill())))),
  };
  try {
    for (const [index, zone] of ZONES.entries()) {
      const command = index === 0 ? ['init', '--no-auth'] : ['join', server.triptych('invite')];
      triptych(...command, `--zone=${zone}`, `--advertise=${HOST}`, `--port=${ports[index]}`, `--workers=${workers}`, data(zone));
      children.push(spawn(process.execPath, [path.join(programs, 'server', 'main.js'), data(zone)], { env, stdio: 'inherit' }));
      endWithBench(children.at(-1)!);
    }
    if (workers > 1) server.triptych('status', '--wait=5m');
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
