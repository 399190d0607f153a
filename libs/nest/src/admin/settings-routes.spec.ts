/** Changes settings through the admin API, and checks the responses that clients then get. */
import { TriptychError } from '@app/contracts';
import { DEFAULT_SETTINGS, definitionOf, followSettings, LiveSettings } from '@app/settings';
import { SeededRandom } from '@app/time';
import type { Subscription } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TOKEN_CALLER } from '@app/admin-api';
import { FirstSettings } from '../store/first-settings.js';
import { askOverTime, testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { settingsRoutes } from './settings-routes.js';

const LIST = '/v1/users/ada/favorites';

let settings: LiveSettings;
let gateway: TestGateway;
let following: Subscription;
beforeEach(async () => {
  settings = new LiveSettings({ ...DEFAULT_SETTINGS, userLimit: 50 });
  gateway = await testGateway({ settings });
  following = followSettings(settings, gateway).subscribe();
});
afterEach(() => {
  following.unsubscribe();
  return gateway.close();
});

/** Calls `GET settings/at/TIME` or `POST settings`. */
async function call(method: string, path: string, body?: object): Promise<any> {
  const routes = settingsRoutes(
    settings,
    { TRIPTYCH_USER_LIMIT: '50', TRIPTYCH_ADDRESS_LIMIT: '' },
    { ...gateway, random: new SeededRandom(1), copies: 3 },
  );
  const [, time] = path.split('/at/');
  const route = routes.find((each) => each.method === method && each.path === (time === undefined ? path : 'settings/at/:time'))!;
  return route.handle(route.body?.parse(body), { ...(time !== undefined && { time }) }, TOKEN_CALLER);
}
const change = (set: Record<string, string | null>, more: object = {}) => call('POST', 'settings', { set, by: 'ann', ...more });
const levelOf = async (method: string, url: string, headers = {}): Promise<string> =>
  (await gateway.ask(method, url, { headers })).headers['consistency-achieved']!.split(';')[0]!;

describe('a changed setting', () => {
  it('chooses the level of each kind of list, for requests that name none', async () => {
    await change({ 'read-level': 'one', 'read-level.ratings': 'all', 'write-level.favorites': 'two' });
    expect(
      await Promise.all(['favorites', 'bookmarks', 'ratings'].map((list) => levelOf('GET', `/v1/users/ada/${list}`))),
    ).toEqual(['one', 'one', 'all']);
    expect([await levelOf('PUT', `${LIST}/heat-1995`), await levelOf('DELETE', '/v1/users/ada/ratings/heat-1995')]).toEqual([
      'two',
      'quorum',
    ]);
    expect([
      await levelOf('GET', LIST, { consistency: 'two' }),
      await levelOf('PUT', `${LIST}/heat-1995`, { consistency: 'all' }),
    ]).toEqual(['two', 'all']);
    await change({ 'read-level': null });
    expect(await levelOf('GET', LIST)).toBe('quorum');
  });

  it('names a level to fall back to', async () => {
    await change({ 'read-level': 'all, one' });
    gateway.store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few'));
    expect((await gateway.ask('GET', LIST)).headers['consistency-achieved']).toMatch(/^one; .*fallback=yes/);
  });

  it('limits the time of a request, and of a page with its services', async () => {
    gateway.store.delayMs = 1_000;
    expect((await askOverTime(gateway, LIST)).status).toBe(200);
    await overTime(change({ 'request-timeout': '900ms' }));
    // The gateway reads the change from the slow store.
    gateway.clock.advance(2_000);
    expect((await askOverTime(gateway, LIST)).status).toBe(504);

    gateway.store.delayMs = 100;
    // Use a different film each time, because a cached result would otherwise replace a call that times out.
    const similar = (film: string) => askOverTime(gateway, `/v1/films/${film}/similar`);
    expect((await similar('heat-1995')).status).toBe(404);
    gateway.store.delayMs = 200;
    expect((await similar('ran-1985')).status).toBe(504);
    await overTime(change({ 'page-time': '500%' }));
    gateway.clock.advance(400);
    expect((await similar('jaws-1975')).status).toBe(404);
  });
});

/** Lets virtual time pass until the promise settles. */
async function overTime<T>(promise: Promise<T>): Promise<T> {
  let isDone = false;
  void promise.finally(() => (isDone = true));
  while (!isDone) {
    gateway.clock.advance(10);
    await new Promise(setImmediate);
  }
  return promise;
}

describe('the admin calls', () => {
  const valueOf = async (name: string, path = 'settings') =>
    (await call('GET', path)).settings.find((each: any) => each.name === name);

  it('tell every value, where it comes from, and who changed it', async () => {
    expect(await valueOf('user-limit')).toMatchObject({ value: '50', from: 'environment' });
    expect(await valueOf('address-limit')).toMatchObject({ value: 'none', from: 'default' });
    const before = new Date(gateway.clock.wallMs()).toISOString();
    gateway.clock.advance(5_000);
    expect(await change({ 'user-limit': '7' }, { by: ' Zoë\n', reason: 'two\nlines \u001b[31m' })).toEqual({
      version: 1,
      changed: [{ name: 'user-limit', from: null, to: '7' }],
    });
    const at = new Date(gateway.clock.wallMs()).toISOString();
    expect(await valueOf('user-limit')).toMatchObject({
      value: '7',
      from: 'changed',
      changed: { version: 1, at, by: 'Zoë', reason: 'two lines [31m' },
    });
    expect(await valueOf('user-limit', `settings/at/${before}`)).toMatchObject({ value: '50' });
    expect(await call('GET', 'settings/history')).toMatchObject({
      version: 1,
      history: [{ at, by: 'Zoë', settings: [{ name: 'user-limit', from: null, to: '7' }] }],
    });
    await expect(call('GET', 'settings/at/noon')).rejects.toThrow('expected a date and time');
  });
});

it('a gateway is not ready before it has read the settings, but does not wait for ever', () => {
  const { clock } = gateway;
  const unread = new FirstSettings({ version: null }, clock);
  clock.advance(60_000);
  expect(unread.unavailableReason()?.code).toBe('GATEWAY_STARTING');
  clock.advance(5_001);
  expect(unread.unavailableReason()).toBeNull();
  expect(new FirstSettings({ version: 0 }, clock).unavailableReason()).toBeNull();
});

it('with any extreme value of any setting, a gateway serves and stays ready, and the setting can be undone', async () => {
  const listed: string[] = (await call('GET', 'settings')).settings.map(({ name }: { name: string }) => name);
  const ofService = ['timeout', 'concurrency', 'retry', 'hedge', 'circuit'].map((field) => `service.favorites.${field}`);
  const before = settings.current;
  for (const name of [...listed, ...ofService, 'experiment.rows']) {
    // The description of a kind names its bounds and its choices.
    const { kind } = definitionOf(name)!;
    const extremes = kind.expected.split(/[ ,]+/).filter((word) => kind.read(word) !== undefined);
    expect(extremes, name).not.toEqual([]);
    for (const value of extremes) {
      await change({ [name]: value });
      const replies = [
        await gateway.ask('PUT', `${LIST}/heat-1995`),
        await gateway.ask('GET', LIST),
        await gateway.ask('GET', '/health/ready'),
      ];
      expect(
        replies.map(({ status }) => status),
        `${name}=${value}`,
      ).toEqual([200, 200, 200]);
      await change({ [name]: null });
      expect(settings.current).toEqual(before);
    }
  }
});
