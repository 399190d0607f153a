import { describe, expect, it } from 'vitest';
import { Device, World } from '../testing/offline-devices.js';
import { OURS } from '../testing/scripted-gateways.js';
import type { Favorites } from '../interfaces.js';
import type { QueueStorage } from './interfaces.js';

const NEVER_MS = 1e6;

/** A new device whose user has the list `abc`. */
function start(streamMs: number, options: Device['options'] = {}) {
  const world = new World();
  for (const film of 'abc') world.other('PUT', `favorites/${film}`);
  const respond = world.cluster.respond.bind(world.cluster);
  world.cluster.respond = (request, ...rest) => {
    const answer = respond(request, ...rest);
    if (!request.path.includes('limit=2')) return answer;
    const { items } = JSON.parse(answer.body);
    const page = request.path.includes('cursor')
      ? { items: items.slice(2), nextCursor: null }
      : { items: items.slice(0, 2), nextCursor: 'next' };
    return { ...answer, body: JSON.stringify(page) };
  };
  const tv = new Device(world, options);
  tv.streamMs = streamMs;
  const reopenOffline = (): Favorites => {
    tv.client.close();
    tv.setOnline(false);
    tv.restart();
    return tv.client.favorites;
  };
  const films = async (): Promise<string> => (await world.settle(tv.client.favorites.all())).map(({ filmId }) => filmId).join('');
  const reconnect = async (): Promise<string[]> => {
    tv.streamMs = 10;
    tv.setOnline(true);
    await world.advance(8_000);
    return tv.conflicts.map(({ reason, isApplied }) => `${reason} ${isApplied ? 'applied' : 'held'}`);
  };
  return { world, tv, reopenOffline, films, reconnect };
}

describe('what a device has read before it closes', () => {
  it.each<[string, (favorites: Favorites) => Promise<unknown>, string]>([
    ['all', (favorites) => favorites.all(), 'cx'],
    ['one page', (favorites) => favorites.list(), 'cx'],
    [
      'every page',
      async (favorites) => favorites.list({ limit: 2, cursor: (await favorites.list({ limit: 2 })).nextCursor }),
      'cx',
    ],
    ['the first page', (favorites) => favorites.list({ limit: 2 }), 'x'],
    ['get and has', (favorites) => Promise.all([favorites.get('a'), favorites.has('b'), favorites.has('c')]), 'cx'],
  ])('is known without the stream: %s', async (_, read, shown) => {
    const { world, tv, reopenOffline, films, reconnect } = start(NEVER_MS);
    await world.settle(read(tv.client.favorites));
    const favorites = reopenOffline();
    expect(await world.settle(favorites.has('a'))).toBe(true);
    await Promise.all([favorites.add('x'), favorites.remove('a'), favorites.remove('b')]);
    await world.advance(500);
    expect(await films()).toBe(shown);
    expect([(await reconnect()).filter((told) => told !== 'unknown applied'), tv.shown]).toEqual([[], 'cx']);
  });

  it('causes no notice if the stream is only slower than `all`', async () => {
    const { world, reopenOffline, films, reconnect } = start(200);
    await films();
    const favorites = reopenOffline();
    await Promise.all([favorites.add('x'), favorites.remove('a'), favorites.remove('b')]);
    await world.advance(500);
    expect([await films(), await reconnect(), await films()]).toEqual(['cx', [], 'cx']);
  });

  it('is not taken for the whole list if it is only a part', async () => {
    const { world, tv, reopenOffline, films } = start(NEVER_MS);
    await world.settle(Promise.all([tv.client.favorites.list({ limit: 2 }), tv.client.favorites.list({ genre: 'drama' })]));
    reopenOffline();
    await expect(films()).rejects.toMatchObject({ code: 'UNREACHABLE' });
  });

  it.each<[string, (favorites: Favorites) => Promise<unknown>, string]>([
    ['all', (favorites) => favorites.all(), 'bc'],
    ['has', (favorites) => favorites.has('a'), 'bc'],
    ['batch', (favorites) => favorites.batch({ add: ['x'], remove: ['a', 'b'] }), 'cx'],
    ['clear', (favorites) => favorites.clear(), ''],
  ])('is kept if the stream lags behind %s', async (_, call, shown) => {
    const { world, tv, reopenOffline, films } = start(10);
    await world.advance(500);
    tv.streamMs = NEVER_MS;
    world.other('DELETE', 'favorites/a');
    await world.settle(call(tv.client.favorites));
    reopenOffline();
    expect(await films()).toBe(shown);
  });

  it('does not replace the followed list, because it may be stale', async () => {
    const { world, tv, films } = start(10);
    await world.advance(500);
    tv.streamMs = NEVER_MS;
    tv.setOnline(false);
    tv.setOnline(true);
    world.cluster.respond = () => ({ kind: 'answer', status: 200, headers: OURS, body: '{"items":[],"nextCursor":null}' });
    expect([await films(), tv.shown]).toEqual(['', 'abc']);
  });

  it('is not overwritten by an earlier, slower write to the storage', async () => {
    const stored = new Map<string, string>();
    const delaysMs = [1_000];
    const queueStorage: QueueStorage = {
      getItem: (key) => stored.get(key),
      setItem: (key, value) => new Promise((end) => world.clock.after(delaysMs.pop() ?? 10, () => end(stored.set(key, value)))),
      removeItem: (key) => stored.delete(key),
    };
    const { world, tv, reopenOffline, films }: ReturnType<typeof start> = start(10, { queueStorage });
    await world.advance(300);
    world.other('DELETE', 'favorites/a');
    await world.advance(50);
    tv.client.close();
    await world.advance(2_000);
    reopenOffline();
    expect(await films()).toBe('bc');
  });
});

