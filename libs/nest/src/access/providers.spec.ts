/**
 * Tests the token formats of real identity providers, from the gateway's environment variables through to its responses and its
 * log.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { pino } from 'pino';
import { gatewayConfiguration } from '@app/environment';
import { defineList } from '@app/services';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { SimClock } from '@app/time';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineEndpoint } from '../../../../apps/gateway/src/endpoint-api/endpoint.js';
import { ListsModule } from '../lists/lists.module.js';
import { ownLists } from './policy.js';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../../apps/gateway/src/testing/identity-provider.js';
import {
  type Reply,
  testGateway,
  type TestGateway,
  type TestGatewayOptions,
} from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { startAccessControl } from './access-control.js';

type Settings = Record<string, string>;
type Claims = Record<string, unknown>;

const GATEWAY = {
  TRIPTYCH_NODE_ID: 'gateway-a',
  TRIPTYCH_ZONE: 'zone-a',
  TRIPTYCH_REGION: 'local',
  TRIPTYCH_MEMBERS: JSON.stringify([{ node: 'a1', zone: 'zone-a', region: 'local', host: '127.0.0.1', port: 8003, weight: 1 }]),
  TRIPTYCH_CLUSTER_ID: 'films',
  TRIPTYCH_PORT_HTTP: '8001',
  TRIPTYCH_PORT_ADMIN: '8002',
  TRIPTYCH_SEEDS: '127.0.0.1:8003',
  TRIPTYCH_SECRET_FILE: 'secret',
  TRIPTYCH_ADMIN_TOKEN_FILE: 'token',
};
const NOW_S = Math.floor(new SimClock().wallMs() / 1_000);
const SERVICE = 'triptych-service';
const MAPPED = { MAP_USERS: 'on' };
const hashed = (subject: string): string => `sha256~${createHash('sha256').update(subject).digest('hex')}`;

let clock: SimClock;
let provider: IdentityProvider;
let directory: string;
let gateway: TestGateway;
beforeEach(async () => {
  clock = new SimClock();
  provider = await IdentityProvider.withKey(clock);
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-keys-'));
  writeFileSync(path.join(directory, 'keys.json'), provider.keySet);
});
afterEach(async () => {
  await gateway.close();
  rmSync(directory, { recursive: true });
});

/** @param settings environment variables, named without the prefix TRIPTYCH_AUTH_ */
async function start(settings: Settings = {}, options: TestGatewayOptions = {}): Promise<void> {
  const all = Object.entries({ KEYS: path.join(directory, 'keys.json'), ISSUER, AUDIENCE, ...settings });
  const configuration = gatewayConfiguration({
    ...GATEWAY,
    ...Object.fromEntries(all.map(([name, value]) => [`TRIPTYCH_AUTH_${name}`, value])),
  });
  const access = await startAccessControl(configuration, clock, pino({ level: 'silent' }));
  access.onApplicationShutdown!();
  gateway = await testGateway({ clock, authenticator: access.authenticator, accessPolicy: ownLists, ...options });
}

const ask = (token: string, url: string, method = 'GET', headers = {}): Promise<Reply> =>
  gateway.ask(method, `/v1/users/${url}`, { headers: { authorization: `Bearer ${token}`, ...headers } });
const tokenWith = (claims: Claims): Promise<string> => provider.tokenFor('ann', { claims });
const statusOf = async (claims: Claims, user = 'ann'): Promise<number> =>
  (await ask(await tokenWith(claims), `${user}/favorites`)).status;

