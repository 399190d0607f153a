/** `token` returns the token of whoever is signed in, which changes when someone signs in through another tab. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { createClient, type FetchLike } from './index.js';
import { createOfflineClient, type OfflineOptions } from './offline/index.js';
import { ModelCluster } from './testing/model-cluster.js';

const tokenOf = (claims: object): string => `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.signature`;
const [ANN, BOB] = [{ sub: 'auth0|ann?>?>' }, { sub: 'auth0|bob' }];

/** A gateway that keeps one list for each token's `sub` and `profile`. */
function browser(first: object = ANN) {
  const lists = new Map<string, ModelCluster>();
  const listOf = ({ sub, profile }: { sub?: string; profile?: string }): ModelCluster => {
    const key = `${sub} ${profile}`;
    return lists.get(key) ?? lists.set(key, new ModelCluster()).get(key)!;
  };
  const state = { signedIn: tokenOf(first) as string | null, isOnline: true };
  const fetch: FetchLike = async (url, { method, headers, body }) => {
    if (!state.isOnline) throw new TypeError('Failed to fetch');
    const token = headers['authorization']?.slice('Bearer '.length);
    if (token !== state.signedIn) return new Response('', { status: 401, headers: { 'served-by': 'zone=a' } });
    if (url.endsWith('/events')) return new Response('', { status: 503 });
    const list = listOf(JSON.parse(Buffer.from(token.split('.')[1]!, 'base64url').toString()));
    const response = list.respond({ method: method as 'GET', path: url, headers, body });
    return new Response(response.body || null, response as ResponseInit);
  };
  const options = { gateways: ['http://a'], user: 'me', token: () => state.signedIn, fetch };
  const stored = new Map<string, string>();
  const open = (more: Partial<OfflineOptions> = {}) => {
    const queueStorage = { getItem: stored.get.bind(stored), setItem: stored.set.bind(stored), removeItem() {} };
    const client = createOfflineClient({ ...options, account: 'ann', queueStorage, onConflict() {}, ...more });
    onTestFinished(() => client.close());
    return client;
  };
  const signIn = (claims: object): void => void Object.assign(state, { signedIn: tokenOf(claims), isOnline: true });
  return { state, stored, options, open, signIn, filmsOf: (claims: object) => listOf(claims).films };
}

const SIGN_IN = { code: 'AUTHENTICATION_REQUIRED', advice: 'sign-in', message: expect.stringContaining('another person') };

describe('a queued change', () => {
  it.each([false, true])('waits until the person who made it signs in again (restart: %s)', async (restarts) => {
    const { state, open, signIn, filmsOf } = browser();
    let client = open();
    state.isOnline = false;
    await client.favorites.add('heat');
    await client.queue.flush().catch(() => {});
    signIn(BOB);
    if (restarts) client = (client.close(), open());
    await expect(client.queue.flush()).rejects.toMatchObject(SIGN_IN);
    signIn({ ...ANN, jti: 'renewed' });
    await client.queue.flush();
    expect([filmsOf(ANN), filmsOf(BOB)]).toEqual([['heat'], []]);
  });

  it('in a long queue waits even after 0.4.0 has rewritten the queue', async () => {
    const { state, stored, open, signIn, filmsOf } = browser();
    const client = open();
    state.isOnline = false;
    for (let at = 0; at < 30; at++) await client.favorites.add(`film-${at}`);
    await client.queue.flush().catch(() => {});
    client.close();
    const key = 'triptych.queue.me:ann';
    stored.set(key, JSON.stringify({ ...JSON.parse(stored.get(key)!), holder: undefined }));
    signIn(BOB);
    await expect(open().queue.flush()).rejects.toMatchObject(SIGN_IN);
    expect(filmsOf(BOB)).toEqual([]);
  });

  it('waits if the other person signed in before the first request', async () => {
    const { open, signIn, filmsOf } = browser();
    const client = open();
    await client.queue.flush();
    signIn(BOB);
    await client.bookmarks.set('heat', 60);
    await expect(client.queue.flush()).rejects.toMatchObject(SIGN_IN);
    await expect(client.eraseUser()).rejects.toMatchObject(SIGN_IN);
    expect(filmsOf(BOB)).toEqual([]);
  });

  it('waits if the token has the same subject, but no longer names the account', async () => {
    const { state, open, signIn } = browser({ ...ANN, profile: 'ann' });
    const client = open();
    state.isOnline = false;
    await client.favorites.add('heat');
    await client.queue.flush().catch(() => {});
    signIn({ ...ANN, profile: 'child' });
    await expect(client.queue.flush()).rejects.toMatchObject(SIGN_IN);
  });

  it('is sent under a new subject if the queue was empty when the subject changed', async () => {
    const { open, signIn, filmsOf } = browser();
    const before = open();
    await before.favorites.add('heat');
    await before.queue.flush();
    before.close();
    signIn({ sub: 'okta|ann' });
    const client = open();
    await client.favorites.all();
    await client.favorites.add('alien');
    await client.queue.flush();
    expect(filmsOf({ sub: 'okta|ann' })).toEqual(['alien']);
  });
});

it('the plain client does not continue as another person', async () => {
  const { options, signIn, filmsOf } = browser();
  const client = createClient(options);
  await client.favorites.add('heat');
  signIn(BOB);
  await expect(client.favorites.add('alien')).rejects.toMatchObject({ ...SIGN_IN, applied: 'no' });
  expect(filmsOf(BOB)).toEqual([]);
});
