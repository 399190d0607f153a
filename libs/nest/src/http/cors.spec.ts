/** Tests the responses to a browser that makes cross-origin requests. */
import { request } from 'node:http';
import { EXPOSED_HEADERS } from '@app/http';
import { TriptychError } from '@app/contracts';
import { afterEach, describe, expect, it } from 'vitest';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { testGateway, type TestGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { inlined } from '../../../../test/support/inlined-description.js';

const ORIGIN = 'https://tv.example';
const LIST = '/v1/users/ada/favorites';

let gateway: TestGateway;
let url: string;
async function gatewayWith(options: TestGatewayOptions = { environment: { TRIPTYCH_CORS: ORIGIN } }): Promise<void> {
  gateway = await testGateway(options);
  url = await gateway.listen();
}
afterEach(() => gateway.close());

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
}
/** Sends a request over a real socket, because preflights and early rejections are handled before Fastify. */
function ask(method: string, path: string, headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${path}`, { method, agent: false, headers: { origin: ORIGIN, ...headers } }, (answer) => {
      answer.resume().on('end', () => resolve({ status: answer.statusCode!, headers: answer.headers as Answer['headers'] }));
    });
    sent.on('error', reject).end();
  });
}
const preflight = (path: string, headers = {}) => ask('OPTIONS', path, { 'access-control-request-method': 'PUT', ...headers });
const READABLE = {
  'access-control-allow-origin': ORIGIN,
  'access-control-expose-headers': EXPOSED_HEADERS.join(', '),
  vary: expect.stringMatching(/^Origin\b/),
};

describe('a page of an allowed origin', () => {
  it('has its preflights answered, with any header, for a day', async () => {
    await gatewayWith();
    const names =
      'authorization,consistency,content-type,deadline-ms,last-event-id,priority,retry-token,session-token,traceparent';
    for (const path of [LIST, `${LIST}/heat-1995`, '/v1/films', '/health/ready', '/unknown']) {
      const { status, headers } = await preflight(path, { 'access-control-request-headers': names });
      expect([path, status]).toEqual([path, 204]);
      expect(headers).toMatchObject({
        'access-control-allow-origin': ORIGIN,
        'access-control-allow-headers': names,
        'access-control-max-age': '86400',
      });
      for (const method of ['GET', 'PUT', 'PATCH', 'DELETE']) expect(headers['access-control-allow-methods']).toContain(method);
    }
  });

  it.each([
    [200, 'GET', LIST],
    [200, 'HEAD', LIST],
    [200, 'PUT', `${LIST}/heat-1995`],
    [204, 'DELETE', `${LIST}/heat-1995`],
    [200, 'GET', '/health/live'],
    [200, 'GET', '/docs/json'],
    [400, 'GET', `${LIST}?limit=0`],
    [400, 'GET', '/v1/films/%'],
    [404, 'GET', '/v1/films/heat-1995'],
    [404, 'GET', '/unknown'],
    [405, 'PUT', LIST],
  ])('can read a %d: %s %s', async (status, method, path) => {
    await gatewayWith();
    const answer = await ask(method, path);
    expect(answer.status).toBe(status);
    expect(answer.headers).toMatchObject(READABLE);
  });

  it('can read refusals for overload, and its preflights are never refused', async () => {
    await gatewayWith();
    gateway.admission.eventLoopLag.sheds = () => true;
    const refused = await ask('GET', LIST);
    expect([refused.status, refused.headers['retry-after']]).toEqual([503, expect.stringMatching(/^[1-3]$/)]);
    expect(refused.headers).toMatchObject(READABLE);
    expect((await preflight(LIST)).status).toBe(204);
  });

  it('can read event streams, also one that only says why there is none', async () => {
    await gatewayWith();
    const stream = new EventListener(`${url}${LIST}/events`, { origin: ORIGIN });
    await until(() => stream.status !== null);
    expect([stream.status, stream.headers]).toMatchObject([200, READABLE]);
    stream.disconnect();
    await gateway.close();
    await gatewayWith({
      environment: { TRIPTYCH_CORS: ORIGIN },
      obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'x'),
    });
    const { status, headers } = await ask('GET', `${LIST}/events`, { accept: 'text/event-stream' });
    expect([status, headers]).toMatchObject([200, READABLE]);
  });

  it('can read every header that the API describes', async () => {
    await gatewayWith();
    const { paths } = inlined((await gateway.ask('GET', '/docs/json')).body);
    const answers = Object.values<any>(paths)
      .flatMap((methods) => Object.values<any>(methods))
      .flatMap(({ responses }) => Object.values<any>(responses));
    const described = new Set(answers.flatMap(({ headers }) => Object.keys(headers ?? {})));
    expect(described.size).toBeGreaterThan(3);
    expect([...described].filter((name) => !EXPOSED_HEADERS.some((exposed) => exposed === name))).toEqual([]);
  });
});

describe('a page of another origin', () => {
  it('gets nothing that a browser would let it read', async () => {
    await gatewayWith();
    const origin = 'https://other.example';
    expect((await preflight(LIST, { origin })).status).toBe(405);
    const { status, headers } = await ask('GET', LIST, { origin });
    expect([status, headers['vary'], headers['access-control-allow-origin']]).toEqual([200, 'Origin, Authorization', undefined]);
  });

  it('is the same without the setting', async () => {
    await gatewayWith({});
    expect((await preflight(LIST)).status).toBe(405);
    const { headers } = await ask('GET', '/health/live');
    expect(Object.keys(headers).filter((name) => /^(vary|access-)/.test(name))).toEqual([]);
  });
});
