/** Runs one Redis primary and two replicas on free loopback ports. Each syncs its append-only file for every write. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { ended, endWithParent } from '../../test/support/child-processes.js';

const HOST = '127.0.0.1';
const READY_WITHIN_MS = 20_000;

export interface RedisGroup {
  readonly port: number;
  readonly pids: () => number[];
  stop(): Promise<void>;
}

/** Returns why Redis cannot run here, or null if it can. */
export function whyNoRedis(): string | null {
  return spawnSync('redis-server', ['--version']).status === 0 ? null : 'redis-server is not installed';
}

export async function startRedisGroup(directory: string): Promise<RedisGroup> {
  const first = await freePortBlock(HOST, 3);
  const servers = [0, 1, 2].map((index) =>
    start(path.join(directory, `redis-${index}`), first + index, index === 0 ? null : first),
  );
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => ended(server, () => server.kill('SIGTERM'))));
  };
  try {
    await untilReplicated(first);
  } catch (error) {
    await stop();
    throw error;
  }
  return { port: first, pids: () => servers.map(({ pid }) => pid!), stop };
}

function start(directory: string, port: number, master: number | null): ChildProcess {
  mkdirSync(directory, { recursive: true });
  const settings = [
    '--port',
    String(port),
    '--bind',
    HOST,
    '--dir',
    directory,
    '--save',
    '',
    '--appendonly',
    'yes',
    '--appendfsync',
    'always',
  ];
  const replica = master === null ? [] : ['--replicaof', `${HOST} ${master}`];
  // Start the first snapshot without waiting for more replicas. All other settings are Debian's defaults.
  const server = spawn('redis-server', [...settings, ...replica, '--repl-diskless-sync-delay', '0'], { stdio: 'ignore' });
  endWithParent(server);
  return server;
}

async function untilReplicated(port: number): Promise<void> {
  const client = new Redis({ host: HOST, port, lazyConnect: false, maxRetriesPerRequest: null });
  client.on('error', () => {});
  try {
    const deadlineMs = performance.now() + READY_WITHIN_MS;
    for (;;) {
      const said = await Promise.race([client.info('replication'), delay(READY_WITHIN_MS, '')]);
      if (said.match(/state=online/g)?.length === 2) return;
      if (performance.now() > deadlineMs)
        throw new Error(`the Redis replicas did not connect within ${READY_WITHIN_MS / 1_000} s`);
      await delay(50);
    }
  } finally {
    client.disconnect();
  }
}
