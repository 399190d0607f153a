import { AdmissionQueue } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { BATCH_TOKEN_MAX_LENGTH } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { aFilm, memoryServices } from '@app/films/testing';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { SimClock } from '@app/time';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { priorityOf } from '@app/nest/http/admission';
import { BATCH_BODY_MAX_BYTES } from '@app/nest/lists/list-batches';
import { EventListener } from '../testing/event-listener.js';
import { knownCallers } from '../testing/known-callers.js';
import { type Reply, testGateway, type TestGateway, type TestGatewayOptions } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';

const films = (count: number, prefix = 'film-'): string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const outcomes = ({ body }: Reply): string[] => body.results.map(({ filmId, result }: any) => `${filmId} ${result}`);

function listOf(gateway: TestGateway, user: string, headers: Record<string, string> = {}) {
  const url = `/v1/users/${user}/favorites`;
  return {
    url,
    post: (body: unknown, more: Record<string, string> = {}) =>
      gateway.ask('POST', url, { body, headers: { ...headers, ...more } }),
    films: async (): Promise<string[]> =>
      (await gateway.ask('GET', `${url}?limit=500`, { headers })).body.items.map(({ filmId }: any) => filmId),
  };
}

let shared: TestGateway;
let users = 0;
const newList = () => listOf(shared, `user-${users++}`);
beforeAll(async () => void (shared = await testGateway()));
afterAll(() => shared.close());

const open: TestGateway[] = [];
async function gatewayOf(options: TestGatewayOptions): Promise<TestGateway> {
  open.push(await testGateway(options));
  return open.at(-1)!;
}
afterEach(() => Promise.all(open.splice(0).map((gateway) => gateway.close())));

describe('a batch', () => {
  it('appends in the order given, and has a result for each film', async () => {
    const list = newList();
    const [heat, ran] = (await list.post({ add: ['heat', 'ran'] })).body.results;
    const reply = await list.post({ remove: ['ran', 'big'], add: ['up', 'heat', 'alien'], device: 'tv' });
    const added = (filmId: string) => ({
      filmId,
      result: 'added',
      favorite: { filmId, addedAt: expect.any(String), addedFrom: { zone: 'zone-a', device: 'tv' } },
    });
    expect(reply.body).toEqual({
      results: [
        added('up'),
        { ...heat, result: 'present' },
        added('alien'),
        { ...ran, result: 'removed' },
        { filmId: 'big', result: 'absent' },
      ],
    });
    expect(await list.films()).toEqual(['heat', 'up', 'alien']);
  });

  it('treats a repeated film like a second request', async () => {
    const list = newList();
    await list.post({ add: ['ran'] });
    const reply = await list.post({ add: ['up', 'big', 'up'], remove: ['ran', 'ran'] });
    expect(outcomes(reply)).toEqual(['up added', 'big added', 'up present', 'ran removed', 'ran absent']);
    expect(await list.films()).toEqual(['up', 'big']);
  });

  it('rejects only the films for which a full list has no room, after its removals', async () => {
    const clock = new SimClock();
    const list = listOf(await gatewayOf({ clock, store: new MemoryListStore(clock, { maxItems: 2 }) }), 'ann');
    await list.post({ add: ['heat', 'ran'] });
    const reply = await list.post({ add: ['up', 'big', 'heat'], remove: ['ran'] });
    expect(outcomes(reply)).toEqual(['up added', 'big rejected', 'heat present', 'ran removed']);
    expect(reply.body.results[1].error).toEqual({ code: 'LIST_FULL', detail: expect.stringContaining('2') });
  });

  it('follows the Consistency header and continues the session', async () => {
    const list = newList();
    const writeAll = vi.spyOn(shared.store, 'writeAll');
    const { headers } = await list.post({ add: ['heat'] }, { consistency: 'all, quorum' });
    expect(headers['consistency-achieved']).toMatch(/^all/);
    await list.post({ add: ['ran'] }, { 'session-token': headers['session-token']! });
    expect(writeAll.mock.calls.map(([request]) => request)).toMatchObject([
      { level: 'ALL', fallback: 'QUORUM', seen: undefined },
      { seen: expect.any(Uint8Array) },
    ]);
    writeAll.mockRestore();
  });

  it('and a clear are reported to an event stream', async () => {
    const gateway = await gatewayOf({});
    const list = listOf(gateway, 'ann');
    const listener = new EventListener(`${await gateway.listen()}${list.url}/events`);
    await until(() => listener.events.length === 1);
    await list.post({ add: ['heat', 'ran'] });
    await until(() => (gateway.clock.advance(10), listener.events.length === 3));
    await list.post({ clear: true });
    await until(() => (gateway.clock.advance(10), listener.events.length === 5));
    expect(listener.events.map(({ event }) => event)).toEqual(['list', 'added', 'added', 'removed', 'removed']);
  });

  it('stores genres, and reads the catalog once for them', async () => {
    const clock = new SimClock();
    const catalog = films(100).map((film, at) => aFilm(film, { genre: at === 7 ? 'Western' : 'Drama' }));
    const { store, ...services } = memoryServices(clock, catalog);
    const gateway = await gatewayOf({ clock, store, services });
    await gateway.ask('GET', '/v1/films');
    const reads = [vi.spyOn(store, 'get'), vi.spyOn(store, 'list')];
    await listOf(gateway, 'ann').post({ add: [...films(100), 'unknown'] });
    expect(
      reads.flatMap(({ mock }) => mock.calls.map(([{ table }]) => table)).filter((table) => table === 'catalog'),
    ).toHaveLength(1);
    expect((await gateway.ask('GET', '/v1/users/ann/favorites?genre=western')).body.items).toMatchObject([{ filmId: 'film-7' }]);
  });
});