describe.each<[what: string, settings: Settings, claims: Claims, user: string]>([
  ['nested roles', { ROLES_CLAIM: 'realm_access.roles' }, { realm_access: { roles: [SERVICE] } }, 'bob'],
  [
    'a dot within a path',
    { ROLES_CLAIM: 'resource_access.tv.app.roles' },
    { resource_access: { tv: {}, 'tv.app': { roles: [SERVICE] } } },
    'bob',
  ],
  ['a URL as a name', { ROLES_CLAIM: 'https://tv.example/roles' }, { 'https://tv.example/roles': [SERVICE] }, 'bob'],
  ['a path below a URL', { USER_CLAIM: 'https://tv.example/claims.id' }, { 'https://tv.example/claims': { id: 'bob' } }, 'bob'],
  ['roles as keys', { ROLES_CLAIM: 'roles' }, { roles: { [SERVICE]: { 77: 'tv.example' } } }, 'bob'],
  ['client_id instead of aud', { AUDIENCE_CLAIM: 'client_id' }, { aud: undefined, client_id: AUDIENCE }, 'ann'],
  ['azp instead of aud', { AUDIENCE_CLAIM: 'azp' }, { aud: 'account', azp: AUDIENCE }, 'ann'],
  ['the second of two audiences', { AUDIENCE: 'tv, phone' }, { aud: ['account', 'phone'] }, 'ann'],
  ['an audience with a comma', { AUDIENCE: 'CN=tv,O=films' }, { aud: 'CN=tv,O=films' }, 'ann'],
  ['an issuer without the slash', { ISSUER: `${ISSUER},https://id.example` }, { iss: 'https://id.example' }, 'ann'],
  ['a numeric user', { USER_CLAIM: 'sub' }, { sub: 42 }, '42'],
  ['a subject that is not an id', MAPPED, { sub: 'auth0|123' }, hashed('auth0|123')],
  ['a clock that is a minute ahead', { CLOCK_TOLERANCE_SECONDS: '90' }, { nbf: NOW_S + 60 }, 'ann'],
])('a token with %s', (_, settings, claims, user) => {
  it('is accepted once that is configured', async () => {
    await start(settings);
    expect(await statusOf(claims, user)).toBe(200);
  });

  it('is rejected by default, with a line in the log', async () => {
    await start();
    expect(await statusOf(claims, user)).toBeOneOf([401, 403]);
    expect(gateway.logged).toMatchObject([{ reason: expect.any(String), expected: expect.anything() }]);
  });
});

it('a clock that is 10 s ahead needs no setting', async () => {
  await start();
  expect(await statusOf({ nbf: NOW_S + 10 })).toBe(200);
});

it('a key without a grant is not a role, and aud does not replace the configured claim', async () => {
  await start({ ROLES_CLAIM: 'roles', AUDIENCE_CLAIM: 'azp' });
  for (const grant of [false, null, {}, [], 'no'])
    expect(await statusOf({ azp: AUDIENCE, roles: { [SERVICE]: grant } }, 'bob')).toBe(403);
  expect(await statusOf({})).toBe(401);
});

it('a numeric user keeps all digits, and must be an integer', async () => {
  await start({ USER_CLAIM: 'user.id' });
  const tokenOf = (id: string) =>
    provider.sign(`{"iss":"${ISSUER}","aud":"${AUDIENCE}","exp":${NOW_S + 60},"user":{"id":${id}}}`);
  const token = await tokenOf('9007199254740993');
  expect((await ask(token, '9007199254740993/favorites')).status).toBe(200);
  expect((await ask(token, '9007199254740992/favorites')).status).toBe(403);
  for (const id of ['1.5', '1e3']) expect((await ask(await tokenOf(id), `${id}/favorites`)).status).toBe(401);
});

