/**
 * Checks that the real responses of every route, including errors, match the description at /docs/json. A generated client would
 * validate them in the same way.
 */
import { request as httpRequest } from 'node:http';
import { json } from 'node:stream/consumers';
import { Ajv } from 'ajv';
import formats from 'ajv-formats';
import { lastValueFrom } from 'rxjs';
import { STORED_TABLES, TriptychError } from '@app/contracts';
import { catalogRows, readFilms } from '@app/films';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CatalogReader } from '@app/films/services';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { type AskOptions, type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { inlined } from '../../../../test/support/inlined-description.js';

const FILMS = readFilms().slice(0, 80);
const FILM = FILMS[0]!.id;
const USER = '/v1/users/ada';

type Request = readonly [method: string, url: string, options?: AskOptions];
/** At least one successful request for each operation. The order matters. */
const SUCCESSES: Readonly<Record<string, readonly Request[]>> = {
  addFavorite: [
    ['PUT', `${USER}/favorites/${FILM}`, { body: { position: 'first', device: 'TV' } }],
    ['PUT', `${USER}/favorites/in-no-catalog`, { body: { position: null, device: null } }],
  ],
  moveFavorite: [['PATCH', `${USER}/favorites/${FILM}`, { body: { position: { after: 'in-no-catalog' } } }]],
  listFavorites: [
    ['GET', `${USER}/favorites?limit=1`],
    ['GET', `${USER}/favorites?limit=500&device=TV`],
    ['GET', `${USER}/favorites?include=film`],
    ['GET', `${USER}/favorites?sort=added&order=desc&limit=1`],
    ['GET', `${USER}/favorites?ids=${FILM},none`],
  ],
  getFavorite: [
    ['GET', `${USER}/favorites/${FILM}`],
    ['GET', `${USER}/favorites/${FILM}?include=film`],
  ],
  changeFavorites: [
    ['POST', '/v1/users/bob/favorites', { body: { add: [FILM, FILM, 'other'], remove: ['absent'], device: 'TV' } }],
    ['POST', '/v1/users/bob/favorites', { body: { remove: [FILM] } }],
    ['POST', '/v1/users/bob/favorites', { body: { clear: true } }],
  ],
  setBookmark: [
    ['PUT', `${USER}/bookmarks/${FILM}`, { body: { secondsWatched: 100 } }],
    ['PUT', `${USER}/bookmarks/in-no-catalog`, { body: { secondsWatched: 100 } }],
  ],
  getBookmark: [['GET', `${USER}/bookmarks/${FILM}`]],
  listBookmarks: [
    ['GET', `${USER}/bookmarks`],
    ['GET', `${USER}/bookmarks?include=film`],
  ],
  setRating: [['PUT', `${USER}/ratings/${FILM}`, { body: { stars: 5 } }]],
  getRating: [['GET', `${USER}/ratings/${FILM}`]],
  listRatings: [
    ['GET', `${USER}/ratings`],
    ['GET', `${USER}/ratings?include=film`],
  ],
  getHome: [
    ['GET', `${USER}/home`],
    ['GET', `${USER}/home?rows=1&columns=1`],
    ['GET', '/v1/users/nobody/home', { headers: { 'deadline-ms': '1' } }],
  ],
  getContinueWatching: [['GET', `${USER}/continue-watching`]],
  listFilms: [
    ['GET', '/v1/films?limit=500'],
    ['GET', '/v1/films?genre=drama'],
    ['GET', `/v1/films?ids=${FILM},none`],
    ['GET', '/v1/films?search=love'],
  ],
  listGenres: [['GET', '/v1/genres']],
  getFilm: FILMS.map(({ id }) => ['GET', `/v1/films/${id}`]),
  getSimilarFilms: [['GET', `/v1/films/${FILM}/similar`]],
  countFavorites: [['GET', `/v1/films/${FILM}/favorites-count`]],
  exportUser: [['GET', `${USER}/export`]],
  eraseUser: [['POST', '/v1/users/bob/erase']],
  removeFavorite: [['DELETE', `${USER}/favorites/${FILM}`]],
  removeBookmark: [['DELETE', `${USER}/bookmarks/${FILM}`]],
  removeRating: [['DELETE', `${USER}/ratings/${FILM}`]],
  getLiveness: [['GET', '/health/live']],
  getReadiness: [['GET', '/health/ready']],
  getRegionHealth: [['GET', '/health/region']],
};
/** The operation whose response never ends. */
const STREAM = 'watchFavorites';

const ajv = new Ajv({ strict: false, allErrors: true });
formats.default(ajv);

let gateway: TestGateway;
let document: any;
/** Operations by id, each with its path as a JSON pointer. */
const operations = new Map<string, { readonly operation: any; readonly pointer: string }>();
beforeAll(async () => {
  gateway = await testGateway();
  document = inlined((await gateway.ask('GET', '/docs/json')).body);
  ajv.addSchema(document, 'document');
  for (const [path, methods] of Object.entries<any>(document.paths)) {
    for (const [method, operation] of Object.entries<any>(methods)) {
      operations.set(operation.operationId, { operation, pointer: `/paths/${path.replaceAll('/', '~1')}/${method}` });
    }
  }
  const context = {
    deadlineMs: 1000,
    traceId: 't',
    priority: 'background',
    principal: { kind: 'service', name: 'loader' },
  } as const;
  for (const { films, row } of catalogRows(FILMS)) {
    for (const film of films) {
      const operation = { kind: 'add', value: Buffer.from(JSON.stringify(film)) } as const;
      await lastValueFrom(gateway.store.write({ ...row, item: film.id, operation, level: 'QUORUM' }, context));
    }
  }
});
beforeAll(() => void gateway.app.get(CatalogReader).following$.subscribe());
afterAll(() => gateway.close());

/** Lets virtual time pass while the gateway works. */
async function ask(over: TestGateway, [method, url, options]: Request): Promise<Reply> {
  let reply: Reply | undefined;
  void over.ask(method, url, options).then((got) => (reply = got));
  while (reply === undefined) {
    over.clock.advance(1);
    await new Promise(setImmediate);
  }
  return reply;
}

/** Response headers that belong to HTTP itself rather than to the API. */
const PLAIN_HTTP = /^(?:content-.*|cache-control|connection|date|keep-alive|transfer-encoding|vary|x-accel-buffering)$/;

const validatorAt = (pointer: string) => ajv.compile({ $ref: `document#${encodeURI(pointer)}` });

/** Returns the mismatches between a response and its description, or an empty array if there are none. */
function misfits(id: string, { status, headers, body }: Omit<Reply, 'text'>): unknown[] {
  const { operation, pointer } = operations.get(id)!;
  const described = operation.responses[status];
  if (described === undefined) return [`${id}: status ${status} is not described`];
  const known = Object.keys(described.headers ?? {}).map((name) => name.toLowerCase());
  const unknown = Object.keys(headers).filter((name) => !PLAIN_HTTP.test(name) && !known.includes(name));
  if (unknown.length > 0) return [`${id}: ${status} has the undescribed headers ${unknown.join(', ')}`];
  if (body?.code !== undefined && !described.description.includes(body.code))
    return [`${id}: ${status} does not name ${body.code}`];
  if (described.content === undefined) return body === undefined ? [] : [`${id}: ${status} has no body`];
  const type = headers['content-type']!.split(';')[0]!;
  if (described.content[type] === undefined) return [`${id}: ${status} is not described as ${type}`];
  const escaped = encodeURIComponent(type.replace('/', '~1'));
  const validate = ajv.compile({ $ref: `document#${encodeURI(pointer)}/responses/${status}/content/${escaped}/schema` });
  return validate(body) ? [] : [id, status, ...validate.errors!.slice(0, 3)];
}

describe('the description at /docs/json', () => {
  it('fits the answers of every route', async () => {
    expect([...operations.keys()].filter((id) => id !== STREAM).toSorted()).toEqual(Object.keys(SUCCESSES).toSorted());
    for (const [id, requests] of Object.entries(SUCCESSES)) {
      for (const request of requests) {
        const reply = await ask(gateway, request);
        expect([request, reply.status < 300, misfits(id, reply)]).toEqual([request, true, []]);
        if (reply.headers['etag'] === undefined) continue;
        const unchanged = await ask(gateway, ['GET', request[1], { headers: { 'if-none-match': reply.headers['etag'] } }]);
        expect([request, unchanged.status, misfits(id, unchanged)]).toEqual([request, 304, []]);
      }
    }
  });

  it('would not fit other answers', async () => {
    const reply = await ask(gateway, ['GET', '/v1/users/ada/favorites']);
    expect(misfits('listFavorites', { ...reply, body: { ...reply.body, nextCursor: 1 } })).toHaveLength(3);
    expect(misfits('listFavorites', { ...reply, status: 418 })).toEqual(['listFavorites: status 418 is not described']);
  });

  it('fits the refusals of every route', async () => {
    const closed = await testGateway({
      accessPolicy: { mayAccess: () => false },
      obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'x', { needed: 2, alive: 1 }),
    });
    const statuses = new Set<number>();
    for (const [id, [[method, url, options] = ['', '']]] of Object.entries(SUCCESSES)) {
      const hasBody = operations.get(id)!.operation.requestBody !== undefined;
      const bodies: AskOptions[] = [
        { body: '{' },
        { body: 'x'.repeat(9_000) },
        { body: '{}', headers: { 'content-type': 'text/plain' } },
      ];
      const refusals = [
        ...(url.startsWith('/v1/')
          ? [await ask(gateway, [method, url, { ...options, headers: { 'session-token': 'wrong' } }])]
          : []),
        ...(await Promise.all((hasBody ? bodies : []).map((wrong) => ask(gateway, [method, url, wrong])))),
        await ask(closed, [method, url, options]),
      ];
      for (const reply of refusals) {
        statuses.add(reply.status);
        expect([method, url, misfits(id, reply)]).toEqual([method, url, []]);
      }
    }
    await closed.close();
    for (const status of [400, 403, 413, 415, 503]) expect([...statuses]).toContain(status);
  });

  it('fits the errors that any request can get', async () => {
    const locked = await testGateway(knownCallers());
    const origin = await locked.listen();
    const statuses = new Set<number>();
    for (const [id, [[method, url] = ['', '']]] of Object.entries(SUCCESSES)) {
      const retried = method === 'GET' ? {} : { 'retry-token': 'earlier' };
      const body = { authorization: 'ada', 'content-length': '1', 'content-type': 'text/plain' };
      for (const headers of [
        { 'x-long': 'x'.repeat(40_000) },
        { expect: 'magic' },
        retried,
        ...(method === 'GET' ? [] : [body]),
      ]) {
        const reply = await new Promise<Omit<Reply, 'text'>>((resolve, reject) => {
          httpRequest(origin + url, { method, headers, agent: false }, (got) => {
            json(got).then(
              (parsed) => resolve({ status: got.statusCode!, headers: got.headers as Reply['headers'], body: parsed }),
              reject,
            );
          })
            .on('error', reject)
            .end(headers === body ? 'x' : undefined);
        });
        statuses.add(reply.status);
        expect(misfits(id, reply)).toEqual([]);
      }
    }
    const { paths } = (await locked.ask('GET', '/docs/json')).body;
    await locked.close();
    for (const status of [401, 415, 417, 431]) expect([...statuses]).toContain(status);
    expect([paths['/v1/genres'].get.security, paths['/health/live'].get.security]).toEqual([[{ bearer: [] }], undefined]);
  });

  it('fits the response for a missing item', async () => {
    for (const [id, url] of Object.entries({
      getFilm: '/v1/films/x',
      getRating: `${USER}/ratings/x`,
      getSimilarFilms: '/v1/films/x/similar',
    })) {
      const reply = await ask(gateway, ['GET', url]);
      expect([reply.status, misfits(id, reply)]).toEqual([404, []]);
    }
  });

  it('fits every kind of event', async () => {
    const down = await testGateway({ obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'x') });
    const [list, origin] = ['/v1/users/eve/favorites', await gateway.listen()];
    await ask(gateway, ['PUT', `${list}/unknown`]);
    const urls = [`${origin}${list}/events`, `${origin}${list}/events?include=film`, `${await down.listen()}${list}/events`];
    const streams = urls.map((url) => new EventListener(url));
    const received = (count: number) =>
      until(() => {
        gateway.clock.advance(1);
        return streams.every(({ events }, at) => events.length >= (at === 2 ? 1 : count));
      });
    await received(1);
    for (const [at, method] of ['PUT', 'PATCH', 'DELETE'].entries()) {
      await ask(gateway, [method, `${list}/${FILM}`, method === 'PATCH' ? { body: { position: 'first' } } : {}]);
      await received(at + 2);
    }
    for (const stream of streams) stream.disconnect();
    await down.close();
    const events = streams.flatMap(({ events: all, headers }) =>
      all.map(({ event, data, id }) => ({ headers, event, data, id })),
    );
    expect(new Set(events.map(({ event }) => event))).toEqual(new Set(['list', 'added', 'moved', 'removed', 'unavailable']));
    for (const { headers, event, data, id } of events) {
      const reply = { status: 200, headers: headers as Reply['headers'] };
      expect(misfits(STREAM, { ...reply, body: { event, data, ...(id !== null && { id }) } })).toEqual([]);
      expect(misfits(STREAM, { ...reply, body: { event, data: {} } })).not.toEqual([]);
    }
  });

  it('allows exactly the bodies that are accepted', async () => {
    const positions = [null, 'first', 'middle', { before: 'a' }, { before: 'a', after: 'a' }, {}].map((position) => ({
      position,
    }));
    const devices = [null, '', 'x'.repeat(128), 'x'.repeat(129), '🎬'.repeat(128), '🎬'.repeat(129)].map((device) => ({
      device,
    }));
    const numbers = [null, -1, 0, 1, 1.5, 5, 6, 86_400, 86_401, '3'].flatMap((value) => [
      { stars: value },
      { secondsWatched: value },
    ]);
    for (const [id, { operation, pointer }] of operations) {
      if (operation.requestBody === undefined) continue;
      const isAllowed = validatorAt(`${pointer}/requestBody/content/application~1json/schema`);
      const [method, url] = SUCCESSES[id]![0]!;
      for (const body of [{}, { other: 1 }, ...positions, ...devices, ...numbers]) {
        expect([id, body, (await ask(gateway, [method, url, { body }])).status !== 400]).toEqual([id, body, isAllowed(body)]);
      }
    }
  });

  it('allows exactly the numbers that a query accepts', async () => {
    for (const [id, { operation }] of operations) {
      for (const { name, schema } of operation.parameters.filter(
        (each: any) => each.in === 'query' && each.schema.type === 'integer',
      )) {
        for (const value of [schema.minimum - 1, schema.minimum, schema.minimum + 0.5, schema.maximum, schema.maximum + 1]) {
          const { status } = await ask(gateway, ['GET', `${SUCCESSES[id]![0]![1].split('?')[0]}?${name}=${value}`]);
          expect([id, name, value, status !== 400]).toEqual([id, name, value, ajv.validate(schema, value)]);
        }
      }
    }
  });

  it('offers only the levels that the tables allow, and no default that would override the settings', () => {
    const { schema } = operations.get('addFavorite')!.operation.parameters.find(({ name }: any) => name === 'Consistency');
    expect(STORED_TABLES.filter((table) => 'sloppy' in table)).toEqual([]);
    expect(['any', 'quorum, any', 'session', 'quorum, one'].map((value) => ajv.validate(schema, value))).toEqual([
      false,
      false,
      true,
      true,
    ]);
    expect(schema).not.toHaveProperty('default');
  });

  it('has `ids` as a list, which works with commas and repeated', async () => {
    const ids = operations.get('listFilms')!.operation.parameters.find(({ name }: any) => name === 'ids');
    expect(ids).toMatchObject({
      style: 'form',
      explode: false,
      required: false,
      schema: { type: 'array', minItems: 1, maxItems: 500 },
    });
    for (const separator of [',', '%2C', '&ids=']) {
      const { body } = await ask(gateway, ['GET', `/v1/films?ids=${FILMS[1]!.id}${separator}${FILM}`]);
      expect(body.items).toMatchObject([{ id: FILMS[1]!.id }, { id: FILM }]);
    }
  });

  it('names the server that it came from', () => {
    expect(new URL(document.servers[0].url, 'https://films.example/docs/json').href).toBe('https://films.example/');
  });

  it('has a method name for each operation in generated clients', () => {
    for (const id of operations.keys()) expect(id).toMatch(/^[a-z][A-Za-z0-9]*$/);
  });

  it('has no pattern that RE2 refuses, which Go and Rust use', () => {
    const patterns = [...JSON.stringify(document).matchAll(/"pattern":("(?:[^"\\]|\\.)*")/g)].map(
      ([, text]) => JSON.parse(text!) as string,
    );
    expect(patterns.length).toBeGreaterThan(10);
    // RE2 rejects lookaround, backreferences, atomic groups, and repetition counts over 1,000.
    expect(patterns.filter((pattern) => /\(\?<?[=!]|\(\?>|\\[1-9]|\\k|\{\d*,?\d{4,}\}/.test(pattern))).toEqual([]);
  });
});