describe('the body', () => {
  it.each([
    [undefined, 'expected object'],
    [{}, 'must have "add", "remove" or "clear": true'],
    [{ clear: false }, 'must have "add", "remove" or "clear": true'],
    [{ clear: 'true' }, 'clear: '],
    [{ clear: true, add: ['up'] }, 'cannot be combined'],
    [{ clear: true, remove: ['up'] }, 'cannot be combined'],
    [{ add: ['up'], remove: ['up'] }, 'up is in both'],
    [{ add: ['up', '..'] }, 'add.1: must be 1 to 128 characters'],
    [{ add: 'up' }, 'expected array'],
    [{ adds: ['up'] }, 'unknown: adds; known: add, remove'],
    [{ add: films(501) }, 'at most 500 films'],
    [{ add: films(300), remove: films(201, 'other-') }, 'but have 501'],
    [{ add: ['up'], retryToken: 'forged' }, 'retry token is invalid'],
  ])('number %# is rejected with its cause, and changes nothing', async (body, detail) => {
    const list = newList();
    await list.post({ add: ['heat'] });
    const reply = await list.post(body);
    expect([reply.status, reply.body.detail]).toEqual([400, expect.stringContaining(detail)]);
    expect(await list.films()).toEqual(['heat']);
  });

  it.each([
    [{ add: [] }, { results: [] }, ['heat']],
    [
      { add: ['heat'], remove: null, clear: false, device: null, retryToken: null },
      { results: [{ result: 'present' }] },
      ['heat'],
    ],
    [{ add: [], remove: [], clear: true, retryToken: '' }, { removed: 1 }, []],
  ])('%j has empty values, which count as absent', async (body, response, left) => {
    const list = newList();
    await list.post({ add: ['heat'] });
    const reply = await list.post(body);
    expect(reply).toMatchObject({ status: 200, body: response, headers: { 'session-token': expect.any(String) } });
    expect(await list.films()).toEqual(left);
  });

  it.each(['text/plain', 'application/x-www-form-urlencoded', 'text/plain; application/json'])('cannot be %s', async (type) => {
    expect((await newList().post('{"clear": true}', { 'content-type': type })).status).toBe(415);
  });

  it('has room for 500 of the longest ids and the longest token, unlike that of other routes', async () => {
    const list = newList();
    const add = films(500).map((film) => film.padEnd(128, 'x'));
    const longest = { add, device: '\u0001'.repeat(128), retryToken: 'x'.repeat(BATCH_TOKEN_MAX_LENGTH) };
    expect((await list.post(JSON.stringify(longest, null, 8))).body.code).toBe('RETRY_TOKEN_INVALID');
    expect((await list.post({ add })).body.results).toHaveLength(500);
    expect(await list.films()).toEqual(add);
    expect((await list.post('{"clear":true}'.padEnd(BATCH_BODY_MAX_BYTES + 1))).status).toBe(413);
    expect((await shared.ask('PUT', `${list.url}/heat`, { body: '{}'.padEnd(8 * 1024 + 1) })).status).toBe(413);
  });
});

