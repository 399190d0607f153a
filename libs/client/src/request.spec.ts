import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checkPath } from './check.js';
import type { ClientError } from './client-error.js';
import { createClient } from './index.js';
import { answer, lost, OURS, problem, refused, type Reply, ScriptedGateways } from './testing/scripted-gateways.js';

const NOTES = '/v1/users/ann/notes';
const failingOnce = (reply: Reply) =>
  new ScriptedGateways((_request, _gateway, attempt) => (attempt === 1 ? reply : answer(200)));

describe('a request to a custom route', () => {
  it('has the session, the query, the headers and the body, and follows no redirect', async () => {
    const gateways = new ScriptedGateways(({ method }) =>
      method === 'GET' ? answer(200, {}, { 'session-token': 's1' }) : answer(201, [1]),
    );
    const { client } = gateways;
    await gateways.settle(client.home());
    const options = { query: { 'a b': 'c&d', none: null }, headers: { 'X-Team': 'tv' }, body: { text: 'hi' } };
    expect(await gateways.settle(client.request('POST', `${NOTES}?x=1`, options))).toEqual([1]);
    expect(gateways.sent[1]!.request).toEqual({
      method: 'POST',
      path: `${NOTES}?x=1&a%20b=c%26d`,
      headers: { 'x-team': 'tv', 'session-token': 's1', 'write-expires': '0' },
      body: '{"text":"hi"}',
      redirect: 'manual',
    });
  });

  it.each([
    [answer(202, '', OURS), undefined],
    [answer(200, '0', OURS), 0],
    [answer(200, 'null', OURS), null],
    [answer(200, '12', { ...OURS, 'content-type': 'text/plain' }), '12'],
  ])('returns any kind of body', async (reply, value) => {
    const gateways = failingOnce(reply);
    expect(await gateways.settle(gateways.client.request('GET', NOTES))).toBe(value);
  });

  it.each<[string, Reply]>([
    ['the connection broke', lost],
    ['the gateway is silent', 'never'],
    ['a load balancer gave up', answer(504, 'timeout')],
    ['the handler failed half way', problem(503, 'CIRCUIT_OPEN')],
  ])('is repeated only if it is idempotent, after %s', async (_, reply) => {
    for (const [method, idempotent, isRepeated] of [
      ['POST', undefined, false],
      ['PATCH', undefined, false],
      ['PUT', false, false],
      ['POST', true, true],
      ['PUT', undefined, true],
      ['DELETE', undefined, true],
      ['GET', undefined, true],
    ] as const) {
      const gateways = failingOnce(reply);
      const error = await gateways.settle(gateways.client.request<any>(method, NOTES, { idempotent }).catch((thrown) => thrown));
      expect([method, gateways.sent.length, error.applied]).toEqual(isRepeated ? [method, 2, undefined] : [method, 1, 'unknown']);
      expect(gateways.client.status.gateway).toBe('http://b');
    }
  });

  it.each([refused, problem(503, 'GATEWAY_OVERLOADED')])('always fails over if it was not delivered', async (reply) => {
    const gateways = failingOnce(reply);
    await gateways.settle(gateways.client.request('POST', NOTES));
    expect(gateways.sent.map(({ gateway }) => gateway)).toEqual([0, 1]);
  });

  it('sends its bearer token to the gateway, and not to the target of a redirect', async () => {
    const seen: string[] = [];
    const server = createServer(({ url, headers }, response) => {
      seen.push(`${url} ${headers.authorization}`);
      response.writeHead(307, { location: '/elsewhere', connection: 'close' }).end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const gateways = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
    const request = createClient({ gateways, user: 'ann', token: () => 'secret' }).request('POST', NOTES);
    await expect(request).rejects.toMatchObject({ code: 'NOT_A_GATEWAY', status: 307 });
    server.close();
    expect(seen).toEqual([`${NOTES} Bearer secret`]);
  });

  it.each<[string, object]>([
    ['PUT', { body: { count: 1n } }],
    ['GET', { body: {} }],
    ['PUT', { headers: { 'x-name': '李' } }],
    ['PUT', { headers: { 'x-name': 'a\nb' } }],
    ['PUT', { headers: { 'x name': 'a' } }],
    ['GET', { headers: { 'If-None-Match': '*' } }],
  ])('is rejected without blocking its path if it cannot be sent: %s %o', async (method, options) => {
    const gateways = failingOnce(answer(200));
    await expect(gateways.client.request(method as 'PUT', NOTES, options)).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
    await gateways.settle(gateways.client.request('PUT', NOTES));
    expect(gateways.sent).toHaveLength(1);
  });

  it('can be a conditional write', async () => {
    const gateways = failingOnce(problem(412, 'PRECONDITION_FAILED'));
    const request = gateways.client.request('PUT', NOTES, { headers: { 'If-None-Match': '*' } });
    await expect(gateways.settle(request)).rejects.toMatchObject({ code: 'PRECONDITION_FAILED', advice: 'reload' });
    expect(gateways.sent).toMatchObject([{ request: { headers: { 'if-none-match': '*' } } }]);
  });

  it('is retried with the body that it had when it was made', async () => {
    const gateways = failingOnce(lost);
    const body = { count: 1 };
    const request = gateways.client.request('PUT', NOTES, { body });
    body.count++;
    await gateways.settle(request);
    expect(gateways.sent[1]!.request.body).toBe('{"count":1}');
  });

  it('returns text again after a 304', async () => {
    const gateways = new ScriptedGateways(({ headers }) =>
      headers['if-none-match']
        ? answer(304, '', OURS)
        : answer(200, '12', { ...OURS, etag: '"1"', 'content-type': 'text/plain' }),
    );
    const read = () => gateways.settle(gateways.client.request('GET', NOTES));
    expect([await read(), await read(), await read()]).toEqual(['12', '12', '12']);
  });

  it('can be resumed with its retry token', async () => {
    const gateways = failingOnce(problem(504, 'STORE_WRITE_TIMEOUT', { 'retry-token': 'r1' }));
    const error = await gateways.settle(gateways.client.request<never>('POST', NOTES).catch((thrown: ClientError) => thrown));
    await gateways.settle(error.resume!());
    expect(gateways.sent.map(({ request }) => request.headers['retry-token'])).toEqual([undefined, 'r1']);
  });
});

describe('a path', () => {
  it.each([
    ...['', '/', 'v1', '@other.example/', '.other.example/', 'http://other.example/', '//other.example', '/\\other.example'],
    ...['/', '//x', '/.', '/..', '/x/../../erase', '/%2e', '/.%2E/erase', '/x%2f..%2f', '/..;/erase', '/?a=b'].map(
      (end) => NOTES + end,
    ),
    ...['/\t', '/ ', '/#x', '/.\n.', '\\..'].map((end) => NOTES + end),
  ])('is rejected without a request: %j', async (path) => {
    const gateways = failingOnce(lost);
    await expect(gateways.client.request('POST', path)).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
    expect(gateways.sent).toEqual([]);
  });

  it('that is accepted stays as it is in a URL parser', async () => {
    const parts = fc.constantFrom('/', '/', '/a', '/a', 'b', '.', '..', '%2e', '%2F', '\\', '\t', '#', '@', ':', '~', ';');
    let accepted = 0;
    await fc.assert(
      fc.property(fc.array(parts, { maxLength: 6 }), (pieces) => {
        const path = pieces.join('');
        try {
          checkPath(path);
        } catch {
          return;
        }
        accepted++;
        const { origin, pathname } = new URL(`https://gateway${path}`);
        expect([origin, pathname, /\/(\/|$)/.test(pathname)]).toEqual(['https://gateway', path, false]);
      }),
      { seed: 3, numRuns: 3_000 },
    );
    expect(accepted).toBeGreaterThan(100);
  });

  it('cannot be formed from an empty or dotted id by any method', async () => {
    const gateways = failingOnce(lost);
    const { favorites, ratings, bookmarks } = gateways.client;
    for (const id of ['', '.', '..', '../erase', '%2e', 'a\n']) {
      for (const call of [
        favorites.add(id),
        favorites.remove(id),
        favorites.move(id, 'first'),
        favorites.has(id),
        favorites.batch({ remove: [id] }),
        ratings.remove(id),
        bookmarks.set(id, 1),
        bookmarks.getMany([id]),
      ])
        await expect(call).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
    }
    expect(gateways.sent).toEqual([]);
  });
});

it('a repeated read is conditional, and a 304 returns the earlier body with the new session', async () => {
  const gateways = new ScriptedGateways(({ headers }, _gateway, attempt) =>
    headers['if-none-match'] === '"1"' && attempt < 4
      ? answer(304, '', { etag: '"1"', 'session-token': `s${attempt}` })
      : answer(200, { items: [], total: attempt }, { etag: `"${attempt}"` }),
  );
  const read = async () => (await gateways.settle(gateways.client.favorites.list())).total;
  expect([await read(), await read(), await read(), await read()]).toEqual([1, 1, 1, 4]);
  expect(gateways.sent.map(({ request }) => [request.cache, request.headers])).toEqual([
    ['no-cache', {}],
    [undefined, { 'if-none-match': '"1"' }],
    [undefined, { 'if-none-match': '"1"', 'session-token': 's2' }],
    [undefined, { 'if-none-match': '"1"', 'session-token': 's3' }],
  ]);
  // Only recent responses are kept.
  for (let limit = 1; limit <= 30; limit++) await gateways.settle(gateways.client.favorites.list({ limit }));
  await read();
  expect(gateways.sent.at(-1)!.request.headers['if-none-match']).toBeUndefined();
});
