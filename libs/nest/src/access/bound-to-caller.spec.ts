/**
 * With access control, one caller cannot use another caller's lists, session tokens, retry tokens, cursors, event ids or streams.
 */
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { IdentityProvider } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

const LIST = '/v1/users/ann/favorites';
const SERVICE = 'recommender service';

let clock: SimClock;
let store: MemoryListStore;
/** Two gateways that share a store: `open` has no access control, and `locked` has it. */
let open: TestGateway;
let locked: TestGateway;
beforeEach(async () => {
  clock = new SimClock();
  store = new MemoryListStore(clock);
  open = await testGateway({ clock, store });
  locked = await testGateway({ clock, store, ...knownCallers() });
  for (const film of ['a', 'b', 'c'])
    for (const user of ['ann', 'bob']) await open.ask('PUT', `/v1/users/${user}/favorites/${film}`);
});
afterEach(async () => {
  await open.close();
  await locked.close();
});

const askAs = (authorization: string, method: string, url: string, headers: Record<string, string> = {}): Promise<Reply> =>
  locked.ask(method, url, { headers: { authorization, ...headers } });
const statusAndCode = ({ status, body }: Reply): unknown[] => [status, body?.code];
const filmsOf = ({ body }: Reply): string[] => body.items.map(({ filmId }: { filmId: string }) => filmId);

describe('a list', () => {
  it('is open to its user, to services and to administrators', async () => {
    for (const caller of ['ann', SERVICE, 'root admin']) {
      expect([caller, (await askAs(caller, 'GET', LIST)).status, (await askAs(caller, 'PUT', `${LIST}/d`)).status]).toEqual([
        caller,
        200,
        200,
      ]);
    }
  });

  it.each(['favorites', 'favorites/events', 'bookmarks', 'ratings', 'home', 'continue-watching'])(
    'is closed to other users: %s',
    async (what) => {
      expect(statusAndCode(await askAs('bob', 'GET', `/v1/users/ann/${what}`))).toEqual([403, 'ACCESS_DENIED']);
      expect(statusAndCode(await locked.ask('GET', `/v1/users/ann/${what}`))).toEqual([401, 'AUTHENTICATION_REQUIRED']);
    },
  );
});

describe('what a gateway gives to a caller', () => {
  it('a session token serves only its holder; one from before serves every user with their own lists', async () => {
    const before = (await open.ask('GET', LIST)).headers['session-token']!;
    const own = await askAs('ann', 'GET', LIST, { 'session-token': before });
    expect(own.status).toBe(200);
    const headers = { 'session-token': own.headers['session-token']! };
    expect((await askAs('ann', 'GET', LIST, headers)).status).toBe(200);
    expect(statusAndCode(await askAs('bob', 'GET', '/v1/users/bob/favorites', headers))).toEqual([400, 'SESSION_TOKEN_INVALID']);
    expect(statusAndCode(await askAs(SERVICE, 'GET', LIST, headers))).toEqual([400, 'SESSION_TOKEN_INVALID']);
    expect(statusAndCode(await askAs('bob', 'GET', LIST, { 'session-token': before }))).toEqual([403, 'ACCESS_DENIED']);
  });

  it('a cursor serves only its holder; one from before serves the user of the list', async () => {
    const before = (await open.ask('GET', `${LIST}?limit=1`)).body.nextCursor;
    const second = await askAs('ann', 'GET', `${LIST}?limit=1&cursor=${before}`);
    expect(filmsOf(second)).toEqual(['b']);
    const next = `${LIST}?limit=1&cursor=${second.body.nextCursor}`;
    expect(filmsOf(await askAs('ann', 'GET', next))).toEqual(['c']);
    expect(statusAndCode(await askAs(SERVICE, 'GET', next))).toEqual([400, 'CURSOR_INVALID']);
    expect(statusAndCode(await askAs('bob', 'GET', `/v1/users/bob/favorites?cursor=${before}`))).toEqual([400, 'CURSOR_INVALID']);
  });

  it('a retry token serves only its holder; one from before serves the user of the list', async () => {
    store.loseNextReply(false);
    const before = (await open.ask('PUT', `${LIST}/d`)).headers['retry-token']!;
    expect((await askAs('ann', 'PUT', `${LIST}/d`, { 'retry-token': before })).status).toBe(200);
    expect(statusAndCode(await askAs('bob', 'PUT', `${LIST}/d`, { 'retry-token': before }))).toEqual([403, 'ACCESS_DENIED']);
    store.loseNextReply(false);
    const own = { 'retry-token': (await askAs('ann', 'PUT', `${LIST}/e`)).headers['retry-token']! };
    expect(statusAndCode(await askAs(SERVICE, 'PUT', `${LIST}/e`, own))).toEqual([400, 'RETRY_TOKEN_INVALID']);
    expect(statusAndCode(await askAs('bob', 'PUT', '/v1/users/bob/favorites/e', own))).toEqual([400, 'RETRY_TOKEN_INVALID']);
    expect((await askAs('ann', 'PUT', `${LIST}/e`, own)).status).toBe(200);
  });

  it('an event id serves only its holder: others get the whole list', async () => {
    const url = await locked.listen();
    const heard = async (authorization: string, lastId?: string): Promise<EventListener> => {
      const listener = new EventListener(`${url}${LIST}/events`, { lastId, authorization });
      await until(() => listener.events.length > 0);
      listener.disconnect();
      return listener;
    };
    const { lastId } = await heard('ann');
    await open.ask('PUT', `${LIST}/d`);
    expect((await heard('ann', lastId)).received).toEqual(['added d']);
    expect((await heard(SERVICE, lastId)).received).toEqual(['list a b c d']);
    await until(() => store.watchers === 0);
  });
});