describe('after an unknown outcome', () => {
  async function uncertain(gateway: TestGateway, list: ReturnType<typeof listOf>, body: object, applied = true) {
    gateway.store.loseNextReply(applied);
    const { status, headers, body: problem } = await list.post(body);
    expect([status, problem.code, headers['retry-token']]).toEqual([503, 'STORE_WRITE_UNCERTAIN', undefined]);
    return {
      body: { ...body, retryToken: problem.retryToken as string },
      session: { 'session-token': headers['session-token']! },
    };
  }

  it.each([true, false])('another gateway completes the batch (first attempt applied: %s)', async (applied) => {
    const there = await gatewayOf({ store: shared.store, environment: { TRIPTYCH_ZONE: 'zone-b' } });
    const user = `user-${users++}`;
    const { body, session } = await uncertain(shared, listOf(shared, user), { add: ['up', 'big'], device: 'tv' }, applied);
    expect(outcomes(await listOf(there, user).post(body, session))).toEqual(['up added', 'big added']);
    expect(await listOf(there, user).films()).toEqual(['up', 'big']);
  });

  it('a retried batch does not bring back a film that was removed since', async () => {
    const list = newList();
    const { body, session } = await uncertain(shared, list, { add: ['up', 'big'] });
    await shared.ask('DELETE', `${list.url}/up`);
    expect((await list.post(body, session)).status).toBe(200);
    expect(await list.films()).toEqual(['big']);
  });

  it('a retried clear keeps a film that was added since', async () => {
    const list = newList();
    await list.post({ add: ['up', 'big'] });
    const { body, session } = await uncertain(shared, list, { clear: true });
    await shared.ask('PUT', `${list.url}/up`);
    expect((await list.post(body, session)).body).toEqual({ removed: 2 });
    expect(await list.films()).toEqual(['up']);
  });

  it('a retry that fails has a token again', async () => {
    const list = newList();
    const { body } = await uncertain(shared, list, { add: ['up'] }, false);
    shared.store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive: 1 }));
    const { status, body: problem } = await list.post(body);
    expect([status, problem.retryToken]).toEqual([503, expect.any(String)]);
    expect(outcomes(await list.post({ ...body, retryToken: problem.retryToken }))).toEqual(['up added']);
  });

  it('the token is valid only for its caller, its list and its request', async () => {
    const gateway = await gatewayOf(knownCallers());
    const as = (authorization: string, user = 'ann') => listOf(gateway, user, { authorization });
    const { body } = await uncertain(gateway, as('sync service'), { add: ['up', 'big'], device: 'tv' });
    const replies = [
      await as('ann').post(body),
      await as('sync service', 'bob').post(body),
      ...(await Promise.all(
        [{ add: ['big', 'up'] }, { add: ['up'], remove: ['big'] }, { add: null, clear: true }, { device: 'phone' }].map(
          (change) => as('sync service').post({ ...body, ...change }),
        ),
      )),
    ];
    for (const reply of replies) expect([reply.body.code, reply.body.retryToken]).toEqual(['RETRY_TOKEN_INVALID', undefined]);
    expect((await as('sync service').post(body)).status).toBe(200);
  });
});

