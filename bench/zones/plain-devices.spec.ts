import { once } from 'node:events';
import { Agent, createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { PlainDevices } from './plain-devices.js';

const servers: Server[] = [];
afterEach(() => servers.splice(0).forEach((server) => server.close().closeAllConnections()));

/** Runs one device against two zones that share their lists, until two adds are acknowledged. */
async function twoAdds(respond: (attempt: number, film: string) => 'stores' | 'forgets' | 'fails' | 'hangs') {
  const stored = new Set<string>();
  const zonesTried: number[] = [];
  const urls = await Promise.all(
    [0, 1].map(async (zone) => {
      const server = createServer(({ method, url }, response) => {
        if (method === 'GET') return void response.end(JSON.stringify({ items: [...stored].map((filmId) => ({ filmId })) }));
        const film = url!.split('/').at(-1)!;
        const action = respond(zonesTried.push(zone), film);
        if (action === 'stores') stored.add(film);
        if (action !== 'hangs') response.writeHead(action === 'fails' ? 503 : 200).end('down');
      });
      servers.push(server);
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    }),
  );
  const films = Array.from({ length: 20 }, (_, index) => `film-${index}`);
  const devices = new PlainDevices({ count: 1, urls, films, prefix: 'test', newAgent: () => new Agent() });
  await vi.waitUntil(() => devices.adds.length >= 2, 20_000);
  await devices.stop(20_000);
  return { first: devices.adds[0]!, zonesTried, lost: await devices.lostAdds(urls[0]!) };
}

it('a device leaves a silent zone, and the wait counts toward its add', async () => {
  const { first, zonesTried, lost } = await twoAdds((attempt) => (attempt === 1 ? 'hangs' : 'stores'));
  expect(zonesTried.slice(0, 2)).toEqual([0, 1]);
  expect(first.tookMs).toBeGreaterThan(450);
  expect(lost).toEqual([]);
});

it('an add that fails in every zone counts as failed', async () => {
  const { first } = await twoAdds((attempt) => (attempt <= 2 ? 'fails' : 'stores'));
  expect(first.failure).toBe('503 down');
});

it('an acknowledged add that is missing from its list counts as lost', async () => {
  const { lost } = await twoAdds((_, film) => (film === 'film-1' ? 'forgets' : 'stores'));
  expect(lost.map(({ film }) => film)).toEqual(['film-1']);
});
