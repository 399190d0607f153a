import { describe, expect, it } from 'vitest';
import type { Bookmark } from '../api-types.js';
import { createClient } from '../index.js';
import { Device, World } from '../testing/offline-devices.js';

const POLL_MS = 5_100;
const textOf = (items: readonly Bookmark[]): string => items.map((item) => item.filmId + item.secondsWatched).join(' ');

/** A device whose user has watched `a`, and then `b`, for the given seconds. Every film lasts 100 minutes. */
function start(watched: Record<string, number> = { a: 60, b: 120 }) {
  const world = new World();
  const marks = world.cluster.marks['bookmarks'] as Map<string, Bookmark>;
  const watch = (film: string, secondsWatched: number): void => world.other('PUT', `bookmarks/${film}`, { secondsWatched });
  for (const [film, seconds] of Object.entries(watched)) watch(film, seconds);
  const reads: string[] = [];
  const respond = world.cluster.respond.bind(world.cluster);
  world.cluster.respond = (request, ...rest) => {
    const answer = respond(request, ...rest);
    if (request.method === 'GET' && request.path.includes('bookmarks')) reads.push(request.path);
    if (!/order=desc|continue-watching/.test(request.path)) return answer;
    const latest = [...marks.values()].toSorted((a, b) => b.at.localeCompare(a.at));
    const items = request.path.includes('continue')
      ? latest.map((item) => ({ ...item, film: { runtimeMinutes: 100 } }))
      : latest.slice(0, 100);
    return { ...answer, body: JSON.stringify({ items, nextCursor: items.length < marks.size ? 'next' : null }) };
  };
  const tv = new Device(world);
  const shown: string[] = [];
  const follow = () => tv.client.bookmarks.follow(({ items }) => shown.push(textOf(items)));
  return { world, tv, marks, watch, reads, shown, follow };
}

describe('followed bookmarks', () => {
  it('show what other devices set and remove, latest first, until the listener leaves', async () => {
    const { world, watch, shown, follow, reads } = start();
    const stop = follow();
    await world.advance(2 * POLL_MS);
    watch('a', 3_000);
    await world.advance(POLL_MS);
    world.other('DELETE', 'bookmarks/b');
    await world.advance(POLL_MS);
    expect(shown).toEqual(['b120 a60', 'a3000 b120', 'a3000']);
    stop();
    reads.length = 0;
    await world.advance(2 * POLL_MS);
    expect(reads).toEqual([]);
  });

  it('work without the offline queue', async () => {
    const paths: string[] = [];
    const items = [{ filmId: 'a', secondsWatched: 60, at: '2027-01-01T00:00:00.000Z' }];
    const client = createClient({
      gateways: ['http://a'],
      user: 'ann',
      fetch: async (url) => {
        paths.push(url);
        return Response.json({ items, nextCursor: null }, { headers: { 'served-by': 'zone=zone-a' } });
      },
    });
    expect(await new Promise((resolve) => client.bookmarks.follow(resolve))).toEqual({ items });
    client.close();
    expect(paths).toEqual(['http://a/v1/users/ann/bookmarks?limit=100&order=desc']);
  });

  it.each([200, 2_000])('cost one request per poll, and no write to the storage, with %i bookmarks', async (count) => {
    const { world, tv, follow, reads } = start(Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, 60])));
    follow();
    await world.settle(tv.client.bookmarks.get('f0'));
    await world.advance(1_000);
    reads.length = 0;
    tv.stored.clear();
    await world.advance(3 * POLL_MS);
    expect([reads.length, tv.stored.size]).toEqual([3, 0]);
  });

  it('survive a restart during an outage, with the queued ones first', async () => {
    const { world, tv, shown, follow } = start();
    follow();
    await world.advance(1_000);
    tv.setOnline(false);
    await world.settle(tv.client.bookmarks.set('a', 600));
    tv.restart();
    shown.length = 0;
    follow();
    await world.advance(100);
    expect(shown).toEqual(['a600 b120']);
  });

  it('are not reported as empty while they are unknown', async () => {
    const { world, tv, shown, follow } = start({});
    tv.setOnline(false);
    follow();
    await world.advance(30_000);
    expect(shown).toEqual([]);
    tv.setOnline(true);
    await world.advance(100);
    expect(shown).toEqual(['']);
  });

  it.each(['follow', 'continueWatching', 'get'])('do not go back because a slow %s overlaps a write', async (call) => {
    const { world, tv, shown, follow } = start();
    follow();
    await world.advance(1_000);
    const respond = world.cluster.respond.bind(world.cluster);
    const earlier = (path: string) => respond({ method: 'GET', path: `/v1/users/ann/${path}`, headers: {} });
    const stale = earlier({ follow: 'bookmarks?order=desc', get: 'bookmarks/a' }[call] ?? 'continue-watching');
    world.cluster.respond = (request, ...rest) => (request.method === 'GET' ? stale : respond(request, ...rest));
    void tv.client.bookmarks.set('a', 600);
    await world.advance(5);
    if (call === 'follow') tv.setOnline(true);
    else void (call === 'get' ? tv.client.bookmarks.get('a') : tv.client.continueWatching());
    await world.advance(1_000);
    expect([...new Set(shown), shown.at(-1)]).toEqual(['b120 a60', 'a600 b120', 'a600 b120']);
  });
});

