/** Runs nginx with the configuration that is shipped in deploy/, or with another one of the same form. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePort } from './haproxy.js';
import { eventually } from './local-cluster.js';

/** Why nginx cannot run here, or null. */
export const NO_NGINX: string | null = spawnSync('nginx', ['-v']).status === 0 ? null : 'nginx is not installed';

/** The shortest configuration that balances across three gateways. */
export const NGINX_DEFAULTS = `
  upstream triptych { server a.example:3000; server b.example:3000; server c.example:3000; }
  server { listen 80; location / { proxy_pass http://triptych; } }`;

/** Starts nginx in front of the gateways of zones a, b and c, each given as `host:port`. Resolves when it is listening. */
export async function nginxOver(
  gateways: readonly string[],
  configuration: string = readFileSync('deploy/nginx.conf', 'utf8'),
): Promise<{ url: string; end: () => Promise<void> }> {
  const address = `127.0.0.1:${await freePort()}`;
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-nginx-'));
  chmodSync(directory, 0o755);
  const site = configuration
    .replace('listen 80;', `listen ${address};`)
    .replaceAll(/([abc])\.example:3000/g, (_, zone: string) => gateways['abc'.indexOf(zone)]!);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ');
  const file = path.join(directory, 'nginx.conf');
  writeFileSync(file, `daemon off; master_process off; pid pid; events {} http { access_log off; ${paths}\n${site} }`);
  const child = spawn('nginx', ['-p', directory, '-c', file, '-e', 'error.log'], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  const url = `http://${address}`;
  await eventually(
    async () => child.exitCode !== null || (await fetch(`${url}/health/live`).catch(() => null)) !== null,
    30_000,
    'nginx listens',
  );
  if (child.exitCode !== null) throw new Error(readFileSync(path.join(directory, 'error.log'), 'utf8'));
  return {
    url,
    end: async () => {
      child.kill('SIGKILL');
      await exited;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
