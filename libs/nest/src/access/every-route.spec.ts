/**
 * Combines every route of the OpenAPI document with every kind of token, token holder and user. Each access decision is compared
 * with a three-line reference rule. New routes are tested automatically.
 */
import * as fc from 'fast-check';
import { SignJWT, UnsecuredJWT } from 'jose';
import { DEFAULT_SETTINGS, LiveSettings } from '@app/settings';
import { systemClock as clock } from '@app/time';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

interface Route {
  readonly method: string;
  readonly path: string;
  readonly isStream: boolean;
}

interface Holder {
  readonly name: string;
  readonly roles?: unknown;
  /** Whether the roles let the holder act for others. */
  readonly isTrusted: boolean;
}

const HOLDERS: readonly Holder[] = [
  { name: 'ann', isTrusted: false },
  { name: 'bob', roles: [], isTrusted: false },
  // Roles of other applications, and names that only resemble Triptych's roles.
  { name: 'cy', roles: ['admin', 'service', 'Triptych-Admin', 'triptych-admin '], isTrusted: false },
  { name: 'dee', roles: { 'triptych-admin': true }, isTrusted: false },
  { name: 'recommender', roles: ['triptych-service'], isTrusted: true },
  { name: 'root', roles: 'openid triptych-admin', isTrusted: true },
];
/** Each user id as it is written in a path, and as it is decoded. */
const USERS = [
  ['ann', 'ann'],
  ['a%6En', 'ann'],
  ['Ann', 'Ann'],
  ['bob', 'bob'],
] as const;

let gateway: TestGateway;
let provider: IdentityProvider;
let routes: Route[];

beforeAll(async () => {
  provider = await IdentityProvider.withKey(clock);
  await provider.addKey('foreign', false);
  gateway = await testGateway({
    clock,
    settings: new LiveSettings({ ...DEFAULT_SETTINGS, requestTimeoutMs: 50 }),
    ...(await provider.lock()),
  });
  const { paths } = (await gateway.ask('GET', '/docs/json')).body as { paths: Record<string, Record<string, any>> };
  routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { responses }]) => ({
      method: method.toUpperCase(),
      path,
      isStream: 'text/event-stream' in (responses[200]?.content ?? {}),
    })),
  );
});
afterAll(() => gateway.close());

type Headers = readonly (readonly [what: string, authorization: string | undefined])[];

/** Returns the `Authorization` headers that this holder, or an impostor, might send. */
async function headersOf({ name, roles }: Holder): Promise<Headers> {
  const own = { kid: 'k1', claims: { roles } };
  const nowS = clock.wallMs() / 1_000;
  const claims = { sub: name, roles, iss: ISSUER, aud: AUDIENCE, exp: nowS + 600 };
  const good = await provider.tokenFor(name, own);
  const [head, , signature] = good.split('.');
  const [, bodyOfRoot] = (await provider.tokenFor('root', { kid: 'k1', claims: { roles: ['triptych-admin'] } })).split('.');
  const tokens = {
    good,
    expired: await provider.tokenFor(name, { ...own, expiresInS: -60 }),
    early: await provider.tokenFor(name, { ...own, claims: { roles, nbf: nowS + 600 } }),
    'of another audience': await provider.tokenFor(name, { ...own, claims: { roles, aud: ['billing'] } }),
    'of another issuer': await provider.tokenFor(name, { ...own, claims: { roles, iss: `${ISSUER}x` } }),
    // This token was issued before the gateway loaded its keys. The key of a more recent token might be new, which would give
    // 503.
    'of an unknown key': await provider.tokenFor(name, { kid: 'foreign', claims: { roles, iat: nowS - 60 } }),
    'of a wrong key': await provider.tokenFor(name, { ...own, kid: 'foreign', header: { kid: 'k1' } }),
    'with the claims of root': [head, bodyOfRoot, signature].join('.'),
    'signed by nobody': new UnsecuredJWT(claims).encode(),
    'signed with the public key': await new SignJWT(claims)
      .setProtectedHeader({ alg: 'HS256', kid: 'k1' })
      .sign(Buffer.from(provider.keySet)),
    'cut short': good.slice(0, -4),
  };
  const bearers = Object.entries(tokens).map(([what, token]) => [what, `Bearer ${token}`] as const);
  return [['none', undefined], ['a name', `Basic ${Buffer.from(`${name}:`).toString('base64')}`], ...bearers];
}

it('lets in exactly those who may, in 2,000 combinations', async () => {
  const known = await Promise.all(HOLDERS.map(async (holder) => ({ holder, headers: await headersOf(holder) })));
  // Choose valid tokens more often, because only their outcome depends on the route and the user.
  const headerOf = (headers: Headers) =>
    fc.oneof(fc.constantFrom(...headers), fc.constantFrom(...headers.filter(([what]) => what === 'good')));
  const credentials = fc.constantFrom(...known).chain(({ holder, headers }) => fc.tuple(fc.constant(holder), headerOf(headers)));
  const combination = fc.tuple(fc.constantFrom(...routes), credentials, fc.constantFrom(...USERS), fc.boolean());
  const isRightlyAnswered = async ([
    { method, path, isStream },
    [holder, [what, authorization]],
    [written, user],
    isHead,
  ]: typeof combination extends fc.Arbitrary<infer C> ? C : never) => {
    const isAllowed = holder.isTrusted || !path.includes('{userId}') || user === holder.name;
    const expected = path.startsWith('/health/') ? 'in' : what !== 'good' ? 401 : isAllowed ? 'in' : 403;
    // Any GET can be sent as HEAD. An authorized stream request must use HEAD, because the stream would never end.
    const asked = method === 'GET' && (isHead || (isStream && expected === 'in')) ? 'HEAD' : method;
    const url = path.replace('{userId}', written).replace(/\{\w+\}/g, 'heat-1995');
    const { status } = await gateway.ask(asked, url, { headers: authorization === undefined ? {} : { authorization } });
    expect(status === 401 || status === 403 ? status : 'in').toBe(expected);
  };
  await fc.assert(fc.property(combination, isRightlyAnswered), { numRuns: 2_000, seed: 1 });
}, 60_000);
