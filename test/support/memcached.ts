/** Real memcached servers on loopback. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { lacks } from './capability.js';

export const memcachedProblem = (): string | null =>
  spawnSync('memcached', ['-V']).status === 0 ? null : 'it is not on the PATH';
export const lacksMemcached = (): boolean => lacks('memcached', memcachedProblem());

export interface Memcached {
  readonly port: number;
  readonly address: string;
  readonly pid: number;
  kill(): Promise<void>;
}

/** @param port default: a free one */
export async function startMemcached(args: readonly string[] = [], port?: number): Promise<Memcached> {
  if (port === undefined) {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    ({ port } = server.address() as AddressInfo);
    await once(server.close(), 'close');
  }
  const user = process.getuid?.() === 0 ? ['-u', 'root'] : [];
  const child = spawn('memcached', ['-l', '127.0.0.1', '-p', String(port), '-t', '1', ...user, ...args], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  while (!(await isListening(port))) {
    if (child.exitCode !== null) throw new Error(`memcached exited with code ${child.exitCode}`);
    await sleep(10);
  }
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  return { port, address: `127.0.0.1:${port}`, pid: child.pid!, kill };
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket.destroy().destroyed)).on('error', () => resolve(false));
  });
}