describe('continue watching', () => {
  it('is served by the device during an outage, if it knows any bookmark', async () => {
    const { world, tv } = start();
    tv.setOnline(false);
    await expect(world.settle(tv.client.continueWatching())).rejects.toMatchObject({ code: 'UNREACHABLE' });
    tv.setOnline(true);
    await world.settle(tv.client.continueWatching());
    tv.setOnline(false);
    tv.restart();
    const { items, degraded } = await world.settle(tv.client.continueWatching());
    expect([textOf(items), degraded]).toEqual(['b120 a60', true]);
  });

  it('omits a film whose queued bookmark is at the start or at the end', async () => {
    const { world, tv } = start({ a: 60, b: 120, c: 180 });
    const respond = world.cluster.respond.bind(world.cluster);
    world.cluster.respond = (request, ...rest) =>
      request.method === 'GET' ? respond(request, ...rest) : { kind: 'answer', status: 503, headers: {}, body: '' };
    await world.settle(Promise.all([tv.client.bookmarks.set('a', 0), tv.client.bookmarks.set('b', 6_000)]));
    expect(textOf((await world.settle(tv.client.continueWatching())).items)).toBe('c180');
  });
});

describe('a bookmark that is set after its read has failed', () => {
  it.each([
    ['was never read', false, 'unknown', false],
    ['has changed since it was read', true, 'changed', false],
    ['only `follow` has read since', false, 'unknown', true],
    ['has changed, as `follow` has found since', true, 'changed', true],
  ])('does not replace one that %s, even if the network is back', async (_, wasRead, reason, follows) => {
    const { world, tv, marks, watch, follow } = start();
    if (wasRead) await world.settle(tv.client.bookmarks.get('a'));
    watch('a', 3_000);
    tv.setOnline(false);
    await world.settle(tv.client.bookmarks.get('a').catch(() => null));
    tv.setOnline(true);
    if (follows) follow();
    await world.advance(100);
    await world.settle(Promise.all([80, 90].map((seconds) => tv.client.bookmarks.set('a', seconds))));
    await world.advance(1_000);
    expect([marks.get('a')!.secondsWatched, tv.conflicts]).toMatchObject([3_000, [{ reason, isApplied: false }]]);

    await world.settle(tv.client.bookmarks.set('a', 100));
    await world.advance(1_000);
    expect(marks.get('a')!.secondsWatched).toBe(100);
  });

  it.each(['get', 'set'])('is sent if a `%s` has succeeded since', async (call) => {
    const { world, tv, marks } = start();
    const { bookmarks } = tv.client;
    await world.settle(bookmarks.get('a'));
    tv.setOnline(false);
    if (call === 'set') await world.settle(bookmarks.set('a', 80));
    else world.other('PUT', 'bookmarks/a', { secondsWatched: 3_000 });
    await world.settle(bookmarks.get('a'));
    tv.setOnline(true);
    await world.settle<unknown>(call === 'get' ? bookmarks.get('a') : tv.client.queue.flush());
    await world.settle(bookmarks.set('a', 90));
    await world.advance(1_000);
    expect([marks.get('a')!.secondsWatched, tv.conflicts]).toEqual([90, []]);
  });
});