it('a change to a film that the device has never seen is held as `unknown`', async () => {
  const { world, tv, reopenOffline, reconnect } = start(NEVER_MS);
  const favorites = reopenOffline();
  await Promise.all([favorites.remove('a'), favorites.move('c', 'first'), favorites.move('z', 'first')]);
  await world.advance(500);
  expect([await reconnect(), tv.shown]).toEqual([Array(3).fill('unknown held'), 'abc']);
});

it('uses the queue and the ratings that release 0.3.0 stored', async () => {
  const world = new World();
  for (const film of 'ab') world.other('PUT', `ratings/${film}`, { stars: 1 });
  const ratings = [...world.cluster.marks['ratings']!];
  const change = { id: 'w.1', list: 'ratings', type: 'set', filmId: 'a', value: 5, madeAt: '2026-01-01T00:00:00.000Z' };
  const entry = { ...change, base: { written: '1970-01-01T00:00:00.001Z 1' }, listBase: null, doubt: 0 };
  const stored = new Map([
    ['triptych.known.ann', JSON.stringify({ favorites: null, marks: { bookmarks: [], ratings }, glimpsed: [] })],
    ['triptych.queue.ann', JSON.stringify({ format: 1, changes: [entry], conflicts: [] })],
  ]);
  const tv = new Device(world, {}, stored);
  await world.advance(1_000);
  expect([world.cluster.marks['ratings']!.get('a'), tv.conflicts, tv.errors]).toMatchObject([{ stars: 5 }, [], []]);
  tv.setOnline(false);
  tv.restart();
  expect(await world.settle(tv.client.ratings.getMany(['a', 'b']))).toMatchObject([{ stars: 5 }, { stars: 1 }]);
});

it('the first update after a restart has the queued changes, even if the queue loads after the list', async () => {
  const stored = new Map<string, string>();
  let isSlow = false;
  const queueStorage: QueueStorage = {
    getItem: (key) =>
      isSlow && key.includes('queue') ? new Promise((end) => world.clock.after(50, () => end(stored.get(key)))) : stored.get(key),
    setItem: (key, value) => stored.set(key, value),
    removeItem: (key) => stored.delete(key),
  };
  const { world, reopenOffline, films }: ReturnType<typeof start> = start(10, { queueStorage });
  await films();
  await world.settle(reopenOffline().add('x'));
  isSlow = true;
  const lengths: number[] = [];
  reopenOffline().follow(({ items }) => lengths.push(items.length));
  await world.advance(500);
  expect(lengths).toEqual([4]);
});

it("during a drain of a long list, the user's next change shows at once, and another device's soon", async () => {
  const world = new World();
  for (let at = 0; at < 1_000; at++) world.other('PUT', `favorites/old-${at}`);
  const tv = new Device(world);
  await world.advance(500);
  tv.setOnline(false);
  const { favorites, queue } = tv.client;
  await Promise.all(Array.from({ length: 40 }, (_, at) => favorites.add(`new-${at}`, { position: 'last' })));
  await world.advance(500);
  tv.setOnline(true);
  await world.advance(150);
  await Promise.all([favorites.add('mine'), world.advance(25)]);
  expect(tv.shown).toContain('mine');
  world.other('PUT', 'favorites/theirs');
  await world.advance(250);
  expect([tv.shown!.includes('theirs'), queue.status.changes.length > 10]).toEqual([true, true]);
});