describe('with mapped users', () => {
  beforeEach(() => start(MAPPED));

  it('no two subjects share a list', async () => {
    const long = 'x'.repeat(200);
    const subjects = [
      'ann',
      'me',
      'anonymous',
      '..',
      'a@tv.example',
      'A@tv.example',
      hashed('a@tv.example'),
      `${long}1`,
      `${long}2`,
      '\ufffd',
    ];
    const service = await tokenWith({ roles: [SERVICE] });
    for (const [at, sub] of subjects.entries()) await ask(await tokenWith({ sub }), `me/favorites/film-${at}`, 'PUT');
    for (const [at, sub] of subjects.entries()) {
      expect((await ask(service, `${at === 0 ? sub : hashed(sub)}/favorites`)).body.items).toMatchObject([
        { filmId: `film-${at}` },
      ]);
    }
    for (const sub of ['', '\ud800', undefined, ['ann']]) expect(await statusOf({ sub }, 'me')).toBe(401);
  });

  it('cursors, session tokens and event ids work for `me` and the id alike, and for nobody else', async () => {
    const [token, id] = [await tokenWith({ sub: 'auth0|1' }), hashed('auth0|1')];
    await ask(token, 'me/favorites/up', 'PUT');
    const session = { 'session-token': (await ask(token, `${id}/favorites/heat`, 'PUT')).headers['session-token'] };
    const page = `favorites?cursor=${(await ask(token, 'me/favorites?limit=1', 'GET', session)).body.nextCursor}`;
    expect((await ask(token, `${id}/${page}`)).body.items).toHaveLength(1);
    expect((await ask(await tokenWith({ sub: 'auth0|2' }), `me/${page}`)).body.code).toBe('CURSOR_INVALID');
    const [url, authorization] = [await gateway.listen(), `Bearer ${token}`];
    const first = new EventListener(`${url}/v1/users/me/favorites/events`, { authorization });
    await until(() => first.list.size === 2);
    first.disconnect();
    await ask(token, 'me/favorites/up', 'DELETE');
    const second = new EventListener(`${url}/v1/users/${id}/favorites/events`, { authorization, lastId: first.lastId });
    await until(() => second.events.length === 1);
    second.disconnect();
    expect(second.received).toEqual(['removed up']);
  });

  it('`me` works for other lists and for administrators, but not for a service without a user', async () => {
    const token = await tokenWith({ sub: 'auth0|1', roles: ['triptych-admin'] });
    await gateway.ask('PUT', '/v1/users/%6De/ratings/up', { headers: { authorization: `Bearer ${token}` }, body: { stars: 4 } });
    expect((await ask(token, `${hashed('auth0|1')}/ratings/up`)).body.stars).toBe(4);
    await gateway.close();
    await start({ ...MAPPED, USER_CLAIM: 'uid' });
    expect((await ask(token, 'me/ratings')).status).toBe(403);
  });

  it('a gateway without access control does not start', () => {
    expect(() => gatewayConfiguration({ ...GATEWAY, TRIPTYCH_AUTH_MAP_USERS: 'on' })).toThrow(/^TRIPTYCH_AUTH_KEYS is not set/);
  });
});

describe('the log', () => {
  beforeEach(() => start());

  it.each<[Claims, object]>([
    [{ iss: 'https://id.example' }, { claim: 'iss', expected: [ISSUER], actual: 'https://id.example' }],
    [{ aud: ['a', 'b'] }, { claim: 'aud', expected: [AUDIENCE], actual: ['a', 'b'] }],
    [{ aud: undefined }, { claim: 'aud', expected: [AUDIENCE], actual: null }],
    [{ nbf: NOW_S + 600 }, { claim: 'nbf', expected: expect.stringContaining(`before ${NOW_S}`), actual: NOW_S + 600 }],
    [{ exp: NOW_S - 600 }, { claim: 'exp', expected: expect.stringContaining(`after ${NOW_S}`), actual: NOW_S - 600 }],
    [{ sub: 'auth0|1' }, { claim: 'sub', expected: expect.stringContaining('TRIPTYCH_AUTH_MAP_USERS'), actual: 'auth0|1' }],
    [
      { sub: 'bob', roles: ['viewer'] },
      { msg: 'access denied', expected: 'ann', actual: 'bob', rolesClaim: 'roles', roles: ['viewer'] },
    ],
  ])('has both values for %j, and no part of the token', async (claims, line) => {
    const token = await tokenWith(claims);
    const { body } = await ask(token, 'ann/favorites');
    expect(gateway.logged).toMatchObject([{ ...line, traceId: body.instance }]);
    expect(body).not.toHaveProperty('expected');
    for (const part of token.split('.')) expect(JSON.stringify(gateway.logged)).not.toContain(part);
  });

  it('cannot be flooded with made-up tokens', async () => {
    for (let i = 0; i < 200; i++) {
      await ask(
        `${Buffer.from(JSON.stringify({ alg: `${i}${'x'.repeat(5_000)}` })).toString('base64url')}.e30.e30`,
        'ann/favorites',
      );
    }
    clock.advance(60_000);
    expect(gateway.logged).toMatchObject([
      { claim: 'alg', count: 1 },
      { claim: 'alg', count: 199 },
    ]);
    expect(JSON.stringify(gateway.logged).length).toBeLessThan(2_000);
  });
});

