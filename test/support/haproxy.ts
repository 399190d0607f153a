/** Runs HAProxy with the configuration that is shipped in deploy/. */
import { spawn, spawnSync } from 'node:child_process';
import { createServer, type AddressInfo } from 'node:net';
import { eventually } from './local-cluster.js';

/** Why this machine cannot run it; null if it can. For `lacks('haproxy', NO_HAPROXY)`. */
export const NO_HAPROXY: string | null = spawnSync('haproxy', ['-v']).status === 0 ? null : 'haproxy is not installed';

/** @param gateways host and port of those of zone a, b and c   @returns its URL, once it listens, and a function that ends it */
export async function balancerOver([a, b, c]: readonly string[]): Promise<{ url: string; end: () => Promise<void> }> {
  const balancer = `127.0.0.1:${await freePort()}`;
  const child = spawn('haproxy', ['-db', '-f', 'deploy/haproxy.cfg'], {
    env: { ...process.env, BALANCER: balancer, GATEWAY_A: a, GATEWAY_B: b, GATEWAY_C: c },
    stdio: 'ignore',
  });
  const exited = new Promise((resolve) => child.once('exit', resolve));
  const url = `http://${balancer}`;
  let isOver = false;
  void exited.then(() => (isOver = true));
  await eventually(
    async () => isOver || (await fetch(`${url}/health/live`).catch(() => null)) !== null,
    30_000,
    'HAProxy listens',
  );
  if (isOver) throw new Error(`haproxy ended with ${child.exitCode}: run it by hand to see why`);
  return {
    url,
    end: async () => {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
