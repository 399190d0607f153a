import { get, type IncomingMessage } from 'node:http';
import { DEFAULT_SETTINGS, LiveSettings, type OwnSettings } from '@app/settings';
import { afterEach, describe, expect, it } from 'vitest';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { addressOf } from './fair-use.js';

const limitedTo = (limits: Partial<OwnSettings>) => new LiveSettings({ ...DEFAULT_SETTINGS, ...limits });

let gateway: TestGateway;
afterEach(() => gateway?.close());

/** Sends `count` requests without advancing the clock. Returns the number of responses by status. */
async function send(count: number, authorization: string, method = 'GET'): Promise<Record<number, number>> {
  const statuses: Record<number, number> = {};
  for (let request = 0; request < count; request++) {
    const { status } = await gateway.ask(method, '/v1/users/ann/favorites', { headers: { authorization } });
    statuses[status] = (statuses[status] ?? 0) + 1;
  }
  return statuses;
}

describe('a user who asks too much', () => {
  it('gets 429 and is told when to come back, and leaves the others alone', async () => {
    gateway = await testGateway({ ...knownCallers(), settings: limitedTo({ userLimit: 2 }) });
    expect(await send(15, 'ann')).toEqual({ 200: 11, 429: 4 });
    const refused = await gateway.ask('PUT', '/v1/users/ann/favorites/heat-1995', {
      headers: { authorization: 'ann', 'retry-token': 'mine' },
    });
    expect([refused.status, refused.body.code, refused.headers['retry-after'], refused.headers['retry-token']]).toEqual([
      429,
      'TOO_MANY_REQUESTS',
      '1',
      'mine',
    ]);
    expect((await gateway.ask('GET', '/v1/users/bob/favorites', { headers: { authorization: 'bob' } })).status).toBe(200);
    expect(await send(15, 'recommender service')).toEqual({ 200: 15 });
    gateway.clock.advance(60_000);
    expect(await send(15, 'ann', 'HEAD')).toEqual({ 200: 11, 429: 4 });
    gateway.clock.advance(1_000);
    expect(await send(3, 'ann')).toEqual({ 200: 2, 429: 1 });
  });

  it('is refused before a route is looked for, and its refused requests do not count', async () => {
    gateway = await testGateway({ ...knownCallers(), settings: limitedTo({ userLimit: 2 }) });
    const url = await gateway.listen();
    const statusOf = async (path: string, authorization = 'ann'): Promise<number> =>
      (await fetch(`${url}/v1/${path}`, { headers: { authorization } })).status;
    expect(await statusOf('nothing')).toBe(404);
    for (let request = 0; request < 11; request++) expect(await statusOf('users/ann/favorites')).toBe(200);
    for (let request = 0; request < 20; request++) expect(await statusOf('nothing')).toBe(429);
    expect([await statusOf('nothing', 'bob'), await statusOf('nothing', 'recommender service')]).toEqual([404, 404]);
    gateway.clock.advance(1_000);
    expect([
      await statusOf('users/ann/favorites'),
      await statusOf('users/ann/favorites'),
      await statusOf('users/ann/favorites'),
    ]).toEqual([200, 200, 429]);
  });

  it('has 20 event streams, and is asked to come back for another as an EventSource understands it', async () => {
    gateway = await testGateway({ ...knownCallers(), settings: limitedTo({ userLimit: 100 }) });
    const url = `${await gateway.listen()}/v1/users/ann/favorites/events`;
    const listen = () => new EventListener(url, { authorization: 'ann' });
    const listeners = Array.from({ length: 20 }, listen);
    await until(() => listeners.every(({ events }) => events.length === 1));
    const refused = listen();
    await until(() => refused.ending !== null);
    expect([refused.status, refused.received]).toEqual([200, ['unavailable TOO_MANY_REQUESTS']]);
    listeners.pop()!.disconnect();
    await until(() => gateway.store.watchers === 19);
    const next = listen();
    await until(() => next.events.length === 1);
    expect(next.events[0]!.event).toBe('list');
    for (const each of [...listeners, next]) each.disconnect();
    await until(() => gateway.store.watchers === 0);
  });
});

it('counts event streams by their route, however it is written, and no film that is called events', async () => {
  gateway = await testGateway({ ...knownCallers(), settings: limitedTo({ userLimit: 100 }) });
  const url = `${await gateway.listen()}/v1/users/ann/favorites`;
  const listen = (name: string) => new EventListener(`${url}/${name}`, { authorization: 'ann' });
  const listeners = Array.from({ length: 20 }, (_, at) => listen(at % 2 === 0 ? 'events' : '%65vents'));
  await until(() => listeners.every(({ events }) => events.length === 1));
  const refused = listen('%65vents');
  await until(() => refused.events.length === 1);
  expect(refused.received).toEqual(['unavailable TOO_MANY_REQUESTS']);
  expect((await fetch(`${url}/events`, { method: 'PUT', headers: { authorization: 'ann' } })).status).toBe(200);
  for (const each of listeners) each.disconnect();
  await until(() => gateway.store.watchers === 0);
});