describe('profiles', () => {
  const PROFILES = { PROFILES_CLAIM: 'https://tv.example/account.profiles' };
  const naming = (profiles: unknown, sub = 'ann'): Claims => ({ sub, 'https://tv.example/account': { profiles } });
  const statusesOf = (claims: Claims, ...users: string[]): Promise<number[]> =>
    Promise.all(users.map((user) => statusOf(claims, user)));

  it('grant nothing until the claim is configured', async () => {
    await start();
    expect(await statusesOf({ ...naming(['kid']), profiles: ['kid'] }, 'ann', 'kid')).toEqual([200, 403]);
  });

  it('give access to exactly the users that the claim names', async () => {
    await start(PROFILES);
    for (const profiles of [['kid', 7, 'kid'], 'kid 7', ' kid, 7,'])
      expect(await statusesOf(naming(profiles), 'ann', 'kid', '7', 'Kid', 'ki', 'bob')).toEqual([200, 200, 200, 403, 403, 403]);
    for (const none of [undefined, null, '', []]) expect(await statusesOf(naming(none), 'ann', 'kid')).toEqual([200, 403]);
    const long = await provider.sign(
      JSON.stringify({ ...naming(['N']), iss: ISSUER, aud: AUDIENCE, exp: NOW_S + 60 }).replace('"N"', '9007199254740993'),
    );
    expect((await ask(long, '9007199254740993/favorites')).status).toBe(200);
    expect((await ask(long, '9007199254740992/favorites')).status).toBe(403);
  });

  it('are mapped like subjects, and `me` remains the user of the token', async () => {
    await start({ ...PROFILES, ...MAPPED });
    const claims = naming(['auth0|1#kid', 'me', hashed('auth0|2')], 'auth0|1');
    expect(await statusesOf(claims, hashed('auth0|1#kid'), hashed('me'), hashed('auth0|2'))).toEqual([200, 200, 403]);
    await ask(await tokenWith(claims), 'me/favorites/heat-1995', 'PUT');
    expect((await ask(await tokenWith(claims), `${hashed('auth0|1')}/favorites`)).body.items).toHaveLength(1);
    expect(await statusesOf(naming('bob smith'), hashed('bob smith'), 'bob')).toEqual([200, 403]);
  });

  it('invalidate the token if they are malformed or too many, and the log says why', async () => {
    await start(PROFILES);
    const many = (count: number): string[] => Array.from({ length: count }, (_, at) => `kid-${at}`);
    for (const profiles of [
      { kid: true },
      true,
      [['kid']],
      [null],
      ['*'],
      ['..'],
      [''],
      ['anonymous'],
      [1.5],
      many(101),
      many(2_000),
    ])
      expect([profiles, await statusOf(naming(profiles))]).toEqual([profiles, 401]);
    expect(await statusOf(naming(many(100)), 'kid-99')).toBe(200);
    expect(await statusOf({ ...naming(true), roles: [SERVICE] })).toBe(200);
    expect(await statusOf(naming(['kid']), 'bob')).toBe(403);
    const claim = PROFILES.PROFILES_CLAIM;
    expect(gateway.logged.filter(({ level }) => level === 40)).toMatchObject([
      { msg: 'token rejected', claim, reason: expect.stringContaining('not a list of valid user ids'), actual: { kid: true } },
      {
        msg: 'token rejected',
        claim,
        reason: expect.stringContaining('more than 100'),
        actual: expect.stringMatching(/^.{303}$/),
      },
      { msg: 'access denied', expected: 'bob', actual: 'ann', profiles: ['kid'] },
    ]);
  });

  it('work on declared lists, custom endpoints and event streams, until the token expires', async () => {
    const theirs = defineEndpoint({
      ...{ method: 'GET', path: 'v1/users/:userId/theirs/:other', tag: 'test', summary: 'Reads a list', deadlineMs: 300 },
      inputs: { path: z.strictObject({ userId: z.string(), other: z.string() }) },
      output: z.any(),
      respond: (services, { path: { other } }) => services.user(other).favorites(10),
    });
    await start(PROFILES, { endpoints: [theirs], imports: [ListsModule.forFeature(defineList('seen', { kind: 'set' }))] });
    const token = await provider.tokenFor('ann', { claims: naming(['kid']), expiresInS: 60 });
    const statuses = async (user: string): Promise<number[]> => [
      (await ask(token, `${user}/seen/a`, 'PUT')).status,
      (await ask(token, `ann/theirs/${user}`)).status,
      (await ask(token, `${user}/favorites/events`, 'HEAD')).status,
    ];
    expect([await statuses('kid'), await statuses('bob')]).toEqual([
      [200, 200, 200],
      [403, 403, 403],
    ]);
    const stream = new EventListener(`${await gateway.listen()}/v1/users/kid/favorites/events`, {
      authorization: `Bearer ${token}`,
    });
    await until(() => stream.events.length === 1);
    await ask(token, 'kid/favorites/heat-1995', 'PUT');
    await until(() => stream.films.length === 1);
    clock.advance(90_000);
    await until(() => stream.ending !== null);
  });

  it("use the caller's session, retry tokens and cursors, which the profile's own token cannot use", async () => {
    await start(PROFILES);
    const [ann, kid] = [await tokenWith(naming(['kid'])), await provider.tokenFor('kid')];
    const { headers: own } = await ask(ann, 'ann/favorites/a', 'PUT');
    await ask(ann, 'kid/favorites/a', 'PUT');
    await ask(ann, 'kid/favorites/b', 'PUT');
    gateway.store.loseNextReply(true);
    const { headers: failed } = await ask(ann, 'kid/favorites/c', 'PUT');
    const { nextCursor } = (await ask(ann, 'kid/favorites?limit=1')).body;
    const outcomes = async (token: string): Promise<unknown[]> =>
      [
        await ask(token, 'kid/favorites', 'GET', { 'session-token': own['session-token'] }),
        await ask(token, 'kid/favorites/c', 'PUT', { 'retry-token': failed['retry-token'] }),
        await ask(token, `kid/favorites?cursor=${nextCursor}`),
      ].map(({ status, body }) => body.code ?? status);
    expect(await outcomes(ann)).toEqual([200, 200, 200]);
    expect(await outcomes(kid)).toEqual(['SESSION_TOKEN_INVALID', 'RETRY_TOKEN_INVALID', 'CURSOR_INVALID']);
    expect(await outcomes(await tokenWith(naming([])))).toEqual(['ACCESS_DENIED', 'ACCESS_DENIED', 'ACCESS_DENIED']);
  });

  it('can be exported and erased, without touching the user of the token', async () => {
    await start(PROFILES);
    const token = await tokenWith(naming(['kid']));
    for (const user of ['ann', 'kid']) await ask(token, `${user}/favorites/heat-1995`, 'PUT');
    const inTime = async (url: string, method?: string): Promise<Reply> => {
      let reply: Reply | undefined;
      void ask(token, url, method).then((got) => (reply = got));
      await until(() => (clock.advance(10), reply !== undefined));
      return reply!;
    };
    expect((await inTime('kid/export')).body.favorites).toHaveLength(1);
    expect([(await inTime('bob/export')).status, (await inTime('bob/erase', 'POST')).status]).toEqual([403, 403]);
    expect((await inTime('kid/erase', 'POST')).status).toBe(200);
    expect([(await inTime('kid/favorites')).body.total, (await inTime('ann/favorites')).body.total]).toEqual([0, 1]);
  });

  it("share the rate limit of the token's user", async () => {
    await start(PROFILES, { settings: new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: 1 }) });
    const token = await tokenWith(naming(['kid']));
    for (let sent = 0; sent < 10; sent++) await ask(token, 'kid/favorites');
    expect((await ask(token, 'ann/favorites')).status).toBe(429);
    expect((await ask(await provider.tokenFor('kid'), 'kid/favorites')).status).toBe(200);
  });
});