describe('limits', () => {
  it.each(['userLimit', 'addressLimit'] as const)('ten films count as one request in the %s', async (limit) => {
    const gateway = await gatewayOf({ ...knownCallers(), settings: new LiveSettings({ ...DEFAULT_SETTINGS, [limit]: 2 }) });
    const url = `${await gateway.listen()}/v1/users/ann/favorites`;
    const post = async (count: number) => {
      const headers = { authorization: 'ann', 'content-type': 'application/json' };
      const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ add: films(count) }) });
      await response.arrayBuffer();
      return `${response.status} ${response.headers.get('retry-after')}`;
    };
    // At two requests a second, 500 films take 25 s, of which the burst allowance covers 5 s.
    expect([await post(500), await post(1)]).toEqual(['200 null', '429 20']);
    gateway.clock.advance(25_000);
    for (let request = 0; request < 11; request++) expect(await post(10)).toBe('200 null');
    expect(await post(10)).toBe('429 1');
    const route = gateway.counters.routes.find(({ method, path }) => `${method} ${path}` === 'POST /v1/users/:userId/favorites');
    expect(route?.byStatus.get(200)?.count).toBe(12);
  });

  it('batches that arrive together do not each get the burst allowance', async () => {
    const gateway = await gatewayOf({ ...knownCallers(), settings: new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: 2 }) });
    const list = listOf(gateway, 'ann', { authorization: 'ann' });
    const replies = await Promise.all(Array.from({ length: 5 }, () => list.post({ add: films(200) })));
    expect(replies.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 429, 429, 429, 429]);
  });

  it('without access control, the user limit does not apply', async () => {
    const list = listOf(await gatewayOf({ settings: new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: 2 }) }), 'ann');
    for (let request = 0; request < 3; request++) expect((await list.post({ add: films(200) })).status).toBe(200);
  });

  it('the latency of a large batch or clear is not taken for congestion', async () => {
    // An injected request never counts as served, so this test needs a socket.
    const url = `${await (await gatewayOf({})).listen()}/v1/users/ann/favorites`;
    const post = (body: object) =>
      fetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) });
    const release = vi.spyOn(AdmissionQueue.prototype, 'release');
    onTestFinished(() => release.mockRestore());
    for (const count of [10, 11]) for (const body of [{ add: films(count) }, { clear: true }]) await (await post(body)).text();
    await until(() => release.mock.calls.length >= 4);
    expect(release.mock.calls.map(([, end]) => end)).toEqual(['served', 'served', 'declined', 'declined']);
  });

  it('a batch is admitted as a write', () => {
    expect(priorityOf({ method: 'POST', url: newList().url, headers: { priority: 'u=7' } } as never, ['favorites'])).toBe(
      'write',
    );
  });
});

it("a team's own favorites service without the batch methods gets single writes", async () => {
  const clock = new SimClock();
  const { store, favorites: whole, ...others } = memoryServices(clock);
  const { writeAll: _, clear: __, ...favorites } = whole;
  const gateway = await gatewayOf({ clock, store, services: { ...others, favorites } });
  const list = listOf(gateway, 'ann');
  await list.post({ add: ['heat', 'ran'] });
  const batch = { add: ['up', 'heat'], remove: ['ran', 'big'] };
  store.loseNextReply(true);
  const { retryToken } = (await list.post(batch)).body;
  await gateway.ask('PUT', `${list.url}/ran`);
  expect(outcomes(await list.post({ ...batch, retryToken }))).toEqual(['up added', 'heat present', 'ran removed', 'big absent']);
  expect(await list.films()).toEqual(['heat', 'ran', 'up']);
  expect((await list.post({ clear: true })).body).toEqual({ removed: 3 });
  expect((await list.post({ clear: true })).body).toEqual({ removed: 0 });
});
