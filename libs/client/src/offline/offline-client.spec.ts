import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { HttpAnswer } from '../core/index.js';
import { Device, World } from '../testing/offline-devices.js';
import { OURS } from '../testing/scripted-gateways.js';
import { createOfflineClient, type OfflineClient, type QueueStorage } from './index.js';
import { type OfflinePorts, platformOfflinePorts } from './ports.js';

const KEY = 'triptych.queue.ann';

/** A device that has seen the list `abc` and a rating of `a`, and has then lost its network. */
async function offline(options: Device['options'] = {}, films = 'abc') {
  const world = new World();
  for (const film of films) world.other('PUT', `favorites/${film}`);
  world.other('PUT', 'ratings/a', { stars: 1 });
  const tv = new Device(world, options);
  await world.settle(tv.client.ratings.get('a'));
  await world.advance(500);
  tv.setOnline(false);
  const reconnect = async (): Promise<void> => {
    await world.advance(500);
    tv.setOnline(true);
    await world.advance(8_000);
  };
  const list = (): string => world.cluster.films.join('');
  const told = (): string[] =>
    tv.conflicts.map(({ reason, isApplied, isErased }) => (isErased ? 'erased' : `${reason} ${isApplied ? 'applied' : 'held'}`));
  return { world, tv, reconnect, list, told };
}

