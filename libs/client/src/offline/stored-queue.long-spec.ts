/** A queue that is long enough to be stored in pages, under crashes, full storage and other windows. */
import { describe, expect, it } from 'vitest';
import { Device, World } from '../testing/offline-devices.js';
import type { QueueStorage } from './interfaces.js';
import type { OfflinePorts } from './ports.js';

const KEY = 'triptych.queue.ann';

/** Adds films, and removes every third one much later. Each change has its own request, and one effect. */
const scriptOf = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => (at >= 18 && at % 3 === 0 ? `remove f${at - 17}` : `add f${at}`));

function make({ client: { favorites } }: Device, step: string): Promise<unknown> {
  const [type, film] = step.split(' ') as [string, string];
  return type === 'add' ? favorites.add(film, { position: 'last' }) : favorites.remove(film);
}

const queued = ({ client }: Device): string[] => client.queue.status.changes.map(({ type, filmId }) => `${type} ${filmId}`);
const effects = ({ cluster }: World): string[] => cluster.effects.map(({ type, filmId }) => `${type} ${filmId}`);
const pageKeys = ({ stored }: Pick<Device, 'stored'>): string[] =>
  [...stored.keys()].filter((key) => /\.page\..*queue/.test(key));
const sizeOf = ({ stored }: Device): number => [...stored].join().length;

async function start(hasLocks: boolean) {
  const world = new World();
  const portsOver = (storage: QueueStorage): OfflinePorts => {
    // The locks of a window end with it.
    const { lock, isLocked } = new World();
    return { storage, lock: hasLocks ? lock : null, isLocked, onStored: () => () => {}, now: () => new Date(0).toISOString() };
  };
  const tv = new Device(world, { portsOver });
  await world.advance(500);
  tv.setOnline(false);
  return { world, tv };
}

/** Restarts the device, and returns the changes that it would send again although they had taken effect. */
async function recover(world: World, tv: Device, reported: readonly string[], mayHold = false): Promise<string[]> {
  tv.setOnline(false);
  tv.restart();
  await world.advance(6_000);
  const again = queued(tv).filter((change) => effects(world).includes(change));
  tv.setOnline(true);
  await world.settle(tv.client.queue.flush());
  await world.advance(100);
  const held = mayHold ? tv.client.queue.status.conflicts.map(({ change }) => `${change.type} ${change.filmId}`) : [];
  // Without locks, unused pages outlive a queue that still holds something by a few seconds.
  if (held.length > 0) await world.advance(5_000);
  const expected = reported.filter((change) => !held.includes(change));
  // The change that the crash interrupted may have been stored too.
  expect(effects(world).slice(0, expected.length)).toEqual(expected);
  expect(effects(world).length).toBeLessThanOrEqual(expected.length + 1);
  expect([tv.errors, tv.client.queue.status.conflicts.length, pageKeys(tv)]).toEqual([[], held.length, []]);
  tv.client.close();
  return again;
}

/** As in Chromium, each window has a copy of the storage, and ignores others' writes of a key until its own have come back. */
function laggingWindows(world: World, stored: Map<string, string>, hasLocks: boolean, isFull = () => false): Device[] {
  const windows = [0, 1].map(() => ({ copy: new Map(stored), pending: [] as string[], onStored() {} }));
  return windows.map((own) => {
    const write = (key: string, value?: string): void => {
      if (key === KEY && isFull()) throw new Error('QuotaExceededError');
      const apply = (to: Map<string, string>): unknown => (value === undefined ? to.delete(key) : to.set(key, value));
      apply(own.copy);
      own.pending.push(key);
      world.clock.after(20, () => {
        own.pending.shift();
        apply(stored);
        for (const other of windows.filter((each) => each !== own && !each.pending.includes(key))) {
          apply(other.copy);
          if (key === KEY) other.onStored();
        }
      });
    };
    const portsOver = (): OfflinePorts => ({
      storage: { getItem: (key) => own.copy.get(key), setItem: write, removeItem: write },
      lock: hasLocks ? world.lock : null,
      isLocked: world.isLocked,
      onStored: (_key, listener) => ((own.onStored = listener), () => {}),
      now: () => new Date(0).toISOString(),
    });
    return new Device(world, { portsOver });
  });
}

