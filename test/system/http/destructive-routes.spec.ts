/** No unusual spelling of a URL, and no foreign web page, may clear a list or erase a user. Requests are written as raw HTTP. */
import { once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { createRoundRobin } from '../../../apps/round-robin/src/round-robin-server.js';

const ROUTES = [
  { name: 'erase', body: '' },
  { name: 'favorites', body: '{"clear":true}' },
];
/** Includes the names that a shifted segment would turn into a user id. */
const USERS = ['ann', 'a~n', 'users', 'favorites', 'erase'];

/** `R` stands for the last segment of the route. */
const TARGETS = [
  ...['R/', 'R//', 'R/.', 'R/./', 'R/%2e', 'R/x/..', 'R/x/%2E%2E', 'R%2F', 'R\\', 'R;', 'R;x=1', 'R%20', 'R%00', 'R#', 'R#/x']
    .concat(['R?/heat', 'R?_method=GET', '/R', './R', '%2e/R', 'x/../R', 'x/..%2FR', '%66avorites', '%65rase'])
    .map((end) => `/v1/users/ann/${end}`),
  ...[
    '',
    '.',
    '..',
    '%2e',
    '%2E%2e',
    '/ann',
    './ann',
    'bob/../ann',
    'bob%2F..%2Fann',
    'bob\\..\\ann',
    'ann;x',
    '%61nn',
    '%2561nn',
  ]
    .concat(['ann%2F', 'ann%20', 'ann%00', '/favorites'])
    .map((user) => `/v1/users/${user}/R`),
  ...['/', '/.', '/..', '/x/..', 'http://', 'http://gateway/', 'http://gateway/.', 'http://gateway?', 'http://gateway#'].map(
    (start) => `${start}/v1/users/ann/R`,
  ),
  ...['/v1//users/ann/R', '/%761/users/ann/R', '/v1/users/ann%2FR', '/v1/users/ann\\R', 'http://gateway/v1/users/ann/R/'],
];

let gateway: TestGateway;
let roundRobin: Server;
const ports = { directly: 0, 'through the proxy': 0 };
beforeAll(async () => {
  gateway = await testGateway({ environment: { TRIPTYCH_CORS: 'https://tv.example' } });
  ports.directly = Number(new URL(await gateway.listen()).port);
  roundRobin = createRoundRobin([{ host: '127.0.0.1', port: ports.directly }]);
  await once(roundRobin.listen(0, '127.0.0.1'), 'listening');
  ports['through the proxy'] = (roundRobin.address() as AddressInfo).port;
});
afterAll(() => {
  roundRobin.close();
  roundRobin.closeAllConnections();
  return gateway.close();
});

async function fill(): Promise<void> {
  gateway.clock.advance(60_000);
  for (const user of USERS) await gateway.ask('PUT', `/v1/users/${user}/favorites/heat-1995`);
}

async function emptied(): Promise<string[]> {
  const lists = await Promise.all(USERS.map((user) => gateway.ask('GET', `/v1/users/${user}/favorites`)));
  return USERS.filter((_, at) => lists[at]!.body.items.length === 0);
}

describe.each(['directly', 'through the proxy'] as const)('%s', (way) => {
  describe.each(ROUTES)('POST $name', ({ name, body }) => {
    const json = body === '' ? [] : ['Content-Type: application/json'];
    async function statusOf(method: string, target: string, headers: readonly string[] = json): Promise<number> {
      const socket = connect(ports[way], '127.0.0.1');
      const head = [`${method} ${target} HTTP/1.1`, 'Host: gateway', 'Connection: close', `Content-Length: ${body.length}`];
      socket.write(`${[...head, ...headers].join('\r\n')}\r\n\r\n${body}`);
      const response = text(socket);
      let isOver = false;
      void response.finally(() => (isOver = true));
      // An erasure may wait in virtual time.
      while (!isOver) await new Promise((resolve) => setImmediate(() => resolve(gateway.clock.advance(1))));
      return Number((await response).split(' ', 2)[1]);
    }
    const exact = `/v1/users/ann/${name}`;

    it('rejects every other spelling of its path', async () => {
      await fill();
      for (const target of TARGETS.map((one) => one.replace('R', name)))
        expect([target, await statusOf('POST', target)]).toEqual([target, expect.toBeOneOf([400, 404, 405])]);
      expect(await emptied()).toEqual([]);
    });

    it('is not reached by what a normalizing client makes of an empty id, "." or ".."', async () => {
      await fill();
      for (const id of ['', '.', '..', '%2e', '%2e%2e']) {
        for (const path of [
          `/v1/users/${id}/${name}`,
          `${exact}/${id}`,
          `/v1/users/ann/${id}`,
          `/v1/users/${id}/${name}/${id}`,
        ]) {
          const { pathname } = new URL(path, 'http://gateway');
          // Proxies often merge slashes too.
          for (const target of new Set([pathname, pathname.replaceAll(/\/+/g, '/')]))
            for (const method of ['POST', 'PUT', 'DELETE'])
              expect(await statusOf(method, target), `${method} ${target}`).toBeOneOf([400, 404, 405]);
        }
      }
      // Some clients also drop the trailing slash, which turns the removal of the film "" into this request.
      expect(await statusOf('DELETE', exact)).toBe(405);
      expect(await emptied()).toEqual([]);
    });

    it('is neither reached nor disguised by a method override', async () => {
      await fill();
      for (const header of ['X-HTTP-Method-Override', 'X-HTTP-Method', 'X-Method-Override']) {
        expect(await statusOf('POST', exact, [...json, `${header}: GET`])).toBe(400);
        for (const method of ['GET', 'PUT', 'DELETE']) await statusOf(method, exact, [...json, `${header}: POST`]);
      }
      expect(await emptied()).toEqual([]);
    });

    it('rejects what a foreign page can send without a preflight, and the preflight', async () => {
      await fill();
      const pages = [
        ['Origin: https://other.example'],
        ['Origin: null'],
        ['Origin: http://gateway.other.example', 'Authorization: Basic YTpi'],
        ['Origin: https://gateway', 'Sec-Fetch-Site: cross-site'],
        ['Sec-Fetch-Site: same-site'],
      ];
      const types = [
        'text/plain',
        'application/x-www-form-urlencoded',
        'text/plain; application/json',
        'application/json;,text/plain',
      ];
      for (const page of pages)
        for (const type of [[], ...types.map((one) => [`Content-Type: ${one}`])])
          expect(await statusOf('POST', exact, [...page, ...type]), String([page, type])).toBe(403);
      expect(await statusOf('OPTIONS', exact, [...pages[0]!, 'Access-Control-Request-Method: POST'])).toBe(405);
      expect(await emptied()).toEqual([]);
    });

    it.each([
      [exact, [], 'ann'],
      [`${exact}?_=123`, [], 'ann'],
      [`http://gateway${exact}`, [], 'ann'],
      [`/v1/users/a%7En/${name}`, [], 'a~n'],
      [exact, ['Origin: https://tv.example', 'Sec-Fetch-Site: cross-site'], 'ann'],
      [exact, ['Origin: http://gateway'], 'ann'],
    ])('accepts %s %j', async (target, headers, user) => {
      await fill();
      expect(await statusOf('POST', target, [...json, ...headers])).toBe(200);
      expect(await emptied()).toEqual([user]);
    });
  });
});
