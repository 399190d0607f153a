/** The gateway tolerates harmless quirks of HTTP clients, so that nobody loses time debugging them. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

let gateway: TestGateway;
beforeAll(async () => {
  gateway = await testGateway();
  await gateway.ask('PUT', FILM);
});
afterAll(() => gateway.close());

const LIST = '/v1/users/ada/favorites';
const FILM = `${LIST}/heat-1995`;

describe('a request', () => {
  it.each([
    `${LIST}/`,
    `${LIST}/?limit=1`,
    `${LIST}?_=1766268000000`,
    `${LIST}?cursor=&genre=&device=&limit=`,
    '/v1/films/',
    '/v1/films?_=1&cursor=',
    '/health/ready/',
  ])('may be written as %s', async (url) => {
    expect((await gateway.ask('GET', url)).status).toBe(200);
  });

  it('may have empty headers for values that the client does not have yet', async () => {
    const empty = {
      'session-token': '',
      'retry-token': '',
      consistency: '',
      'deadline-ms': '',
      priority: '',
      traceparent: '',
      'x-request-id': '',
    };
    for (const [method, url] of [
      ['GET', LIST],
      ['PUT', FILM],
      ['GET', '/v1/films'],
    ] as const) {
      const reply = await gateway.ask(method, url, { headers: empty });
      expect([method, url, reply.status, reply.headers['retry-token']]).toEqual([method, url, 200, undefined]);
    }
  });

  it('may send back what an answer shows', async () => {
    const { addedFrom } = (await gateway.ask('PUT', FILM)).body;
    expect(addedFrom.device).toBeNull();
    expect((await gateway.ask('PUT', FILM, { body: { position: null, device: addedFrom.device } })).status).toBe(200);
  });

  it('with the wrong method says which are allowed, also with a slash at the end', async () => {
    const { status, headers } = await gateway.ask('DELETE', `${LIST}/`);
    expect([status, headers['allow']]).toEqual([405, 'GET, HEAD, POST']);
  });
});

it.each([
  ['PATCH', FILM, { position: 'top' }, 'position: must be "first", "last", {"before": film} or {"after": film}'],
  ['PUT', FILM, { postion: 'first' }, 'unknown: postion; known: position, device'],
  ['GET', `${LIST}?orderBy=title`, undefined, 'unknown: orderBy; known: limit, cursor'],
  ['GET', `${LIST}?limit=1000`, undefined, 'limit: Too big: expected number to be <=500'],
  ['GET', '/v1/films?page=2', undefined, 'unknown: page; known: limit, cursor'],
])('a refusal says what is allowed: %s %s %j', async (method, url, body, detail) => {
  expect((await gateway.ask(method, url, { body })).body.detail).toContain(detail);
});
