/** Tests which tokens a gateway with access control accepts. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { base64url, SignJWT, UnsecuredJWT } from 'jose';
import { pino } from 'pino';
import type { ReasonCode } from '@app/contracts';
import { SimClock } from '@app/time';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { AUDIENCE, IdentityProvider, ISSUER, RULES } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { type Reply, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { AccessControl, startAccessControl, warnOfOpenDoor } from './access-control.js';
import { KeyRing, KeysUnreachable } from './key-ring.js';
import { keySource } from './key-sources.js';

const LIST = '/v1/users/ann/favorites';
const silent = pino({ level: 'silent' });

let clock: SimClock;
let provider: IdentityProvider;
let gateway: TestGateway;
beforeEach(async () => {
  clock = new SimClock();
  provider = await IdentityProvider.withKey(clock);
  gateway = await testGateway({ clock, ...(await provider.lock()) });
});
afterEach(() => gateway.close());

const ask = (token: string, url = LIST, method = 'GET'): Promise<Reply> =>
  gateway.ask(method, url, { headers: { authorization: `Bearer ${token}` } });

describe('a locked gateway', () => {
  it('serves the holder of a valid token, however the scheme is written', async () => {
    const token = await provider.tokenFor('ann');
    for (const scheme of ['Bearer', 'bearer', 'BEARER  ']) {
      expect((await gateway.ask('GET', LIST, { headers: { authorization: `${scheme} ${token}` } })).status).toBe(200);
    }
  });

  it('asks for a token if there is none', async () => {
    const { status, body, headers } = await gateway.ask('GET', LIST);
    expect([status, body.code, headers['www-authenticate']]).toEqual([401, 'AUTHENTICATION_REQUIRED', 'Bearer']);
  });

  it('needs no token for health checks, the description of the API, and unknown routes', async () => {
    const statuses = await Promise.all(
      ['/health/live', '/health/ready', '/docs', '/docs/json', '/unknown'].map(async (url) => [
        url,
        (await gateway.ask('GET', url)).status,
      ]),
    );
    expect(Object.fromEntries(statuses)).toEqual({
      '/health/live': 200,
      '/health/ready': 200,
      '/docs': 200,
      '/docs/json': 200,
      '/unknown': 404,
    });
  });

  const claims = (changed: Record<string, unknown>) => () => provider.tokenFor('ann', { claims: changed });
  const tampered = async (change: (parts: string[]) => string[]): Promise<string> =>
    change((await provider.tokenFor('ann')).split('.')).join('.');
  const payloadOf = (claims: object): string => base64url.encode(JSON.stringify(claims));

  it.each<[what: string, reasonCode: ReasonCode, why: RegExp, make: () => Promise<string>]>([
    ['expired', 'token-expired', /has expired/, () => provider.tokenFor('ann', { expiresInS: -60 })],
    [
      'not valid yet',
      'token-not-yet-valid',
      /not valid yet/,
      () => provider.tokenFor('ann', { claims: { nbf: clock.wallMs() / 1_000 + 600 } }),
    ],
    ['without expiry', 'claim-missing', /no claim 'exp'/, claims({ exp: undefined })],
    ['for another audience', 'wrong-audience', /another audience/, claims({ aud: 'billing' })],
    ['without audience', 'claim-missing', /no claim 'aud'/, claims({ aud: undefined })],
    ['of another issuer', 'wrong-issuer', /another issuer/, claims({ iss: 'https://other.example/' })],
    ['without a subject', 'claim-invalid', /not a valid user id/, claims({ sub: undefined })],
    ['with an invalid subject', 'claim-invalid', /not a valid user id/, claims({ sub: 'ann/../bob' })],
    ['of the subject "anonymous"', 'claim-invalid', /not a valid user id/, claims({ sub: 'anonymous' })],
    [
      'signed by nobody',
      'algorithm-not-allowed',
      /algorithm that is not accepted/,
      async () => new UnsecuredJWT({ sub: 'ann', iss: ISSUER, aud: AUDIENCE, exp: clock.wallMs() }).encode(),
    ],
    [
      'with "alg" changed to none',
      'algorithm-not-allowed',
      /algorithm|not a valid/,
      () => tampered(([, body = '', signature = '']) => [payloadOf({ alg: 'none' }), body, signature]),
    ],
    [
      'with the subject changed',
      'invalid-signature',
      /signature is invalid/,
      () =>
        tampered(([head = '', , signature = '']) => [
          head,
          payloadOf({ sub: 'ann', iss: ISSUER, aud: AUDIENCE, exp: clock.wallMs() }),
          signature,
        ]),
    ],
    [
      'without its signature',
      'invalid-signature',
      /signature is invalid/,
      () => tampered(([head = '', body = '']) => [head, body, '']),
    ],
    ['that is none', 'token-malformed', /not a valid JSON Web Token/, async () => 'x.y.z'],
    [
      'signed with an unknown key',
      'unknown-key',
      /unknown key/,
      async () => {
        clock.advance(10_000);
        await provider.addKey('secret', false);
        return provider.tokenFor('ann');
      },
    ],
    [
      'signed with another key than it says',
      'invalid-signature',
      /signature is invalid/,
      async () => {
        await provider.addKey('stolen', false);
        return provider.tokenFor('ann', { header: { kid: 'k1' } });
      },
    ],
  ])('refuses a token %s', async (_, reasonCode, why, make) => {
    const identify = vi.spyOn(gateway.app.get(AccessControl).authenticator!, 'identify');
    const { status, body, headers } = await ask(await make());
    expect([status, body.code]).toEqual([401, 'AUTHENTICATION_REQUIRED']);
    expect(headers['www-authenticate']).toMatch(/^Bearer error="invalid_token", error_description="[^"]+"$/);
    expect(headers['www-authenticate']).toMatch(why);
    // A device gets only the explanation.
    expect(body).not.toHaveProperty('reasonCode');
    await expect(identify.mock.results[0]!.value).rejects.toThrow(errorWith('AUTHENTICATION_REQUIRED', reasonCode));
  });

  it('refuses a token signed with a public key as if it were a shared one', async () => {
    const token = await new SignJWT({ sub: 'ann', iss: ISSUER, aud: AUDIENCE, exp: clock.wallMs() })
      .setProtectedHeader({ alg: 'HS256', kid: 'k1' })
      .sign(Buffer.from(provider.keySet));
    expect((await ask(token)).status).toBe(401);
  });

  it('refuses other schemes, and a token that was good until it expired', async () => {
    for (const authorization of ['Basic YW5uOmFubg==', 'Bearer', 'Bearer a b']) {
      expect([authorization, (await gateway.ask('GET', LIST, { headers: { authorization } })).status]).toEqual([
        authorization,
        401,
      ]);
    }
    const token = await provider.tokenFor('ann', { expiresInS: 60 });
    expect((await ask(token)).status).toBe(200);
    clock.advance(59_000);
    expect((await ask(token)).status).toBe(200);
    clock.advance(10_000);
    expect((await ask(token)).status).toBe(401);
  });

  it('checks a token once, and then knows it', async () => {
    const { authenticator } = gateway.app.get(AccessControl);
    const authorization = `Bearer ${await provider.tokenFor('ann')}`;
    expect(authenticator!.identify(authorization)).toBeInstanceOf(Promise);
    expect(authenticator!.recall(authorization)).toBeNull();
    await authenticator!.identify(authorization);
    const ann = { principal: { kind: 'device', name: 'ann' } };
    expect([authenticator!.identify(authorization), authenticator!.recall(authorization)]).toMatchObject([ann, ann]);
    expect([undefined, 'Bearer', `${authorization}x`].map((other) => authenticator!.recall(other))).toEqual([null, null, null]);
    clock.advance(3_700_000);
    expect(authenticator!.recall(authorization)).toBeNull();
  });
});

describe('the keys', () => {
  it('are replaced without a restart: a new one is fetched when a token names it, and tokens of a withdrawn one are refused', async () => {
    const old = await provider.tokenFor('ann');
    expect((await ask(old)).status).toBe(200);
    clock.advance(10_000);
    await provider.addKey('k2');
    expect((await ask(await provider.tokenFor('ann'))).status).toBe(200);
    expect((await ask(old)).status).toBe(200);
    provider.withdraw('k1');
    clock.advance(300_000);
    await new Promise(setImmediate);
    expect((await ask(old)).status).toBe(401);
    expect((await ask(await provider.tokenFor('ann'))).status).toBe(200);
  });

  it('are tried one after the other for tokens that name none', async () => {
    const tokenOf = (kid: string): Promise<string> => provider.tokenFor('ann', { kid, header: { kid: undefined } });
    clock.advance(10_000);
    await provider.addKey('k2');
    await provider.addKey('stolen', false);
    clock.advance(300_000);
    await new Promise(setImmediate);
    expect([(await ask(await tokenOf('k1'))).status, (await ask(await tokenOf('k2'))).status]).toEqual([200, 200]);
    clock.advance(10_000);
    const refused = await ask(await tokenOf('stolen'));
    expect([refused.status, refused.body.detail]).toEqual([401, "the token's signature is invalid"]);
    expect(
      (await ask(await provider.tokenFor('ann', { kid: 'k2', header: { kid: undefined }, expiresInS: -60 }))).body.detail,
    ).toBe('the token has expired');
  });

  it('may all be withdrawn: then every token is refused', async () => {
    const token = await provider.tokenFor('ann');
    expect((await ask(token)).status).toBe(200);
    provider.withdraw('k1');
    clock.advance(300_000);
    await new Promise(setImmediate);
    expect((await ask(token)).status).toBe(401);
  });

  it('are not fetched for each token with a made-up key', async () => {
    clock.advance(10_000);
    const before = provider.readCount;
    await provider.addKey('made-up', false);
    const statuses: number[] = [];
    for (let i = 0; i < 20; i++) statuses.push((await ask(await provider.tokenFor(`user-${i}`))).status);
    // Only the first token triggers a key reload, which proves that its key is unknown. For the other tokens, the key might be
    // new, so they get 503.
    expect(statuses).toEqual([401, ...Array.from({ length: 19 }, () => 503)]);
    expect(provider.readCount - before).toBe(1);
  });

  it('end the streams of their tokens within ten minutes once they are withdrawn', async () => {
    const authorization = `Bearer ${await provider.tokenFor('ann', { expiresInS: 86_400 })}`;
    const url = `${await gateway.listen()}${LIST}/events`;
    const stream = new EventListener(url, { authorization });
    await until(() => stream.events.length === 1);
    provider.withdraw('k1');
    clock.advance(300_000);
    await new Promise(setImmediate);
    expect(stream.ending).toBeNull();
    clock.advance(300_000);
    await until(() => stream.ending !== null);
    const next = new EventListener(url, { authorization, lastId: stream.lastId });
    await until(() => next.status !== null);
    expect([stream.ending, next.status]).toEqual(['end', 401]);
  });

  describe('that are new', () => {
    const header = { kid: undefined };
    const readAgain = async (): Promise<void> => {
      clock.advance(300_000);
      await new Promise(setImmediate);
      clock.advance(100);
    };

    it.each([
      ['', {}],
      [', also if the token does not name it', { header }],
    ])('get 503 until they could be read, which sends a device to another gateway%s', async (_, options) => {
      await readAgain();
      await provider.addKey('k2');
      const token = await provider.tokenFor('ann', options);
      expect(await ask(token)).toMatchObject({
        status: 503,
        body: { code: 'GATEWAY_STARTING' },
        headers: { 'retry-after': '1' },
      });
      clock.advance(5_000);
      expect((await ask(token)).status).toBe(200);
      clock.advance(60_000);
      provider.failure = new KeysUnreachable('down');
      await provider.addKey('k3');
      expect((await ask(await provider.tokenFor('ann', options))).status).toBe(503);
    });

    it('are told to an EventSource as an event, since it gives up on any other answer', async () => {
      await readAgain();
      await provider.addKey('k2');
      const headers = { authorization: `Bearer ${await provider.tokenFor('ann')}`, accept: 'text/event-stream' };
      const { status, text } = await gateway.ask('GET', `${LIST}/events`, { headers });
      expect([status, text]).toEqual([
        200,
        expect.stringMatching(/^retry: 1000\n\nevent: unavailable\ndata: .*GATEWAY_STARTING/),
      ]);
    });

    it('are not expected of a token that needs to be replaced in any case', async () => {
      const old = await provider.tokenFor('ann');
      const short = await provider.tokenFor('ann', { claims: { iat: undefined }, expiresInS: 60 });
      provider.withdraw('k1');
      await readAgain();
      provider.failure = new KeysUnreachable('down');
      await provider.addKey('k2', false);
      const foreign = await provider.tokenFor('ann', { claims: { iss: 'https://other.example/' } });
      const [head, , signature] = foreign.split('.');
      for (const token of [old, short, foreign, `${head}.x.${signature}`]) {
        expect((await ask(token)).headers['www-authenticate']).toMatch(/unknown key/);
      }
    });
  });

  it('stay in use while the identity provider is down', async () => {
    const token = await provider.tokenFor('ann');
    provider.failure = new KeysUnreachable('down');
    clock.advance(3_610_000);
    await new Promise(setImmediate);
    const fresh = await provider.tokenFor('ann');
    expect([(await ask(fresh)).status, (await ask(token)).status]).toEqual([200, 401]);
  });

  it('that cannot be read are one line in the log, however many tokens wait for them', async () => {
    const warned: unknown[] = [];
    const keyRing = new KeyRing(provider.source, clock, { info: () => {}, warn: (line: unknown) => void warned.push(line) });
    await keyRing.start();
    clock.advance(5_000);
    provider.failure = new KeysUnreachable('down');
    expect(await Promise.all([keyRing.refresh(), keyRing.refresh(), keyRing.refresh()])).toEqual([false, false, false]);
    expect(warned).toEqual([{ why: 'down' }]);
    keyRing.stop();
  });

  it('may come later: until then a gateway answers 503, which says that nothing is wrong with the token', async () => {
    provider.failure = new KeysUnreachable('down');
    const locked = await testGateway({ clock, ...(await provider.lock()) });
    const headers = { authorization: `Bearer ${await provider.tokenFor('ann')}` };
    expect(await locked.ask('GET', LIST, { headers })).toMatchObject({ status: 503, body: { code: 'GATEWAY_STARTING' } });
    provider.failure = null;
    clock.advance(5_000);
    await new Promise(setImmediate);
    expect((await locked.ask('GET', LIST, { headers })).status).toBe(200);
    await locked.close();
  });
});

it('a gateway without access control warns at its start if others than this machine can reach it', () => {
  const warned: unknown[] = [];
  const hosts = [
    '127.0.0.1',
    'localhost',
    '::1',
    '127.8.0.1',
    '0.0.0.0',
    '::',
    '10.0.1.5',
    'gateway.example',
    '127.0.0.1.example',
  ];
  for (const host of hosts) warnOfOpenDoor(host, { warn: ({ host }: { host: string }) => void warned.push(host) } as never);
  expect(warned).toEqual(['0.0.0.0', '::', '10.0.1.5', 'gateway.example', '127.0.0.1.example']);
});

describe('TRIPTYCH_AUTH_KEYS', () => {
  const settings = { ...RULES, userClaim: undefined, rolesClaim: undefined, mapsUsers: false };
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-keys-'));
  const file = path.join(directory, 'keys.json');
  afterEach(() => rmSync(file, { force: true }));

  const start = (keys: string): Promise<unknown> =>
    startAccessControl({ host: '127.0.0.1', auth: { ...settings, keys } }, clock, silent);
  const privateKey = { kty: 'EC', crv: 'P-256', kid: 'mine', x: 'x', y: 'y', d: 'd' };

  it.each([
    ['a file that is not there', null, /^TRIPTYCH_AUTH_KEYS \(.*keys\.json\) cannot be read: ENOENT$/],
    ['a file that is no key set', '-----BEGIN PUBLIC KEY-----', /has no keys: expected a JSON Web Key Set/],
    ['an empty key set', '{"keys": []}', /has no keys/],
    ['a private key', JSON.stringify({ keys: [privateKey] }), /contains a private or shared key \(mine\)/],
    ['a shared key', JSON.stringify({ keys: [{ kty: 'oct', k: 'c2VjcmV0' }] }), /contains a private or shared key/],
  ])('stops the start if it names %s', async (_, text, message) => {
    if (text !== null) writeFileSync(file, text);
    await expect(start(file)).rejects.toThrow(message);
  });

  it('may be a file, which is read again when it changes', async () => {
    writeFileSync(file, provider.keySet);
    const pending = clock.pending;
    const access = await startAccessControl({ host: '127.0.0.1', auth: { ...settings, keys: file } }, clock, silent);
    await provider.addKey('k2');
    const authorization = `Bearer ${await provider.tokenFor('ann')}`;
    await expect(access.authenticator!.identify(authorization)).rejects.toMatchObject({ code: 'GATEWAY_STARTING' });
    writeFileSync(file, provider.keySet);
    clock.advance(5_000);
    await expect(access.authenticator!.identify(authorization)).resolves.toMatchObject({ principal: { name: 'ann' } });
    access.onApplicationShutdown!();
    expect(clock.pending).toBe(pending);
  });

  it('may be an address: one that does not answer is tried again, and one that answers something else stops the start', async () => {
    let answer: [status: number, body: string] = [503, ''];
    const server = createServer((_, response) =>
      response.writeHead(answer[0], answer[0] === 302 ? { location: '/other' } : {}).end(answer[1]),
    );
    await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
    const keys = `http://127.0.0.1:${(server.address() as AddressInfo).port}/jwks.json`;
    const keyRing = new KeyRing(keySource(keys, 'TRIPTYCH_AUTH_KEYS'), clock, silent);
    await keyRing.start();
    expect(keyRing.current).toBeNull();
    answer = [200, provider.keySet];
    clock.advance(1);
    await keyRing.refresh();
    expect(keyRing.current).toBeNull();
    clock.advance(4_998);
    clock.advance(1);
    await keyRing.refresh();
    expect(keyRing.current).not.toBeNull();
    keyRing.stop();
    for (const wrong of [
      [404, ''],
      [302, ''],
      [200, '<html>'],
    ] as (typeof answer)[]) {
      answer = wrong;
      await expect(start(keys)).rejects.toThrow(
        /^TRIPTYCH_AUTH_KEYS \(http:.*\) (?:responded with (?:404|302): expected the URL|has no keys)/,
      );
    }
    answer = [200, 'x'.repeat(600_000)];
    expect(((await start(keys)) as { unavailableReason(): unknown }).unavailableReason()).toMatchObject({
      code: 'GATEWAY_STARTING',
    });
    await new Promise((resolve) => server.close(resolve));
  });
});