describe('changes made offline', () => {
  it('show at once in `follow` and in every read, survive a restart, and are sent in order', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    const { favorites, ratings, bookmarks } = tv.client;
    const calls = [favorites.add('x'), favorites.add('y'), favorites.remove('b'), favorites.move('c', 'first')];
    expect(tv.shown).toBe('caxy');
    await world.settle(Promise.all([...calls, ratings.set('a', 5), ratings.remove('b'), bookmarks.set('x', 60)]));
    tv.restart();
    const { client } = tv;
    const first = await world.settle(client.favorites.list({ limit: 3 }));
    expect([tv.shown, client.queue.status.changes.length, first.total]).toEqual(['caxy', 7, 4]);
    const reads = Promise.all([
      client.favorites.list({ cursor: first.nextCursor }),
      client.favorites.list({ order: 'desc', limit: 1 }),
      client.favorites.getMany(['y', 'b', 'a']),
      client.favorites.has('b'),
      client.ratings.get('a'),
      client.ratings.get('b'),
      client.bookmarks.list(),
    ]);
    expect(await world.settle(reads)).toMatchObject([
      { items: [{ filmId: 'y' }], nextCursor: null },
      { items: [{ filmId: 'y' }] },
      [{ filmId: 'y' }, { filmId: 'a' }],
      false,
      { stars: 5 },
      null,
      { items: [{ filmId: 'x', secondsWatched: 60 }], degraded: true },
    ]);
    await expect(world.settle(client.ratings.get('never-seen'))).rejects.toMatchObject({ code: 'UNREACHABLE' });

    const shown = new Set<string>();
    client.favorites.follow(({ items }) => shown.add(items.map(({ filmId }) => filmId).join('')));
    await reconnect();
    expect([list(), [...shown], world.cluster.marks['ratings']!.get('a')]).toMatchObject(['caxy', ['caxy'], { stars: 5 }]);
    expect(tv.writes.map(({ method }) => method)).toEqual(['POST', 'DELETE', 'PATCH', 'PUT', 'PUT']);
    // Nothing can prove that the new bookmark was not set and removed elsewhere.
    expect([told(), tv.conflicts[0]!.change.list]).toEqual([['unknown applied'], 'bookmarks']);
    expect(client.queue.status).toEqual({ changes: [], conflicts: [], isDelayed: false });
    client.close();
    await world.advance(300);
    expect(world.clock.pending).toBe(0);
  });

  it('show in the home page and in continue watching', async () => {
    const { world, tv } = await offline();
    await world.settle(
      Promise.all([tv.client.favorites.add('x'), tv.client.bookmarks.set('x', 60), tv.client.ratings.remove('x')]),
    );
    const cell = { filmId: 'x', film: null, isFavorite: false, bookmark: null, rating: { stars: 1, at: '' }, degraded: [] };
    const body = JSON.stringify({ rows: [{ cells: [cell] }], items: [{ filmId: 'y' }] });
    const failed = { kind: 'answer', status: 503, headers: {}, body: '' } as const;
    world.cluster.respond = ({ path }) => (/home|continue/.test(path) ? { ...failed, status: 200, headers: OURS, body } : failed);
    tv.setOnline(true);
    expect(await world.settle(Promise.all([tv.client.home(), tv.client.continueWatching()]))).toMatchObject([
      { rows: [{ cells: [{ isFavorite: true, bookmark: { secondsWatched: 60 }, rating: null }] }] },
      { items: [{ filmId: 'x', secondsWatched: 60 }, { filmId: 'y' }] },
    ]);
  });

  it('can build on each other', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    const { favorites, ratings } = tv.client;
    await Promise.all([favorites.remove('a'), favorites.add('a'), favorites.add('x'), favorites.move('x', 'first')]);
    await Promise.all([favorites.add('y', { position: { after: 'x' } }), favorites.remove('x')]);
    await world.advance(100);
    for (const stars of [2, 3, 4]) await ratings.set('a', stars);
    expect(tv.client.queue.status.changes).toHaveLength(7);
    await reconnect();
    expect([list(), tv.shown, told(), world.cluster.marks['ratings']!.get('a')]).toMatchObject([
      'ybca',
      'ybca',
      [],
      { stars: 4 },
    ]);
  });

  it('reach the gateways without an event stream', async () => {
    const { tv, reconnect, list, told } = await offline();
    tv.canStream = false;
    await Promise.all([tv.client.favorites.add('x'), tv.client.favorites.remove('a')]);
    await reconnect();
    expect([list(), told()]).toEqual(['bcx', ['unknown applied', 'unknown applied']]);
  });

  it('are sent before a clear, and dropped by an erasure', async () => {
    const { world, tv, list } = await offline();
    await tv.client.favorites.add('x');
    await expect(world.settle(tv.client.favorites.clear())).rejects.toMatchObject({ code: 'UNREACHABLE', applied: 'no' });
    tv.setOnline(true);
    expect(await world.settle(tv.client.favorites.clear())).toBe(4);
    tv.setOnline(false);
    await tv.client.favorites.add('secret');
    await world.advance(300);
    const erased = tv.client.eraseUser();
    await world.advance(50);
    tv.setOnline(true);
    await world.settle(erased);
    await world.advance(20_000);
    expect([list(), tv.shown, [...tv.stored.values()].join()]).toEqual(['', '', expect.not.stringMatching(/secret|stars/)]);
  });

  it.each([false, true])('survive an erasure that fails (locks: %s)', async (hasLocks) => {
    const { world, tv, reconnect, list, told } = await offline({ hasLocks });
    await tv.client.favorites.add('x');
    await expect(world.settle(tv.client.eraseUser())).rejects.toMatchObject({ code: 'UNREACHABLE' });
    await reconnect();
    expect([list(), told()]).toEqual(['abcx', []]);
  });

  it('are not sent after an erasure whose response was lost', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    await tv.client.favorites.add('secret');
    await world.advance(300);
    tv.onWrite = () => 'response-lost';
    const erased = tv.client.eraseUser();
    tv.setOnline(true);
    await expect(world.settle(erased)).rejects.toMatchObject({ applied: 'unknown' });
    await reconnect();
    expect([list(), told()]).toEqual(['', ['erased']]);
  });

  it("to a group's list survive the user's erasure", async () => {
    const { world, tv } = await offline();
    await world.settle(tv.client.list('shelf', { group: 'smith' }).add('emma'));
    await world.advance(300);
    const erased = tv.client.eraseUser().then(() => tv.client.queue.status.changes);
    tv.setOnline(true);
    expect(await world.settle(erased)).toMatchObject([{ itemId: 'emma' }]);
  });

  it("stay queued while an application's own route takes their batch", async () => {
    const { world, tv, reconnect } = await offline();
    const respond = world.cluster.respond.bind(world.cluster);
    world.cluster.respond = (request) =>
      request.method === 'POST' ? { kind: 'answer', status: 201, headers: OURS, body: '' } : respond(request);
    await Promise.all([tv.client.favorites.add('x'), tv.client.favorites.add('y')]);
    await reconnect();
    expect([tv.client.queue.status.changes.length, tv.acknowledged, tv.errors[0]?.code]).toEqual([2, [], 'NOT_A_GATEWAY']);
  });
});

it('online, changes are ordinary writes: unchecked, in order, and combined', async () => {
  const { world, tv, reconnect, list, told } = await offline({}, '');
  await reconnect();
  await Promise.all('0123456789'.split('').map((film) => tv.client.favorites.add(film)));
  await world.settle(tv.client.queue.flush());
  await tv.client.ratings.set('b', 2);
  await world.settle(tv.client.queue.flush());
  expect([list(), tv.writes.length, told()]).toEqual(['0123456789', 2, []]);
  expect(tv.acknowledged.map(({ mayHaveRaced }) => mayHaveRaced)).toEqual(Array(11).fill(false));
});

