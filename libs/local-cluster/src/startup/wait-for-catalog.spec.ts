import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { waitForCatalog } from './wait-for-catalog.js';

const servers: Server[] = [];
afterEach(() => servers.splice(0).forEach((server) => void server.close()));

/**
 * Starts a fake gateway. Each request for its genres reports one more film, and its home page is degraded until the third
 * request.
 */
async function gateway(): Promise<{ url: string; asked: string[] }> {
  const asked: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    asked.push(url);
    const count = asked.filter((each) => each === url).length;
    response.end(
      JSON.stringify(url === '/v1/genres' ? { items: [{ count: 1 }, { count }] } : { degraded: count < 3 ? ['rows'] : [] }),
    );
  });
  servers.push(server.listen(0, '127.0.0.1'));
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

it('waits until each gateway knows the films and shows a whole page', async () => {
  const [a, b] = [await gateway(), await gateway()];
  await waitForCatalog([a.url, b.url], 5, new AbortController().signal);
  expect([a.asked.length, b.asked.length]).toEqual([8, 8]);
});

it('ends with the start of the cluster', async () => {
  const interrupt = new AbortController();
  const { url, asked } = await gateway();
  const waiting = waitForCatalog([url], Infinity, interrupt.signal);
  interrupt.abort();
  await waiting;
  expect(asked.length).toBeLessThanOrEqual(2);
});
