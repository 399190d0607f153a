/** Starts a private Redis server for a test, on a free loopback port. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';

const HOST = '127.0.0.1';
const TRIES = 5;

/** The reason why Redis is unavailable, or null if it is installed. Tests pass it to `lacks('redis', NO_REDIS)`. */
export const NO_REDIS =
  spawnSync('redis-server', ['--version']).error === undefined ? null : 'there is no redis-server: install redis-server';

export interface RedisServer {
  readonly port: number;
  stop(): Promise<void>;
}

/** @param settings additional arguments for redis-server */
export async function startRedis(...settings: readonly string[]): Promise<RedisServer> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await startRedisAt(await freePort(), ...settings);
    } catch (error) {
      // Another process may have taken the port.
      if (attempt === TRIES) throw error;
    }
  }
}

export async function startRedisAt(port: number, ...settings: readonly string[]): Promise<RedisServer> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-redis-'));
  const server = spawn('redis-server', ['--port', String(port), '--bind', HOST, '--dir', directory, '--save', '', ...settings], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(server, 'exit').finally(() => rmSync(directory, { recursive: true }));
  const isReady = await Promise.race([saysReady(server.stdout), exited.then(() => false)]);
  if (!isReady) throw new Error(`redis-server did not start at port ${port}`);
  const stop = async (): Promise<void> => {
    server.kill('SIGTERM');
    await exited;
  };
  return { port, stop };
}

async function saysReady(output: NodeJS.ReadableStream): Promise<boolean> {
  let said = '';
  for await (const chunk of output) {
    said += String(chunk);
    if (!said.includes('Ready to accept connections')) continue;
    break;
  }
  return said.includes('Ready to accept connections');
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}