describe('a later change by another device', () => {
  type Case = [string, (client: OfflineClient) => Promise<unknown>, string, string, string];
  const add = ({ favorites }: OfflineClient) => favorites.add('x');
  const move = ({ favorites }: OfflineClient) => favorites.move('b', 'first');
  const remove = ({ favorites }: OfflineClient) => favorites.remove('a');
  const BODIES: Record<string, object> = { PATCH: { position: 'last' }, POST: { clear: true } };
  const play = (world: World, requests: string): void => {
    for (const [method, path] of requests.split(', ').map((request) => request.split(' ') as ['PUT', string]))
      world.other(method, path, path.startsWith('ratings') ? { stars: 3 } : BODIES[method]);
  };

  it.each<Case>([
    ['a removal after a new add', remove, 'DELETE favorites/a, PUT favorites/a', 'bca', 'changed held'],
    ['a removal after a move', remove, 'PATCH favorites/a', 'bca', 'changed held'],
    ['a removal after a removal', remove, 'DELETE favorites/a', 'bc', ''],
    ['a removal after other changes', remove, 'PUT favorites/y', 'bcy', ''],
    ['an add after an add', add, 'PUT favorites/x', 'abcx', ''],
    ['an add after a removal', ({ favorites }) => favorites.add('a'), 'DELETE favorites/a', 'bc', 'changed held'],
    ['an add after an add and a removal', add, 'PUT favorites/x, DELETE favorites/x', 'abc', 'unknown held'],
    ['an add after a clear', add, 'POST favorites, PUT favorites/y', 'yx', 'unknown applied'],
    ['an add after an erasure', add, 'POST erase', '', 'erased'],
    ['an add after other changes', add, 'PUT favorites/y', 'abcyx', 'unknown applied'],
    [
      'an add next to a removed film',
      ({ favorites }) => favorites.add('x', { position: { after: 'a' } }),
      'DELETE favorites/a',
      'bcx',
      'unknown applied',
    ],
    ['a move after a move', move, 'PATCH favorites/b', 'acb', 'changed held'],
    ['a move after a removal', move, 'DELETE favorites/b', 'ac', 'changed held'],
    ['a move after other changes', move, 'PATCH favorites/a, PATCH favorites/c, PUT favorites/y', 'bacy', ''],
    [
      'a move next to a removed film',
      ({ favorites }) => favorites.move('a', { after: 'c' }),
      'DELETE favorites/c',
      'ab',
      'rejected held',
    ],
    ['a rating after a rating', ({ ratings }) => ratings.set('a', 5), 'PUT ratings/a', 'abc', 'changed held'],
    ['a rating after its removal', ({ ratings }) => ratings.set('a', 5), 'DELETE ratings/a', 'abc', 'changed held'],
    [
      'a rating of a film whose rating was never read',
      ({ ratings }) => ratings.set('b', 5),
      'PUT ratings/b',
      'abc',
      'unknown held',
    ],
    ['a first rating after an erasure', ({ ratings }) => ratings.set('b', 5), 'POST erase', '', 'erased'],
    ['the removal of a rating after a rating', ({ ratings }) => ratings.remove('a'), 'PUT ratings/a', 'abc', 'changed held'],
  ])('%s', async (_, change, requests, films, conflict) => {
    const { world, tv, reconnect, list, told } = await offline();
    await change(tv.client);
    play(world, requests);
    await reconnect();
    expect([list(), tv.shown, told().join()]).toEqual([films, films, conflict]);
    if (conflict.endsWith('held')) expect(world.cluster.effects.filter(({ by }) => by === 'TV')).toEqual([]);
  });

  it('is noticed if it erases a user whose list was empty, but only once', async () => {
    const { world, tv, reconnect, list, told } = await offline({}, '');
    await add(tv.client);
    play(world, 'POST erase');
    await reconnect();
    expect([list(), told()]).toEqual(['', ['erased']]);
    tv.setOnline(false);
    await tv.client.favorites.add('y');
    await reconnect();
    expect([list(), told()]).toEqual(['y', ['erased']]);
  });

  it.each([true, false])('is noticed if it erases a user while a change is held (resolved online: %s)', async (isOnline) => {
    const { world, tv, reconnect, list, told } = await offline();
    await tv.client.favorites.add('a');
    play(world, 'DELETE favorites/a');
    await reconnect();
    play(world, 'POST erase');
    await world.advance(500);
    play(world, 'PUT favorites/y');
    await world.advance(500);
    tv.setOnline(isOnline);
    await Promise.all([tv.client.favorites.add('z'), tv.client.queue.resolve(tv.conflicts[0]!, 'mine')]);
    await reconnect();
    expect([list(), told()]).toEqual(['yz', ['changed held', 'erased']]);
  });

  it('is not an erasure that an earlier release had already taken into account', async () => {
    const { world, tv, reconnect, list } = await offline({}, '');
    await add(tv.client);
    play(world, 'POST erase');
    await reconnect();
    tv.setOnline(false);
    await tv.client.favorites.add('y');
    await world.advance(500);
    tv.stored.set(KEY, tv.stored.get(KEY)!.replace(/"onlineMs":\d+,/, ''));
    tv.restart();
    await reconnect();
    expect(list()).toBe('y');
  });

  it('holds an add to an emptied list if the gateway does not rule out the erasure of that list', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    world.cluster.hasErasureQuery = false;
    await add(tv.client);
    play(world, 'POST favorites');
    await reconnect();
    expect([list(), told()]).toEqual(['', ['unknown held']]);
  });

  it('is assumed whenever it cannot be ruled out, with `whenUnsure: hold`', async () => {
    const { world, tv, reconnect, list, told } = await offline({ whenUnsure: 'hold' });
    await add(tv.client);
    play(world, 'PUT favorites/y');
    await reconnect();
    expect([list(), told()]).toEqual(['abcy', ['unknown held']]);
  });

  it.each([
    ['a removal', ({ favorites }: OfflineClient) => favorites.remove('a'), 'DELETE favorites/a, PUT favorites/a'],
    ['a removal, as a move', ({ favorites }: OfflineClient) => favorites.remove('a'), 'PATCH favorites/a'],
    ['a move', ({ favorites }: OfflineClient) => favorites.move('b', 'first'), 'PATCH favorites/b'],
    ['a new rating', ({ ratings }: OfflineClient) => ratings.set('a', 5), 'DELETE ratings/a'],
    ['a first rating', ({ ratings }: OfflineClient) => ratings.set('b', 5), 'PUT ratings/b'],
  ])('is kept if it lands between the check and %s', async (_, change, script) => {
    const { world, tv, reconnect, told } = await offline();
    await change(tv.client);
    tv.onWrite = () => play(world, script);
    await reconnect();
    expect([told(), world.cluster.effects.filter(({ by }) => by === 'TV')]).toEqual([[expect.stringContaining('held')], []]);
  });

  it('keeps its place if it adds the item between the check and an add with a position', async () => {
    const { world, tv, reconnect, list } = await offline();
    await tv.client.favorites.add('x', { position: 'first' });
    tv.onWrite = () => play(world, 'PUT favorites/x');
    await reconnect();
    expect(list()).toBe('abcx');
  });

  it.each([undefined, 'uncertain', 'response-lost'] as const)(
    'is kept among removals, which are sent eight at a time (fault: %s)',
    async (fault) => {
      const films = 'abcdefghijklmnopqrstuvwxy';
      const { world, tv, reconnect, list, told } = await offline({}, films);
      await world.settle(Promise.all(films.split('').map((film) => tv.client.favorites.remove(film))));
      const times = new Set<number>();
      tv.onWrite = ({ path }) => {
        times.add(world.clock.monotonicMs());
        if (path.endsWith('/t')) play(world, 'PATCH favorites/t');
        return tv.writes.length === 3 ? fault : undefined;
      };
      await reconnect();
      await reconnect();
      expect([list(), told(), tv.writes.filter(({ headers }) => !headers['if-match'])]).toEqual(['t', ['changed held'], []]);
      expect(times.size).toBeLessThan(films.length / 2);
    },
  );

  it('does not cost a removal its retry token, if that removal has no condition', async () => {
    const { world, tv, reconnect, list } = await offline();
    await world.settle(Promise.all(['a', 'b', 'c'].map((film) => tv.client.favorites.remove(film))));
    tv.onWrite = ({ path }) => {
      world.cluster.hasTags = false;
      return path.endsWith('/a') ? undefined : 'uncertain';
    };
    await reconnect();
    const sentCount = tv.writes.length;
    tv.onWrite = () => undefined;
    await world.advance(20_000);
    expect(JSON.stringify(tv.writes.slice(sentCount))).toMatch(/retry-\d/);
    expect([list(), tv.client.queue.status.changes]).toEqual(['', []]);
  });

  it('is still guarded against in the next write, after lost connections have cost one write its condition', async () => {
    const { world, tv, reconnect, list } = await offline();
    await world.settle(Promise.all(['a', 'b'].map((film) => tv.client.favorites.remove(film))));
    const respond = world.cluster.respond.bind(world.cluster);
    vi.spyOn(world.cluster, 'respond').mockImplementation((request, ...rest) =>
      request.path.endsWith('/a') && request.headers['if-match']
        ? ({ kind: 'lost', reason: 'Failed to fetch' } as never)
        : respond(request, ...rest),
    );
    await reconnect();
    await world.advance(60_000);
    expect([list(), tv.writes.at(-1)!.headers]).toMatchObject(['c', { 'if-match': expect.any(String) }]);
  });

  it('is not assumed if the tag of an unchanged item never matches', async () => {
    const { tv, reconnect, list, told } = await offline();
    await remove(tv.client);
    tv.onWrite = ({ headers }) => {
      if (headers['if-match']) Object.assign(headers, { 'if-match': '"other"' });
    };
    await reconnect();
    expect([told(), list(), tv.writes.length]).toEqual([[], 'bc', 2]);
  });

  it('is reported with its entry if it lands between the check and a removal, and a proxy removes the tags', async () => {
    const { world, tv, reconnect, told } = await offline();
    world.cluster.hasTags = false;
    await remove(tv.client);
    tv.onWrite = () => play(world, 'DELETE favorites/a, PUT favorites/a');
    await reconnect();
    expect([told(), tv.conflicts[0]!.theirs, tv.acknowledged]).toMatchObject([
      ['changed applied'],
      { filmId: 'a' },
      [{ mayHaveRaced: true }],
    ]);
  });

  it('stays a conflict across restarts, until the application resolves it', async () => {
    const { world, tv, reconnect, list } = await offline();
    await Promise.all([remove(tv.client), move(tv.client)]);
    play(world, 'PATCH favorites/a, PATCH favorites/b');
    await reconnect();
    tv.restart();
    await world.advance(100);
    const { queue } = tv.client;
    expect([tv.conflicts.length, queue.status.conflicts]).toEqual([4, tv.conflicts.slice(0, 2)]);
    await Promise.all([queue.resolve(tv.conflicts[0]!, 'mine'), queue.resolve(tv.conflicts[1]!, 'theirs')]);
    await queue.resolve(tv.conflicts[1]!, 'mine');
    await world.settle(queue.flush());
    expect([list(), queue.status.conflicts]).toEqual(['cb', []]);
  });
});