it('an address has one limit, however the path is written', async () => {
  gateway = await testGateway({ ...knownCallers(), settings: limitedTo({ addressLimit: 1 }) });
  const { port, origin } = new URL(await gateway.listen());
  const statuses: number[] = [];
  for (const prefix of ['/v1', '/%761', '/v%31', `${origin}/v1`, '/v1', '/%761', '/%76%31', `${origin}/%761`]) {
    statuses.push(
      await new Promise((resolve, reject) => {
        const request = get(
          { host: '127.0.0.1', port, path: `${prefix}/users/ann/favorites`, headers: { authorization: 'ann' } },
          (answer) => resolve(answer.resume().statusCode!),
        );
        request.on('error', reject);
      }),
    );
  }
  expect(statuses).toEqual([200, 200, 200, 200, 200, 200, 429, 429]);
});

it('an address that asks too much is refused before its token is looked at', async () => {
  gateway = await testGateway({
    ...knownCallers(),
    settings: limitedTo({ addressLimit: 1 }),
    environment: { TRIPTYCH_ADDRESS_HEADER: 'x-forwarded-for' },
  });
  const url = await gateway.listen();
  const statusOf = async (address: string, authorization = '', path = '/v1/users/ann/favorites'): Promise<number> =>
    (await fetch(url + path, { headers: { authorization, 'x-forwarded-for': address } })).status;
  const statuses: number[] = [];
  for (let request = 0; request < 8; request++) statuses.push(await statusOf('1.1.1.1, 203.0.113.7'));
  expect(statuses).toEqual([401, 401, 401, 401, 401, 401, 429, 429]);
  expect(await statusOf('203.0.113.7', 'ann')).toBe(429);
  expect(await statusOf('203.0.113.7, 203.0.113.8', 'ann')).toBe(200);
  expect(await statusOf('203.0.113.7', '', '/health/live')).toBe(200);
});

it('devices behind a load balancer that appends its own address have separate limits', async () => {
  gateway = await testGateway({
    settings: limitedTo({ addressLimit: 1 }),
    environment: { TRIPTYCH_ADDRESS_HEADER: 'x-forwarded-for', TRIPTYCH_TRUSTED_PROXIES: '2' },
  });
  const url = `${await gateway.listen()}/v1/users/ann/favorites`;
  const statusOf = async (addresses: string): Promise<number> =>
    (await fetch(url, { headers: { 'x-forwarded-for': addresses } })).status;
  const statuses: number[] = [];
  for (let forged = 0; forged < 7; forged++) statuses.push(await statusOf(`10.0.0.${forged}, 203.0.113.7, 198.51.100.1`));
  expect(statuses).toEqual([200, 200, 200, 200, 200, 200, 429]);
  expect(await statusOf('203.0.113.8, 198.51.100.1')).toBe(200);
  expect(await statusOf('203.0.113.7'), 'a request that skipped a proxy').toBe(429);
});

it('trusted proxies need the header that they write', async () => {
  gateway = await testGateway();
  await expect(testGateway({ environment: { TRIPTYCH_TRUSTED_PROXIES: '2' } })).rejects.toThrow(/TRIPTYCH_ADDRESS_HEADER/);
});

it.each([
  ['192.0.2.1', '192.0.2.1'],
  ['::ffff:192.0.2.1', '192.0.2.1'],
  ['2001:db8:0:12::1', '2001:db8:0:12'],
  ['2001:0DB8:0000:0012:aaaa:bbbb:cccc:dddd', '2001:db8:0:12'],
  ['2001:db8::7', '2001:db8:0:0'],
  ['fe80::1%eth0', 'fe80:0:0:0'],
  ['::1', '0:0:0:0'],
])('%s counts as %s', (remoteAddress, expected) => {
  expect(addressOf({ headers: {}, socket: { remoteAddress } } as unknown as IncomingMessage)).toBe(expected);
});

it.each([
  ['203.0.113.7', '203.0.113.7'],
  ['203.0.113.7:51234', '203.0.113.7'],
  ['198.51.100.1:80, 203.0.113.7:51234', '203.0.113.7'],
  ['::ffff:203.0.113.7', '203.0.113.7'],
  ['[::ffff:203.0.113.7]:51234', '203.0.113.7'],
  ['[2001:db8:0:12::1]', '2001:db8:0:12'],
  ['[2001:db8:0:12::1]:51234', '2001:db8:0:12'],
  ['2001:db8:0:12::1', '2001:db8:0:12'],
  ['for=198.51.100.1, proto=https;For="203.0.113.7:51234";by=10.0.0.1', '203.0.113.7'],
  ['for="[2001:db8:0:12::1]:51234"', '2001:db8:0:12'],
  ['', '192.0.2.1'],
])('%s, passed by a load balancer, counts as %s', (passed, expected) => {
  const request = { headers: { 'x-forwarded-for': passed }, socket: { remoteAddress: '192.0.2.1' } };
  expect(addressOf(request as unknown as IncomingMessage, 'x-forwarded-for')).toBe(expected);
});
