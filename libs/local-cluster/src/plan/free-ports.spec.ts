import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { firstUnusablePort, freePortBlock, BLOCKED_BY_FETCH } from './free-ports.js';

const HOST = '127.0.0.1';

it('finds a free block of ports below those of outgoing connections', async () => {
  const base = await freePortBlock(HOST, 19);
  expect(base).toBeGreaterThanOrEqual(10_000);
  expect(base + 19).toBeLessThanOrEqual(32_000);
  const ports = Array.from({ length: 19 }, (_, index) => base + index);
  // Check a second time, because a check must not leave the ports occupied.
  expect(await firstUnusablePort(HOST, ports)).toBeNull();
  expect(await firstUnusablePort(HOST, ports)).toBeNull();
});

it('names a port that is in use', async () => {
  const holder = createServer().listen(0, HOST);
  await once(holder, 'listening');
  const { port } = holder.address() as AddressInfo;
  const free = await freePortBlock(HOST, 2);
  expect(await firstUnusablePort(HOST, [free, port, free + 1])).toEqual({ port, reason: 'is in use' });
  // The ports that were checked before the occupied one are free again.
  expect(await firstUnusablePort(HOST, [free, free + 1])).toBeNull();
  holder.close();
});

it('rejects every port that fetch blocks', async () => {
  for (const port of BLOCKED_BY_FETCH) {
    await expect(fetch(`http://${HOST}:${port}`)).rejects.toMatchObject({ cause: { message: 'bad port' } });
    expect(await firstUnusablePort(HOST, [port])).toEqual({ port, reason: 'cannot be used: browsers and fetch block it' });
  }
});

it('never returns a port twice, although nothing listens on the earlier blocks', async () => {
  const ports = [];
  for (let block = 0; block < 50; block++) {
    const base = await freePortBlock(HOST, 50);
    ports.push(...Array.from({ length: 50 }, (_, index) => base + index));
  }
  expect(new Set(ports).size).toBe(ports.length);
});