describe.each([false, true])('a long queue (locks: %s)', (hasLocks) => {
  it('loses nothing and repeats nothing after a crash at any write', async () => {
    let [crashAt, hasCrashed, pageCount] = [0, true, 0];
    while (hasCrashed) {
      const { world, tv } = await start(hasLocks);
      let left = crashAt++;
      tv.onStore = () => {
        if (left-- === 0) tv.crash();
      };
      const reported: string[] = [];
      for (const step of scriptOf(34)) {
        if (left >= 0) await make(tv, step);
        if (left >= 0) reported.push(step);
      }
      pageCount = Math.max(pageCount, pageKeys(tv).length);
      tv.setOnline(left >= 0);
      await world.advance(2_000);
      hasCrashed = left < 0;
      left = -1;
      // Only the last request can be in doubt.
      expect((await recover(world, tv, reported)).length).toBeLessThanOrEqual(1);
    }
    expect([crashAt > 100, pageCount > 1]).toEqual([true, true]);
  }, 120_000);

  it.each([0, 1, 2, 3, 5, 8, 9, 10, 17, 30, 45])(
    'that has filled the storage records its progress, up to a crash at request %d',
    async (crashAt) => {
      const { world, tv } = await start(hasLocks);
      tv.onStore = (key, value) => {
        if (value && sizeOf(tv) + value.length - (tv.stored.get(key)?.length ?? -key.length) > 25_000)
          throw new Error('QuotaExceededError');
      };
      const reported: string[] = [];
      const fill = async (): Promise<void> => {
        for (const step of scriptOf(200)) await world.settle(make(tv, step)).then(() => reported.push(step));
      };
      await expect(fill()).rejects.toMatchObject({ code: 'STORAGE_FAILED', applied: 'no' });
      expect(reported.length).toBeGreaterThan(60);
      // The check now changes every entry, and there is no room for a second version of them.
      world.cluster.hasVersions = false;
      tv.onWrite = () => {
        if (tv.writes.length === crashAt) tv.crash();
      };
      tv.setOnline(true);
      await world.advance(3_000);
      tv.onWrite = () => {};
      // There may have been no room to note that a removal is now based on the device's own add.
      expect((await recover(world, tv, reported, true)).length).toBeLessThanOrEqual(1);
      expect(effects(world).length + tv.client.queue.status.conflicts.length).toBe(reported.length);
    },
  );

  it.each(['discard', 'erase'].flatMap((how) => ['intact', 'cut short', 'missing'].map((head) => [how, head])))(
    'and a long copy of the list leave no key after `%s`, even after a restart with a head that is %s',
    async (how, head) => {
      const world = new World();
      for (let at = 0; at < 200; at++) world.other('PUT', `favorites/secret-${at}`);
      const tv = new Device(world, { hasLocks });
      await world.advance(500);
      tv.setOnline(false);
      for (let at = 0; at < 60; at++) await tv.client.favorites.add(`secret-new-${at}`);
      await world.advance(100);
      expect([pageKeys(tv).length > 4, tv.stored.size > 12]).toEqual([true, true]);
      if (head === 'cut short') tv.stored.set(KEY, tv.stored.get(KEY)!.slice(0, 99));
      if (head === 'missing') tv.stored.delete(KEY);
      tv.restart();
      await world.advance(6_000);
      const done = how === 'discard' ? tv.client.queue.discard() : tv.client.eraseUser();
      tv.setOnline(how === 'erase');
      await world.settle<unknown>(done);
      expect([[...tv.stored.keys()], tv.stored.get(KEY)]).toEqual([[KEY], expect.not.stringContaining('secret')]);
    },
  );

  it.each([1, 2, 3, 4, 5, 6])('is shared by two windows whose storage lags (seed %d)', async (seed) => {
    const world = new World();
    const stored = new Map<string, string>();
    const devices = laggingWindows(world, stored, hasLocks);
    await world.advance(500);
    for (const device of devices) device.setOnline(false);
    const script = Array.from({ length: 40 }, (_, at) => [`add a${at}`, `add b${at}`]);
    for (const [at, steps] of script.entries()) {
      const first = make(devices[0]!, steps[0]!);
      await world.advance((at * seed * 7) % 30);
      await world.settle(Promise.all([first, make(devices[1]!, steps[1]!)]));
      await world.advance((at * seed * 13) % 200);
    }
    await world.advance(10_000);
    // A third window finds everything in the storage itself.
    const third = new Device(world, {}, new Map(stored));
    third.setOnline(false);
    await world.advance(100);
    expect([queued(third).sort(), third.errors]).toEqual([script.flat().sort(), []]);
    third.client.close();
    for (const device of devices) device.setOnline(true);
    await world.advance(20_000);
    expect([effects(world).sort(), pageKeys({ stored }), devices.flatMap(({ errors }) => errors)]).toEqual([
      script.flat().sort(),
      [],
      [],
    ]);
  });
});