describe('a restart in the middle of sending', () => {
  it('does not send a rating anew if its retry would have undone a removal', async () => {
    const { world, tv, reconnect, told } = await offline();
    await reconnect();
    world.other('PUT', 'ratings/b', { stars: 1 });
    tv.onWrite = () => 'uncertain';
    await tv.client.ratings.set('b', 5);
    await world.advance(25);
    tv.onWrite = () => {};
    tv.restart();
    world.other('DELETE', 'ratings/b');
    const respond = world.cluster.respond.bind(world.cluster);
    const body = '{"code":"RETRY_TOKEN_INVALID","item":"b"}';
    world.cluster.respond = (request, ...rest) =>
      JSON.stringify(request).includes('retry-0')
        ? { kind: 'answer', status: 400, headers: OURS, body }
        : respond(request, ...rest);
    await world.advance(8_000);
    expect([world.cluster.marks['ratings']!.has('b'), told()]).toEqual([false, ['unknown held']]);
  });

  it.each([['x'], ['xy']])('resumes %s with the stored retry token, and brings no removed film back', async (films) => {
    const { world, tv, reconnect, list } = await offline();
    await reconnect();
    tv.onWrite = () => 'uncertain';
    await Promise.all(films.split('').map((film) => tv.client.favorites.add(film)));
    await world.advance(25);
    tv.onWrite = () => {};
    tv.restart();
    world.other('DELETE', 'favorites/x');
    await world.advance(8_000);
    expect(tv.writes.map((request) => JSON.stringify(request).includes('retry-0'))).toEqual([false, true]);
    expect([list(), tv.shown, tv.client.queue.status.changes]).toEqual([`abc${films.slice(1)}`, list(), []]);
  });

  it.each([
    [403, '{"code":"ACCESS_DENIED"}'],
    [404, '{"message":"the body of a catch-all exception filter"}'],
  ])('keeps the retry token if a later change is to a list that responds with %i', async (status, body) => {
    const { world, tv, reconnect, list, told } = await offline();
    await reconnect();
    const respond = world.cluster.respond.bind(world.cluster);
    world.cluster.respond = (request, ...rest) =>
      request.path.includes('/shelf') ? { kind: 'answer', status, headers: OURS, body } : respond(request, ...rest);
    tv.onWrite = () => 'uncertain';
    await Promise.all([tv.client.favorites.add('x'), tv.client.list('shelf').add('emma')]);
    await world.advance(25);
    tv.onWrite = () => {};
    tv.restart();
    world.other('DELETE', 'favorites/x');
    await world.advance(8_000);
    expect(tv.writes.map((request) => JSON.stringify(request).includes('retry-0'))).toEqual([false, true]);
    expect([list(), told()[0], tv.client.queue.status.changes]).toEqual(['abc', 'rejected held', []]);
  });

  it('checks a change whose response was lost, instead of repeating it', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    await reconnect();
    tv.onWrite = () => 'response-lost';
    await tv.client.favorites.add('x');
    await world.advance(25);
    tv.restart();
    world.other('DELETE', 'favorites/x');
    await reconnect();
    expect([list(), tv.writes.length, told()]).toEqual(['abc', 1, ['unknown held']]);
  });
});

