/** Conditional requests and `Cache-Control`. test/system/engines/list-reads.spec.ts tests a 304 against a stale replica. */
import * as fc from 'fast-check';
import { of, throwError } from 'rxjs';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { serviceContext, TriptychError } from '@app/contracts';
import { aFilm, catalogWrites } from '@app/films/testing';
import { CatalogReader } from '@app/films/services';
import { defineEndpoint } from '../../../../apps/gateway/src/endpoint-api/endpoint.js';
import { EndpointsModule } from '../../../../apps/gateway/src/endpoint-api/endpoints.module.js';
import { ownLists } from '../access/policy.js';
import { IdentityProvider } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { askOverTime, type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { entityTagOf, isTagListed } from './entity-tags.js';

const LIST = '/v1/users/ann/favorites';
const CATALOG = [
  '/v1/films',
  '/v1/films/heat',
  '/v1/films?ids=heat',
  '/v1/films?search=heat',
  '/v1/films/heat/similar',
  '/v1/genres',
];
const context = serviceContext('test', Infinity);
const OWN = {
  method: 'GET',
  path: 'v1/own',
  tag: 'test',
  summary: 'For a test',
  output: z.any(),
  deadlineMs: 300,
  cache: 'private',
} as const;
const own = defineEndpoint({
  ...OWN,
  inputs: { query: z.strictObject({ missing: z.string().optional() }) },
  respond: (_, { query: { missing } }) => of({ degraded: missing === undefined ? [] : [missing] }),
});

let gateway: TestGateway;
beforeAll(async () => {
  gateway = await testGateway({
    imports: [EndpointsModule.forFeature(own)],
    environment: { TRIPTYCH_CORS: 'https://tv.example' },
  });
  for (const write of catalogWrites([aFilm('heat')])) gateway.store.write(write, context).subscribe();
  for (let film = 0; film < 200; film++) gateway.services.favorites.add({ user: 'ann', film: `f${film}` }, context).subscribe();
  gateway.app.get(CatalogReader).following$.subscribe();
  gateway.clock.advance(100);
});
afterAll(() => gateway.close());

const get = (url: string, headers = {}, over = gateway): Promise<Reply> => askOverTime(over, url, { headers });
const matching = ({ headers }: Reply) => ({ 'if-none-match': headers['etag']! });

it.each([LIST, `${LIST}/f1`, `${LIST}?ids=f1`, '/v1/users/ann/ratings', '/v1/users/ann/bookmarks', '/v1/own', ...CATALOG])(
  '%s responds to its own tag with a 304 that has the headers of the 200 and no content',
  async (url) => {
    const first = await get(url);
    const { 'content-type': _, 'content-length': __, 'trace-id': ___, date: ____, ...kept } = first.headers;
    const again = await get(url, matching(first));
    expect(kept['cache-control']).toBe(CATALOG.includes(url) ? 'public, max-age=5' : 'private, no-cache');
    expect([again.status, again.text]).toEqual([304, '']);
    const time = CATALOG.includes(url) ? {} : { 'gateway-time': expect.any(String) };
    expect(again.headers).toEqual({ ...kept, ...time, 'trace-id': expect.any(String), date: expect.any(String) });
  },
);

it.each(CATALOG.slice(0, -1))('%s has a session token only if no shared cache may store it', async (url) => {
  const open = await get(url);
  const session = { 'session-token': (await get(LIST)).headers['session-token']! };
  for (const { headers } of [open, await get(url, matching(open)), await get(url, { 'session-token': '' })])
    expect([headers['cache-control'], headers['session-token']]).toEqual(['public, max-age=5', '']);
  expect((await get(url, session)).headers['session-token']).toMatch(/^[\w-]{20,}$/);
});

it('compares lists of tags weakly', async () => {
  const tag = (await get(LIST)).headers['etag']!;
  const statusOf = async (value: string): Promise<number> => (await get(LIST, { 'if-none-match': value })).status;
  for (const value of ['*', tag.slice(2), `"a,b" , ,${tag}`]) expect([value, await statusOf(value)]).toEqual([value, 304]);
  for (const value of ['', '"*"', '"a,*,b"', tag.slice(3, -1), `${tag}x`])
    expect([value, await statusOf(value)]).toEqual([value, 200]);
  await fc.assert(fc.property(fc.string(), (text) => isTagListed(text, entityTagOf('body')) === (text.trim() === '*')));
});

it('has one tag for all gateways, encodings and methods, which changes with the list', async () => {
  const other = await testGateway({
    store: gateway.store,
    clock: gateway.clock,
    environment: { TRIPTYCH_NODE_ID: 'gateway-b', TRIPTYCH_ZONE: 'zone-b' },
  });
  onTestFinished(() => other.close());
  const url = `${LIST}?limit=150`;
  const headers = { ...matching(await get(url, {}, other)), 'accept-encoding': 'gzip', origin: 'https://tv.example' };
  const address = await gateway.listen();
  const seen = async (method: string): Promise<unknown[]> => {
    const response = await fetch(address + url, { method, headers });
    expect(response.headers.get('vary')).toBe('Origin, Authorization, Accept-Encoding');
    expect(response.headers.get('access-control-expose-headers')).toContain('ETag');
    await response.arrayBuffer();
    return [response.status, response.headers.get('content-encoding'), response.headers.has('content-length')];
  };
  for (const method of ['GET', 'HEAD']) expect(await seen(method)).toEqual([304, null, false]);
  // This film is not on the page, but it changes the total.
  await gateway.ask('PUT', `${LIST}/heat`);
  for (const method of ['GET', 'HEAD']) expect(await seen(method)).toEqual([200, 'gzip', true]);
});

it('lets no cache store a degraded response, an error, or the response of another route', async () => {
  await get('/v1/films?ids=heat');
  const failure$ = throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
  const list = gateway.store.list.bind(gateway.store);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(gateway.store, 'get').mockReturnValue(failure$);
  vi.spyOn(gateway.store, 'list').mockImplementation((request, call) =>
    request.table === 'catalog' ? failure$ : list(request, call),
  );
  gateway.clock.advance(61_000);
  const urls = [`${LIST}?include=film`, '/v1/own?missing=row', '/v1/users/ann/home', '/v1/films?ids=heat', `${LIST}/f1`];
  const replies = await Promise.all(urls.map((url) => get(url, { 'if-none-match': '*' })));
  expect(replies.map(({ status }) => status)).toEqual([200, 200, 200, 200, 503]);
  for (const { headers } of replies) expect([headers['cache-control'], headers['etag']]).toEqual(['no-store', undefined]);
});

it("keeps a catalog response out of shared caches if it depends on the caller's session or credentials", async () => {
  const session = (await get(LIST)).headers['session-token']!;
  expect((await get('/v1/films/heat')).headers['vary']).toBe('Origin, Authorization, Session-Token, Consistency');
  for (const headers of [{ 'session-token': session }, { authorization: 'Bearer x' }, { cookie: 'a=b' }])
    expect((await get('/v1/films/heat', headers)).headers['cache-control']).toBe('private, max-age=5');
  expect((await get('/v1/films/heat', { consistency: 'all' })).headers['cache-control']).toBe('private, no-cache');
});

it('checks access before it compares tags', async () => {
  const provider = await IdentityProvider.withKey(gateway.clock);
  const locked = await testGateway({
    store: gateway.store,
    clock: gateway.clock,
    ...(await provider.lock()),
    accessPolicy: ownLists,
  });
  onTestFinished(() => locked.close());
  const bob = { authorization: `Bearer ${await provider.tokenFor('bob')}` };
  const statusOf = async (url: string, headers = {}): Promise<number> =>
    (await locked.ask('GET', url, { headers: { ...headers, 'if-none-match': '*' } })).status;
  expect([await statusOf('/v1/films/heat'), await statusOf(LIST, bob), await statusOf('/v1/films/heat', bob)]).toEqual([
    401, 403, 304,
  ]);
});

it('rejects a cached endpoint that is not a GET', () => {
  expect(() => defineEndpoint({ ...OWN, method: 'POST', inputs: {}, respond: () => of({}) })).toThrow('cannot be cached');
});