describe('while access control is being turned on, an open gateway takes what a locked one gave out', () => {
  let behindKeys: TestGateway;
  let provider: IdentityProvider;
  beforeEach(async () => {
    provider = await IdentityProvider.withKey(clock);
    behindKeys = await testGateway({ clock, store, ...(await provider.lock()) });
  });
  afterEach(() => behindKeys.close());

  it.each([
    ['a user', 'ann', []],
    ['a service', 'kx8@clients', ['triptych-service']],
  ])('to %s', async (_, name, roles) => {
    const authorization = `Bearer ${await provider.tokenFor(name, { claims: { roles } })}`;
    const ask = (gateway: TestGateway, method: string, url: string, headers: Record<string, string> = {}): Promise<Reply> =>
      gateway.ask(method, url, { headers: { authorization, ...headers } });
    const page = await ask(behindKeys, 'GET', `${LIST}?limit=1`);
    const session = { 'session-token': page.headers['session-token']! };
    expect((await ask(open, 'GET', LIST, session)).status).toBe(200);
    expect((await ask(open, 'GET', '/v1/films', session)).status).toBe(200);
    expect(filmsOf(await ask(open, 'GET', `${LIST}?limit=1&cursor=${page.body.nextCursor}`))).toEqual(['b']);
    store.loseNextReply(false);
    const retry = { 'retry-token': (await ask(behindKeys, 'PUT', `${LIST}/d`)).headers['retry-token']! };
    expect((await ask(open, 'PUT', `${LIST}/d`, retry)).status).toBe(200);
  });

  it('as the id of an event', async () => {
    const authorization = `Bearer ${await provider.tokenFor('ann')}`;
    const heard = async (gateway: TestGateway, lastId?: string): Promise<EventListener> => {
      const listener = new EventListener(`${await gateway.listen()}${LIST}/events`, { lastId, authorization });
      await until(() => listener.events.length > 0);
      listener.disconnect();
      return listener;
    };
    const { lastId } = await heard(behindKeys);
    await open.ask('PUT', `${LIST}/d`);
    expect((await heard(open, lastId)).received).toEqual(['added d']);
    await until(() => store.watchers === 0);
  });

  it('but nothing that is forged', async () => {
    const authorization = `Bearer ${await provider.tokenFor('ann')}`;
    const forged = (await askAs('ann', 'GET', LIST)).headers['session-token']!;
    expect(
      statusAndCode(await open.ask('GET', LIST, { headers: { authorization, 'session-token': `${forged.slice(0, -2)}AA` } })),
    ).toEqual([400, 'SESSION_TOKEN_INVALID']);
  });
});

it('an event stream ends when the token that opened it expires', async () => {
  const gateway = await testGateway({ clock, store, ...knownCallers(clock.wallMs() + 60_000) });
  const listener = new EventListener(`${await gateway.listen()}${LIST}/events`, { authorization: 'ann' });
  await until(() => listener.events.length > 0);
  clock.advance(59_000);
  await open.ask('PUT', `${LIST}/d`);
  await until(() => listener.events.length === 2);
  expect(listener.ending).toBeNull();
  clock.advance(1_000);
  await until(() => listener.ending !== null);
  expect([listener.ending, store.watchers]).toEqual(['end', 0]);
  await gateway.close();
});