it.each([
  [200, '{"login":true}'],
  [204, ''],
  [400, '{"code":"LOGIN_REQUIRED"}'],
])('a change stays queued while a login page responds %d', async (status, body) => {
  const { world, tv, reconnect, list } = await offline();
  await tv.client.favorites.add('x');
  const { cluster } = world;
  const respond = cluster.respond.bind(cluster);
  cluster.respond = (request) => (request.method === 'GET' ? respond(request) : { kind: 'answer', status, headers: {}, body });
  await reconnect();
  expect([tv.client.queue.status.changes.length, tv.acknowledged, tv.conflicts]).toEqual([1, [], []]);
  cluster.respond = respond;
  await world.advance(120_000);
  expect(list()).toBe('abcx');
});

describe('a change that a gateway rejects', () => {
  it('is held back without blocking the others', async () => {
    const { world, tv, reconnect, list } = await offline();
    world.cluster.capacity = 3;
    await Promise.all([tv.client.favorites.add('x'), tv.client.favorites.move('c', 'first')]);
    await reconnect();
    expect([list(), tv.shown, tv.conflicts]).toMatchObject(['cab', 'cab', [{ reason: 'rejected', code: 'LIST_FULL' }]]);
  });

  it('stays queued if access is denied', async () => {
    const { world, tv, reconnect } = await offline();
    await tv.client.favorites.add('x');
    world.cluster.respond = () => ({ kind: 'answer', status: 403, headers: OURS, body: '{"code":"ACCESS_DENIED"}' });
    await reconnect();
    expect([tv.errors[0], tv.client.queue.status]).toMatchObject([{ advice: 'sign-in' }, { changes: [{}], isDelayed: true }]);
  });
});

