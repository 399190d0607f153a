/** deploy/haproxy.cfg in front of gateways that are ready, draining, or hang or die in the middle of a request. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { RETRY_TOKEN_MAX_LENGTH } from '@app/list-store';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../support/capability.js';
import { balancerOver, NO_HAPROXY } from '../support/haproxy.js';
import { eventually } from '../support/local-cluster.js';

/** The limit of a gateway. */
const HEADERS_MAX_BYTES = 32 * 1024;
/** Longer than the timeout of a read. */
const QUIET_MS = 4_000;

interface FakeGateway {
  isReady: boolean;
  /** Loses the connection instead of answering. */
  dies: boolean;
  /** Never responds, except to health checks. */
  hangs: boolean;
  readonly received: string[];
  readonly addresses: (string | undefined)[];
  readonly server: Server;
}

function fakeGateway(): FakeGateway {
  const gateway: FakeGateway = {
    isReady: true,
    dies: false,
    hangs: false,
    received: [],
    addresses: [],
    server: createServer({ maxHeaderSize: HEADERS_MAX_BYTES }, (request, response) => {
      if (request.url === '/health/ready') return void response.writeHead(gateway.isReady ? 200 : 503).end();
      gateway.received.push(request.method!);
      gateway.addresses.push(request.headers['x-forwarded-for'] as string | undefined);
      if (gateway.hangs) return;
      if (request.url!.includes('quiet')) {
        if (request.method === 'GET') response.write('first ');
        return void setTimeout(() => response.end('last'), QUIET_MS);
      }
      if (request.url!.includes('token')) response.setHeader('retry-token', 'x'.repeat(RETRY_TOKEN_MAX_LENGTH));
      if (gateway.dies) request.socket.destroy();
      else response.end('{}');
    }),
  };
  return gateway;
}

describe.skipIf(lacks('haproxy', NO_HAPROXY))('the balancer', { timeout: 60_000 }, () => {
  const gateways = [fakeGateway(), fakeGateway(), fakeGateway()];
  const [a, b, c] = gateways as [FakeGateway, FakeGateway, FakeGateway];
  let balancer: Awaited<ReturnType<typeof balancerOver>>;
  const ask = async (method: string): Promise<number> =>
    (await fetch(`${balancer.url}/v1/users/ann/favorites`, { method, headers: { 'x-forwarded-for': '10.9.9.9' } })).status;
  const clear = (): void => gateways.forEach(({ received }) => received.splice(0));

  beforeAll(async () => {
    await Promise.all(gateways.map(({ server }) => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))));
    balancer = await balancerOver(gateways.map(({ server }) => `127.0.0.1:${(server.address() as AddressInfo).port}`));
  });
  afterAll(async () => {
    await balancer.end();
    for (const { server } of gateways) {
      server.closeAllConnections();
      server.close();
    }
  });

  it('uses all zones, and tells gateways the true address of a device', async () => {
    clear();
    for (let i = 0; i < 9; i++) expect(await ask('GET')).toBe(200);
    expect(gateways.map(({ received }) => received.length)).toEqual([3, 3, 3]);
    expect(a.addresses.at(-1)).toBe('127.0.0.1');
  });

  it('repeats a read that a gateway did not answer, and never a write', async () => {
    b.dies = true;
    clear();
    const reads = await Promise.all(Array.from({ length: 9 }, () => ask('GET')));
    expect(new Set(reads)).toEqual(new Set([200]));
    expect(b.received.length).toBeGreaterThan(0);
    clear();
    const writes: number[] = [];
    // Where the device's connection had been used before, HAProxy closes it instead of answering 502.
    for (let i = 0; i < 9; i++) writes.push(await ask('PUT').catch(() => 502));
    expect(gateways.flatMap(({ received }) => received)).toHaveLength(9);
    expect(b.received.length).toBeGreaterThan(0);
    expect(writes.filter((status) => status === 502)).toHaveLength(b.received.length);
    b.dies = false;
  });

  it('repeats a read within seconds if its gateway hangs', async () => {
    b.hangs = true;
    clear();
    const read = (): Promise<number> =>
      fetch(`${balancer.url}/v1/users/ann/favorites`, { signal: AbortSignal.timeout(15_000) }).then(
        ({ status }) => status,
        () => 0,
      );
    const statuses = await Promise.all(Array.from({ length: 80 }, read));
    b.hangs = false;
    expect(b.received.length).toBeGreaterThan(0);
    expect(statuses.filter((status) => status !== 200)).toEqual([]);
  });

  it('resets the connection of a write whose device hangs up, so that nothing is delivered later', async () => {
    gateways.forEach((gateway) => (gateway.hangs = true));
    const arrived = new Promise<IncomingMessage>((resolve) => {
      for (const { server } of gateways) server.on('request', (request) => request.method === 'PUT' && resolve(request));
    });
    const device = connect(Number(new URL(balancer.url).port), '127.0.0.1');
    device.write('PUT /v1/users/ann/favorites/heat HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n');
    const { socket } = await arrived;
    gateways.forEach((gateway) => (gateway.hangs = false));
    device.destroy();
    await eventually(() => socket.destroyed, 10_000, 'the connection to the gateway ends');
    expect(socket.errored).toMatchObject({ code: 'ECONNRESET' });
  });

  it('gives event streams, exports and writes more time than reads', async () => {
    clear();
    const textOf = async (path: string, init: RequestInit = {}): Promise<string> =>
      (await fetch(`${balancer.url}/v1/users/quiet/${path}`, init)).text();
    const paths = ['favorites/events', 'favorites/events/?include=film', 'favorites/%65vents', 'watch-later/events', 'export'];
    const streams = [...paths.map((path) => textOf(path)), textOf('news', { headers: { accept: 'text/event-stream' } })];
    const texts = await Promise.all([...streams, textOf('favorites/heat', { method: 'PUT' })]);
    expect(texts).toEqual([...streams.map(() => 'first last'), 'last']);
    expect(gateways.flatMap(({ received }) => received)).toHaveLength(texts.length);
  });

  it('passes the longest headers that a gateway accepts or sends', async () => {
    const headers = { 'x-padding': 'x'.repeat(HEADERS_MAX_BYTES - 200) };
    const request = get(`${balancer.url}/token`, { headers, agent: false, maxHeaderSize: HEADERS_MAX_BYTES });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    response.resume();
    expect([response.statusCode, response.headers['retry-token']?.length]).toEqual([200, RETRY_TOKEN_MAX_LENGTH]);
  });

  it('sends nothing to a gateway that says that it is draining', async () => {
    c.isReady = false;
    await eventually(
      async () => {
        clear();
        for (let i = 0; i < 6; i++) await ask('GET');
        return c.received.length === 0;
      },
      30_000,
      'the gateway is left alone',
    );
    clear();
    expect(await Promise.all(Array.from({ length: 6 }, () => ask('GET')))).toEqual(new Array(6).fill(200));
    expect(c.received).toEqual([]);
    c.isReady = true;
  });
});
