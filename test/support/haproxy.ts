/** Runs HAProxy with the configuration that is shipped in deploy/. */
import { spawn, spawnSync } from 'node:child_process';
import { createServer, type AddressInfo } from 'node:net';
import { eventually } from './local-cluster.js';

/** Why HAProxy cannot run here, or null. */
export const NO_HAPROXY: string | null = spawnSync('haproxy', ['-v']).status === 0 ? null : 'haproxy is not installed';

/** Starts HAProxy in front of the gateways of zones a, b and c, each given as `host:port`. Resolves when it is listening. */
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

export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