async function holdMany() {
  const world = new World();
  const films = Array.from({ length: 50 }, (_, at) => `f${at}`);
  for (const film of films) world.other('PUT', `favorites/${film}`);
  const tv = new Device(world);
  await world.advance(500);
  tv.setOnline(false);
  for (const film of films) await tv.client.favorites.remove(film);
  for (const film of films) world.other('PATCH', `favorites/${film}`, { position: 'first' });
  await world.advance(1_500);
  tv.setOnline(true);
  await world.advance(1_000);
  return { world, tv, films };
}

it.each([false, true])(
  'two windows without locks lose no held change if one resolves while the other writes (full: %s)',
  async (fills) => {
    const { world, tv } = await holdMany();
    await tv.client.favorites.add('stores-the-pages');
    await world.advance(6_000);
    tv.client.close();
    let failures = 0;
    const [a, b] = laggingWindows(world, tv.stored, false, () => failures-- > 0) as [Device, Device];
    for (const device of [a, b]) device.setOnline(false);
    await world.advance(100);
    await a.client.queue.resolve(a.client.queue.status.conflicts[25]!, 'theirs');
    // A full storage makes the window delete the page that it has just replaced, which the other window's write still names.
    failures = Number(fills);
    await a.client.favorites.add('own');
    await world.advance(5);
    await b.client.favorites.add('new');
    await world.advance(10_000);
    expect([a, b].map(({ client, errors }) => [client.queue.status.conflicts.length, errors])).toEqual(Array(2).fill([49, []]));
  },
);

it('keeps many held changes across a restart, until they are resolved', async () => {
  const { world, tv, films } = await holdMany();
  tv.restart();
  await world.advance(100);
  const { queue } = tv.client;
  expect(queue.status.conflicts.map(({ change }) => change.filmId)).toEqual(films);
  for (const conflict of queue.status.conflicts) await queue.resolve(conflict, 'mine');
  await world.settle(queue.flush());
  expect([world.cluster.films, pageKeys(tv)]).toEqual([[], []]);
});

it.each([
  ['cut short', (text: string) => text.slice(0, 99), 4],
  ['partly invalid', (text: string) => text.replace(/"filmId":"\w+"/, '"filmId":".."'), 1],
])('a page that is %s is reported and set aside, and the other changes are sent', async (_, damage, lostCount) => {
  const { world, tv } = await start(false);
  for (let at = 0; at < 40; at++) await make(tv, `add f${at}`);
  await world.advance(100);
  const key = pageKeys(tv).find((each) => !each.includes('names'))!;
  const damaged = damage(tv.stored.get(key)!);
  tv.stored.set(key, damaged);
  tv.restart();
  tv.setOnline(true);
  await world.advance(8_000);
  expect([effects(world).length, tv.stored.get(`${KEY}.damaged`), pageKeys(tv)]).toEqual([40 - lostCount, damaged, []]);
  expect(tv.errors).toMatchObject([{ code: 'STORAGE_FAILED' }]);
});

it('`discard` deletes the copy of a list that only a damaged head had named', async () => {
  const { world, tv } = await start(false);
  tv.client.list('cart');
  await world.advance(100);
  tv.stored.set('triptych.known.ann/cart', '{"glimpsed":[["secret",null]]}');
  tv.stored.set(KEY, '{');
  tv.restart();
  await world.settle(tv.client.queue.discard());
  expect([...tv.stored].join()).not.toContain('secret');
});
