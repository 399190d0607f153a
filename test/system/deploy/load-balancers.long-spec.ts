/**
 * The configurations in deploy/, in front of gateways that are ready, draining, or hang or die in the middle of a request. The
 * tests of nginx's defaults show why its configuration needs each setting.
 */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { RETRY_TOKEN_MAX_LENGTH } from '@app/list-store';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { repeatsWrites } from '../../../apps/drill/src/target/repeated-writes.js';
import { testGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { lacks } from '../../support/capability.js';
import { balancerOver, NO_HAPROXY } from '../../support/haproxy.js';
import { eventually } from '../../support/local-cluster.js';
import { NGINX_DEFAULTS, nginxOver, NO_NGINX } from '../../support/nginx.js';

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
  readonly bodies: string[];
  readonly addresses: (string | undefined)[];
  readonly server: Server;
}

function fakeGateway(): FakeGateway {
  const gateway: FakeGateway = {
    isReady: true,
    dies: false,
    hangs: false,
    received: [],
    bodies: [],
    addresses: [],
    server: createServer({ maxHeaderSize: HEADERS_MAX_BYTES }, (request, response) => {
      if (request.url === '/health/ready') return void response.writeHead(gateway.isReady ? 200 : 503).end();
      if (request.url === '/health/live') return void response.end();
      gateway.received.push(request.method!);
      request.on('data', (body) => gateway.bodies.push(String(body)));
      gateway.addresses.push(request.headers['x-forwarded-for'] as string | undefined);
      if (gateway.hangs) return;
      if (!gateway.isReady) return void response.writeHead(503).end();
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

const LACKS = { HAProxy: lacks('haproxy', NO_HAPROXY), nginx: lacks('nginx', NO_NGINX) };
const START = {
  HAProxy: balancerOver,
  nginx: nginxOver,
  defaults: (hosts: readonly string[]) => nginxOver(hosts, NGINX_DEFAULTS),
};

let gateways: FakeGateway[];
let a: FakeGateway, b: FakeGateway, c: FakeGateway;
let balancer: Awaited<ReturnType<typeof balancerOver>>;
const ask = async (method: string): Promise<number> =>
  (await fetch(`${balancer.url}/v1/users/ann/favorites`, { method, headers: { 'x-forwarded-for': '10.9.9.9' } })).status;
const clear = (): void => gateways.forEach(({ received }) => received.splice(0));

/** Each test gets its own load balancer, because a load balancer remembers which gateways failed. */
function useFakeGateways(name: keyof typeof START): void {
  beforeEach(async () => {
    [a, b, c] = [fakeGateway(), fakeGateway(), fakeGateway()];
    gateways = [a, b, c];
    await Promise.all(gateways.map(({ server }) => once(server.listen(0, '127.0.0.1'), 'listening')));
    balancer = await START[name](gateways.map(({ server }) => `127.0.0.1:${(server.address() as AddressInfo).port}`));
  });
  afterEach(async () => {
    await balancer.end();
    for (const { server } of gateways) server.close().closeAllConnections();
  });
}

async function responseTo(headers: Record<string, string>): Promise<[number | undefined, number | undefined]> {
  const request = get(`${balancer.url}/token`, { headers, agent: false, maxHeaderSize: HEADERS_MAX_BYTES });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return [response.resume().statusCode, response.headers['retry-token']?.length];
}

describe.for(['HAProxy', 'nginx'] as const)('%s', { timeout: 60_000 }, (name) => {
  beforeEach(({ skip }) => skip(LACKS[name]));
  if (!LACKS[name]) useFakeGateways(name);

  it('uses all zones, and tells gateways the true address of a device', async () => {
    for (let i = 0; i < 9; i++) expect(await ask('GET')).toBe(200);
    expect(gateways.map(({ received }) => received.length)).toEqual([3, 3, 3]);
    expect(a.addresses.at(-1)).toBe('127.0.0.1');
  });

  it('repeats a read that got no response', async () => {
    b.dies = true;
    const reads = await Promise.all(Array.from({ length: 9 }, () => ask('GET')));
    expect(new Set(reads)).toEqual(new Set([200]));
    expect(b.received.length).toBeGreaterThan(0);
  });

  it.each(['PUT', 'DELETE', 'PATCH', 'POST'])('never repeats a %s, even on a reused connection', async (method) => {
    for (let i = 0; i < 3; i++) await ask('GET');
    b.dies = true;
    clear();
    const writes: number[] = [];
    // Where the device's connection had been used before, HAProxy closes it instead of answering 502.
    for (let i = 0; i < 9; i++) writes.push(await ask(method).catch(() => 502));
    expect(gateways.flatMap(({ received }) => received)).toHaveLength(9);
    expect(b.received.length).toBeGreaterThan(0);
    expect(writes.filter((status) => status === 502)).toHaveLength(b.received.length);
  });

  it('sends a write to another gateway if it cannot connect', async () => {
    b.server.close().closeAllConnections();
    for (let i = 0; i < 6; i++) expect((await fetch(`${balancer.url}/list`, { method: 'PUT', body: 'film' })).status).toBe(200);
    expect(gateways.flatMap(({ received }) => received)).toEqual(new Array(6).fill('PUT'));
    await expect.poll(() => gateways.flatMap(({ bodies }) => bodies).join('')).toBe('film'.repeat(6));
  });

  it('keeps serving after a read has failed at every gateway', async () => {
    gateways.forEach((gateway) => (gateway.dies = true));
    expect(await ask('GET').catch(() => 502)).toBe(502);
    gateways.forEach((gateway) => (gateway.dies = false));
    expect([await ask('GET'), await ask('PUT')]).toEqual([200, 200]);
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

  it(`${name === 'nginx' ? 'closes, but cannot reset,' : 'resets'} the connection of a write whose device hangs up`, async () => {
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
    expect(socket.errored).toEqual(name === 'nginx' ? null : expect.objectContaining({ code: 'ECONNRESET' }));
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
    expect(await responseTo(headers)).toEqual([200, RETRY_TOKEN_MAX_LENGTH]);
  });

  it.runIf(name === 'nginx')('repeats a read that gets a 503, and then avoids that gateway', async () => {
    c.isReady = false;
    for (let i = 0; i < 6; i++) expect(await ask('GET')).toBe(200);
    expect(c.received.length).toBeGreaterThan(0);
    expect(c.received.length).toBeLessThan(a.received.length);
  });

  it.runIf(name === 'HAProxy')('sends nothing to a gateway that says that it is draining', async () => {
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
  });

  it.runIf(name === 'HAProxy')('uses the last gateway while two zones are down, although it is not ready', async () => {
    for (const { server } of [a, b]) server.close().closeAllConnections();
    c.isReady = false;
    let checkCount = 0;
    c.server.on('request', ({ url }) => url === '/health/ready' && checkCount++);
    await eventually(() => checkCount > 4, 30_000, 'every gateway has failed its checks');
    clear();
    for (let i = 0; i < 6; i++) await ask('GET');
    expect(c.received).toHaveLength(6);
  });
});

describe.skipIf(LACKS.nginx)('nginx with its defaults', () => {
  useFakeGateways('defaults');

  it.each(['PUT', 'DELETE'])('repeats a %s', async (method) => {
    b.dies = true;
    for (let i = 0; i < 3; i++) expect(await ask(method)).toBe(200);
    expect(gateways.flatMap(({ received }) => received)).toHaveLength(4);
  });

  it('rejects a long retry token, in a request and in a response', async () => {
    expect(await responseTo({ 'retry-token': 'x'.repeat(RETRY_TOKEN_MAX_LENGTH) })).toEqual([400, undefined]);
    expect(await responseTo({})).toEqual([502, undefined]);
  });
});

describe.for([
  ['HAProxy', false, 200],
  ['nginx', false, 200],
  ['defaults', true, 403],
] as const)('real gateways behind %s', ([name, repeats, eraseStatus]) => {
  it.skipIf(name === 'HAProxy' ? LACKS.HAProxy : LACKS.nginx)(
    `respond to a same-origin erase with ${eraseStatus}, and a drill finds ${repeats ? 'a' : 'no'} repeated write`,
    async () => {
      const gateway = await testGateway();
      onTestFinished(() => gateway.close());
      const { host } = new URL(await gateway.listen());
      const { url, end } = await START[name]([host, host, host]);
      onTestFinished(end);
      const erase = (origin: string) => fetch(`${url}/v1/users/ann/erase`, { method: 'POST', headers: { origin } });
      expect([(await erase(url)).status, (await erase('http://other.example')).status]).toEqual([eraseStatus, 403]);
      expect(await repeatsWrites({ gateways: [[url]], userPrefix: 'drill-' }, {})).toBe(repeats);
    },
  );
});
