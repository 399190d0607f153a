import { expect, it } from 'vitest';
import { Device, World } from '../testing/offline-devices.js';

const HOUR_MS = 3_600_000;
const KEY = 'triptych.queue.ann';

/** A device that has been online, and has then lost its network. */
async function offline({ errorMs = 0, acceptsAges = true } = {}) {
  const world = new World();
  const { clock, cluster } = world;
  const time = { errorMs };
  const respond = cluster.respond.bind(cluster);
  cluster.respond = (...request) => {
    const { headers, body, ...rest } = respond(...request);
    return {
      ...rest,
      headers: { ...headers, 'gateway-time': String(clock.wallMs()) },
      body: acceptsAges ? body.replace('"erasedAt"', '"isLimited":true,$&') : body,
    };
  };
  const now = (): string => new Date(clock.wallMs() + time.errorMs).toISOString();
  const tv = new Device(world, {
    portsOver: (storage) => ({ storage, lock: null, isLocked: world.isLocked, onStored: () => () => {}, now }),
  });
  await world.settle(tv.client.favorites.all());
  tv.setOnline(false);
  const steps = {
    add: () => world.settle(tv.client.favorites.add('x')),
    wait: () => world.advance(100_000),
    restart: () => tv.restart(),
    ahead: () => (time.errorMs += HOUR_MS),
    back: () => (time.errorMs -= HOUR_MS),
    downgrade: () => tv.stored.set(KEY, tv.stored.get(KEY)!.replaceAll(/,"(dating":\[.*?\]|skewMs":[-\d]+)/g, '')),
  };
  /** Returns the age with which the add arrives, in units of `wait`. */
  return async (script: string): Promise<number | null> => {
    for (const step of script.split(' ')) await steps[step as keyof typeof steps]();
    tv.setOnline(true);
    await world.advance(1_000);
    expect(cluster.films).toEqual(['x']);
    const age = tv.writes[0]!.headers['write-age'];
    return age === undefined ? null : Math.round(Number(age) / 100_000);
  };
}

it.each([
  ['add wait', 1],
  ['wait add wait wait', 2],
  ['add ahead wait', 1],
  ['add back wait', 1],
  ['add wait restart wait', 2],
  ['restart add wait restart', 1],
])('a change has its age after: %s', async (script, age) => {
  for (const errorMs of [0, -24 * HOUR_MS]) expect(await (await offline({ errorMs }))(script)).toBe(age);
});

it.each([
  'add wait restart ahead',
  'add wait wait restart back',
  'back restart add wait restart ahead',
  'ahead restart add wait restart back',
  'add ahead wait restart back',
  'add wait downgrade restart',
])('a change has no age after: %s', async (script) => {
  expect((await (await offline())(script)) ?? 0).toBe(0);
});

it('a gateway of an earlier release gets no age, which a proxy in front of it may not allow', async () => {
  expect(await (await offline({ acceptsAges: false }))('add wait')).toBeNull();
});