describe('the storage', () => {
  it.each([false, true])(
    'is shared by two windows, which lose nothing and send each change once (locks: %s)',
    async (hasLocks) => {
      const { world, tv, reconnect, list, told } = await offline({ hasLocks });
      const second = new Device(world, { hasLocks }, tv.stored);
      second.setOnline(false);
      for (const [at, film] of ['w', 'x', 'y', 'z'].entries())
        await [tv, second][at % 2]!.client.favorites.add(film, { position: 'last' });
      await second.client.favorites.remove('w');
      expect(await world.settle(tv.client.favorites.has('z'))).toBe(true);
      await world.advance(500);
      second.setOnline(true);
      await reconnect();
      expect([list(), tv.shown, second.shown, told()]).toEqual(['abcxyz', 'abcxyz', 'abcxyz', []]);
      expect(tv.writes.length + second.writes.length).toBe(5);
    },
  );

  it("loses nothing if a window gets the lock before it sees the other window's write", async () => {
    const world = new World();
    const copies = [new Map<string, string>(), new Map<string, string>()];
    const windows = copies.map((own, at) => {
      const setItem = (key: string, value: string) => {
        own.set(key, value);
        world.clock.after(300, () => void copies[1 - at]!.set(key, value));
      };
      const window = new Device(world, {
        hasLocks: true,
        queueStorage: { getItem: (key) => own.get(key), setItem, removeItem() {} },
      });
      window.setOnline(false);
      return window;
    });
    for (const [at, film] of ['w', 'x', 'y', 'z'].entries()) await world.settle(windows[at % 2]!.client.favorites.add(film));
    expect(windows[1]!.client.queue.status.changes.map(({ filmId }) => filmId)).toEqual(['w', 'x', 'y', 'z']);
  });

  it("remembers that it has sent a change if another window's simultaneous write puts a change before it", async () => {
    const world = new World();
    world.other('PUT', 'favorites/a');
    const [one, two] = [new Device(world), new Device(world)];
    await world.advance(500);
    two.setOnline(false);
    await two.client.favorites.add('b');
    await world.advance(100);
    two.crash();
    one.onWrite = () => {
      one.onWrite = () => {};
      for (const [key, text] of two.stored) one.stored.set(key, text);
      return 'response-lost';
    };
    await one.client.favorites.remove('a');
    await world.advance(500);
    one.setOnline(true);
    await world.settle(one.client.queue.flush());
    expect(one.acknowledged).toMatchObject([{ change: { filmId: 'b' } }, { change: { filmId: 'a' }, mayHaveRaced: true }]);
  });

  it("loses nothing if two windows without locks overwrite each other's write", async () => {
    const world = new World();
    const windows = [0, 1].map(() => ({ copy: new Map<string, string>(), pendingCount: 0, onStored() {} }));
    // As in Chromium, a window ignores the others' writes until its own has come back from the browser process.
    const devices = windows.map((own) => {
      const setItem = (key: string, value: string): void => {
        own.copy.set(key, value);
        if (key !== KEY) return;
        own.pendingCount++;
        world.clock.after(20, () => {
          own.pendingCount--;
          for (const other of windows.filter((each) => each !== own && each.pendingCount === 0)) {
            other.copy.set(key, value);
            other.onStored();
          }
        });
      };
      const portsOver = (): OfflinePorts => ({
        storage: { getItem: (key) => own.copy.get(key), setItem, removeItem() {} },
        lock: null,
        isLocked: () => false,
        onStored: (_key, listener) => ((own.onStored = listener), () => {}),
        now: () => new Date(0).toISOString(),
      });
      return new Device(world, { portsOver });
    });
    await world.advance(500);
    for (const device of devices) device.setOnline(false);
    await Promise.all([devices[0]!.client.favorites.add('x'), devices[1]!.client.favorites.add('y')]);
    await world.advance(10_000);
    for (const device of devices) device.setOnline(true);
    await world.advance(20_000);
    expect(world.cluster.effects.map(({ filmId }) => filmId).sort()).toEqual(['x', 'y']);
  });

  it('keeps the queues of different people apart', async () => {
    const { world, tv, list } = await offline({ user: 'me', account: 'ann' });
    await tv.client.favorites.add('x');
    tv.client.close();
    const others = [{ user: 'me', account: 'bob' }, { user: 'bob' }].map((options) => new Device(world, options, tv.stored));
    await world.advance(8_000);
    expect([list(), ...others.map(({ shown }) => shown)]).toEqual(['abc', 'abc', 'abc']);
    new Device(world, { user: 'me', account: 'ann' }, tv.stored);
    await world.advance(8_000);
    expect(list()).toBe('abcx');
  });

  it('may be asynchronous, and a change is undone if it is full', async () => {
    const stored = new Map<string, string>();
    let isFull = false;
    const queueStorage: QueueStorage = {
      getItem: async (key) => stored.get(key),
      async setItem(key, value) {
        await new Promise(setImmediate);
        if (isFull && value.length > (stored.get(key)?.length ?? 0)) throw new Error('QuotaExceededError');
        stored.set(key, value);
      },
      removeItem: async (key) => stored.delete(key),
    };
    const { world, tv, list } = await offline({ queueStorage });
    await world.settle(Promise.all([tv.client.favorites.add('x'), tv.client.favorites.add('y')]));
    await world.advance(500);
    isFull = true;
    await expect(world.settle(tv.client.favorites.add('z'))).rejects.toMatchObject({ code: 'STORAGE_FAILED', applied: 'no' });
    expect([tv.shown, [...stored.keys()]]).toEqual(['abcxy', [KEY]]);
    tv.setOnline(true);
    await world.settle(tv.client.queue.flush());
    expect([list(), stored.get(KEY)]).toEqual(['abcxy', expect.stringContaining('"changes":[]')]);
  });

  it.each<[string, (text: string) => string, string]>([
    ['cut short', (text) => text.slice(0, 40), 'abc'],
    ['of another kind', () => 'null', 'abc'],
    ['partly invalid', (text) => text.replace('"x"', '".."'), 'abcy'],
  ])('that is %s is reported and set aside, and its intact changes are sent', async (_, damage, films) => {
    const { world, tv, reconnect, list } = await offline();
    await Promise.all([tv.client.favorites.add('x'), tv.client.favorites.add('y')]);
    await world.advance(100);
    const damaged = damage(tv.stored.get(KEY)!);
    tv.stored.set(KEY, damaged).set('triptych.known.ann', '{"favorites":{"items":[7]}}');
    tv.restart();
    await reconnect();
    expect([list(), tv.errors, tv.stored.get(`${KEY}.damaged`)]).toMatchObject([films, [{ code: 'STORAGE_FAILED' }], damaged]);
  });

  it('holds a limited number of changes', async () => {
    const { tv } = await offline({ changesMax: 2 });
    const { favorites, bookmarks } = tv.client;
    await favorites.add('x');
    for (const seconds of [1, 2, 3]) await bookmarks.set('x', seconds);
    await expect(favorites.add('y')).rejects.toMatchObject({ code: 'QUEUE_FULL' });
    expect([tv.shown, tv.client.queue.status.changes]).toMatchObject(['abcx', [{ type: 'add' }, { value: 3 }]]);
  });
});

