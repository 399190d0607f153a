import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { eventually, localCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';

const root = path.resolve(import.meta.dirname, '../../..');

it('the example `store-node` starts a store node, writes an item, reads it back and ends', async () => {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['scripts/run.mjs', 'examples/store-node'], {
    cwd: root,
    timeout: 100_000,
  });
  expect(stdout).toBe('wrote milk: two litres\nread milk: two litres\n');
  expect(stderr.replace(/^Building .*\n/, '')).toBe('');
});

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

it('the gateway shows the rows of a Nest microservice, and earlier ones when it is down', async () => {
  const port = await freePort();
  const cluster = await localCluster({
    zones: 1,
    nodesPerZone: 1,
    environment: { ...process.env, TRIPTYCH_SERVICES: `rows=127.0.0.1:${port}` },
  });
  const home = async () => (await untilServed(() => fetch(`${cluster.gateway('a')}/v1/users/ann/home`))).json() as Promise<any>;
  const service = spawn(process.execPath, ['dist/apps/examples/rows-service.js'], {
    cwd: root,
    env: { ...process.env, TRIPTYCH_DATA: cluster.dataDirectory, PORT: String(port) },
    stdio: 'inherit',
  });
  try {
    let page: any;
    await eventually(
      async () => (page = await home()).rows?.length > 0 && page.degraded.length === 0,
      60_000,
      'the home page has rows, and lacks nothing',
    );
    const { rows } = page;
    expect(rows.map(({ title, cells }: any) => [title, cells.map(({ filmId }: any) => filmId)])).toEqual([
      ['For the holidays', ['die-hard-1988', 'home-alone-1990', 'elf-2003', 'love-actually-2003']],
    ]);

    service.kill('SIGTERM');
    await once(service, 'exit');
    // The gateway falls back to the rows that it showed last.
    const later = await home();
    expect(later.rows[0].title).toBe('For the holidays');
    expect(later.degraded).toContainEqual(expect.objectContaining({ part: 'rows', earlier: true }));
  } finally {
    service.kill('SIGKILL');
    await cluster.end();
  }
});