it.each([
  [{ queueStorage: undefined }, 'needs storage'],
  [{ onConflict: undefined }, '`onConflict` must be a function'],
  [{ user: 'me' }, '`account` must identify'],
])('rejects the options %j', (wrong, message) => {
  const options = { gateways: ['http://a'], user: 'ann', onConflict() {}, queueStorage: {}, ...wrong };
  expect(() => createOfflineClient(options as never)).toThrow(message);
});

describe('a delayed add, if no other device has written,', () => {
  it('is no conflict in another region', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    await world.settle(tv.client.favorites.add('x'));
    world.cluster.region = 'us';
    await reconnect();
    expect([list(), told()]).toEqual(['abcx', []]);
  });

  it.each([
    [false, false, []],
    [false, true, ['unknown applied']],
    [true, false, ['unknown applied']],
  ])('is sent if the events had versions: %s, and now have them: %s', async (before, after, notices) => {
    const { world, tv, reconnect, list, told } = await offline();
    world.cluster.hasVersions = before;
    tv.restart();
    await reconnect();
    tv.setOnline(false);
    await world.settle(tv.client.favorites.add('x'));
    world.cluster.hasVersions = after;
    await reconnect();
    expect([list(), told()]).toEqual(['abcx', notices]);
  });

  it.each<[string, (client: OfflineClient) => Promise<unknown>, (client: OfflineClient) => Promise<unknown>]>([
    ['single changes', ({ favorites }) => favorites.add('y'), ({ favorites }) => favorites.remove('y')],
    ['batches', ({ favorites }) => favorites.batch({ add: ['y'] }), ({ favorites }) => favorites.batch({ remove: ['y'] })],
  ])("is sent after the device's own %s, which its stream has missed", async (_, ...writes) => {
    const { world, tv, reconnect, list } = await offline();
    await reconnect();
    tv.streamMs = 60_000;
    for (const write of writes) {
      await world.settle(write(tv.client));
      await world.advance(200);
    }
    tv.setOnline(false);
    tv.streamMs = 10;
    await world.settle(tv.client.favorites.add('x'));
    await reconnect();
    expect(list()).toBe('abcx');
  });

  it('but is held in another region if the list shows that another device has written', async () => {
    const { world, tv, reconnect, list, told } = await offline();
    await world.settle(tv.client.favorites.add('x'));
    world.other('PUT', 'favorites/x');
    world.other('DELETE', 'favorites/x');
    world.cluster.region = 'us';
    await reconnect();
    expect([list(), told()]).toEqual(['abc', ['unknown held']]);
  });
});

describe('in a page whose Web Locks fail', () => {
  const denied = (): never => {
    throw new Error('SecurityError');
  };
  const portsWith = (request: (...args: any[]) => unknown, storage: QueueStorage) => {
    vi.stubGlobal('location', {});
    vi.stubGlobal('navigator', { locks: { request } });
    onTestFinished(() => void vi.unstubAllGlobals());
    return platformOfflinePorts({ storage } as never, {} as never);
  };

  it.each([
    ['reject', async () => denied()],
    ['throw', denied],
  ])('changes are saved, and two windows send each once, if requests %s', async (_, request) => {
    const world = new World();
    const stored = new Map<string, string>();
    const windows = [0, 1].map(() => new Device(world, { portsOver: (storage) => portsWith(request, storage) }, stored));
    await world.advance(300);
    await world.settle(windows[0]!.client.favorites.add('x'));
    await world.settle(Promise.all(windows.map(({ client }) => client.queue.flush())));
    expect([world.cluster.films, windows.flatMap(({ writes }) => writes).length]).toEqual([['x'], 1]);
  });

  it('a task that fails under a lock is not run again without it', async () => {
    const ports = portsWith(async (_name, _options, task) => task({}), {} as never);
    const task = vi.fn<() => Promise<never>>(async () => denied());
    await expect(ports.lock!('queue', task)).rejects.toThrow('SecurityError');
    expect([task.mock.calls.length, ports.lock === null]).toEqual([1, false]);
  });
});

describe('a device that has never learned the time of a gateway', () => {
  /** The device adds a film at 100 s, and connects at 200 s. Each offset is the error of its clock at one of these times. */
  async function firstConnection(erasedS: number, [before, after]: readonly number[], options: Device['options'] = {}) {
    const world = new World();
    const times = { erasedS, nowS: 100, offsetS: before! };
    const dateOf = (seconds: number): string => new Date(seconds * 1_000).toISOString();
    const respond = world.cluster.respond.bind(world.cluster);
    world.cluster.respond = (...request) => {
      const response = respond(...request) as HttpAnswer;
      const body = response.body.replace('"erasedAt":null', `"erasedAt":"${dateOf(times.erasedS)}"`);
      return { ...response, body, headers: { ...response.headers, 'gateway-time': String(times.nowS * 1_000) } };
    };
    const now = (): string => dateOf(times.nowS + times.offsetS);
    const tv = new Device(world, {
      ...options,
      portsOver: (storage) => ({ storage, lock: null, isLocked: world.isLocked, onStored: () => () => {}, now }),
    });
    tv.setOnline(false);
    await world.settle(tv.client.favorites.add('x'));
    Object.assign(times, { nowS: 200, offsetS: after });
    tv.restart();
    tv.setOnline(true);
    await world.advance(8_000);
    const outcome = (): string => world.cluster.films.join('') + (tv.conflicts.some(({ isErased }) => isErased) ? 'erased' : '');
    return { world, tv, times, outcome };
  }

  it.each([
    ['is right', [0, 0]],
    ['is ahead', [9_000, 9_000]],
    ['is behind', [-30, -30]],
    ['has lost time', [0, -80]],
  ])('drops a change only for a later erasure, if its clock %s', async (_, offsets) => {
    expect((await firstConnection(50, offsets)).outcome()).toBe('x');
    expect((await firstConnection(150, offsets)).outcome()).toBe('erased');
  });

  it('drops a change that its clock cannot date', async () => {
    expect((await firstConnection(150, [9_000, 0])).outcome()).toBe('erased');
  });

  it.each([
    [50, 'x'],
    [250, 'erased'],
  ])('compares an erasure at %d s with the original date of a held change', async (erasedS, expected) => {
    const { world, tv, times, outcome } = await firstConnection(50, [0, 0], { whenUnsure: 'hold' });
    Object.assign(times, { erasedS, nowS: 300 });
    await tv.client.queue.resolve(tv.conflicts[0]!, 'mine');
    times.nowS++;
    await world.advance(8_000);
    expect(outcome()).toBe(expected);
  });
});
