import { describe, expect, it } from 'vitest';
import { Device, World } from '../testing/offline-devices.js';

const NEVER_MS = 1e6;

type Script = (client: Device['client']) => Promise<unknown>[];

const addsOf: Script = ({ favorites }) => Array.from({ length: 130 }, (_, at) => favorites.add(`f${at}`, { position: 'last' }));
const addsAndRemoval: Script = (client) => [...addsOf(client), client.favorites.remove('a')];

/** By default, drains 130 adds, which take longer than a check is valid, and then a removal of `a`. Another device writes during the adds. */
async function drain(harm: (tv: Device) => void, write?: (world: World) => void, script = addsAndRemoval) {
  const world = new World();
  const { cluster } = world;
  cluster.canResume = true;
  for (const film of 'abcdefgh') world.other('PUT', `favorites/${film}`);
  const tv = new Device(world, { changesMax: 2_000 });
  await world.advance(500);
  tv.setOnline(false);
  const { queue } = tv.client;
  await Promise.all(script(tv.client));
  await world.advance(1_500);
  cluster.downloadCount = 0;
  tv.onWrite = () => {
    if (tv.writes.length === 5) harm(tv);
    if (tv.writes.length === 10) write?.(world);
  };
  tv.setOnline(true);
  await world.settle(queue.flush());
  const held = queue.status.conflicts.map(({ reason }) => reason).join();
  return { hasA: cluster.films.includes('a'), held, downloadCount: cluster.downloadCount };
}

const stall = (tv: Device): void => void ((tv.streamMs = NEVER_MS), tv.world.clock.after(1_000, () => (tv.streamMs = 10)));
const move = (world: World): void => world.other('PATCH', 'favorites/a', { position: 'last' });
const addAgain = (world: World): void => (['DELETE', 'PUT'] as const).forEach((method) => world.other(method, 'favorites/a'));

describe('a long drain', () => {
  it.each<[string, (tv: Device) => void]>([
    ['is current', () => {}],
    ['lags', (tv) => (tv.streamMs = 1_000)],
    ['breaks', (tv) => tv.cutStreams()],
    ['stalls', stall],
    ['comes from a replica that lacks only that move', (tv) => tv.world.cluster.unreplicated.add('a')],
  ])('notices a move by another device without a download if the stream %s', async (_, harm) => {
    expect(await drain(harm, move)).toEqual({ hasA: true, held: 'changed', downloadCount: 0 });
  });

  it('notices that move through the gateways of 0.4.0, with another download', async () => {
    const rollBack = (tv: Device): void => void (tv.world.cluster.hasQueueFields = false);
    expect(await drain(rollBack, move)).toEqual({ hasA: true, held: 'changed', downloadCount: 1 });
  });

  it.each([130, 1_300])('downloads the list once from those gateways for %i changes, and notices a late move', async (count) => {
    const rollBack = (tv: Device): void => {
      tv.world.cluster.hasQueueFields = false;
      tv.onWrite = () => {
        if (tv.writes.length === count - 120) move(tv.world);
      };
    };
    const script: Script = ({ favorites }) => [
      ...Array.from({ length: count }, (_, at) => favorites.add(`f${at}`, { position: 'last' })),
      favorites.remove('a'),
    ];
    expect(await drain(rollBack, undefined, script)).toEqual({ hasA: true, held: 'changed', downloadCount: 1 });
  });

  it.each([60, 600])('notices a move among %i other changes without a download if the stream lags', async (count) => {
    const write = (world: World): void => {
      for (let at = 0; at < count; at++) world.other('PUT', `favorites/other-${at}`);
      move(world);
    };
    expect(await drain((tv) => (tv.streamMs = 1_000), write)).toEqual({ hasA: true, held: 'changed', downloadCount: 0 });
  });

  it.each<[string, (tv: Device) => void]>([
    ['stalls', (tv) => (tv.streamMs = NEVER_MS)],
    ['is rejected', (tv) => ((tv.canStream = false), tv.cutStreams())],
  ])('notices a new add, and otherwise sends every change, if every stream %s', async (_, harm) => {
    expect(await drain(harm, addAgain)).toMatchObject({ hasA: true, held: 'changed' });
    expect(await drain(harm)).toMatchObject({ hasA: false, held: '' });
  });

  it('does not trust a stalled stream that shows an earlier move of the same item', async () => {
    const script: Script = ({ favorites }) => [
      ...Array.from({ length: 150 }, (_, at) => favorites.move('b', at % 2 ? 'last' : 'first')),
      favorites.remove('a'),
    ];
    expect(await drain(stall, move, script)).toMatchObject({ hasA: true, held: 'changed' });
  });

  it('notices a move without a download if bookmarks separate its changes', async () => {
    const script: Script = ({ favorites, bookmarks }) =>
      'bcdefgha'
        .split('')
        .flatMap((film) => [favorites.remove(film), ...Array.from({ length: 55 }, (_, at) => bookmarks.set(film + at, 60))]);
    expect(await drain(() => {}, move, script)).toEqual({ hasA: true, held: 'changed', downloadCount: 0 });
  });

  it('notices a move without a download before its first write to the list', async () => {
    const script: Script = ({ favorites, bookmarks }) => [
      ...Array.from({ length: 70 }, (_, at) => bookmarks.set(`f${at}`, 60)),
      favorites.remove('a'),
    ];
    expect(await drain(() => {}, move, script)).toEqual({ hasA: true, held: 'changed', downloadCount: 0 });
  });

  it.each([true, false])(
    'sends a move whose item has lost its place to another (a cut stream resumes: %s)',
    async (canResume) => {
      const cut = (tv: Device): void => ((tv.world.cluster.canResume = canResume), tv.cutStreams());
      let cluster!: World['cluster'];
      const moveFirst = (world: World): void => (
        ({ cluster } = world),
        world.other('PATCH', 'favorites/c', { position: 'first' })
      );
      await drain(cut, moveFirst, (client) => [...addsOf(client), client.favorites.move('a', 'first')]);
      expect(cluster.films.slice(0, 3)).toEqual(['a', 'c', 'b']);
    },
  );

  it("bases a change on the device's own write, even if a change between them needed no request", async () => {
    const script: Script = ({ favorites }) => [
      favorites.remove('a'),
      favorites.add('a'),
      favorites.move('a', 'last'),
      favorites.remove('a'),
    ];
    expect(await drain(() => {}, undefined, script)).toMatchObject({ hasA: false, held: '' });
  });

  it.each<[string, (tv: Device) => void, number]>([
    ['is current', () => {}, 0],
    ['stalls', stall, 1],
  ])('holds an add that is made meanwhile and that another device undoes, if the stream %s', async (_, harm, downloadCount) => {
    const script: Script = ({ favorites, bookmarks }) => [
      favorites.remove('a'),
      ...Array.from({ length: 70 }, (_, at) => bookmarks.set(`f${at}`, 60)),
    ];
    const add = (tv: Device): void => void (harm(tv), tv.client.favorites.add('a'));
    const undo = (world: World): void => (['PUT', 'DELETE'] as const).forEach((method) => world.other(method, 'favorites/a'));
    expect(await drain(add, undo, script)).toEqual({ hasA: false, held: 'unknown', downloadCount });
  });

  it('does not hold a move that another device has made too', async () => {
    const moveFirst = (world: World): void => world.other('PATCH', 'favorites/c', { position: 'first' });
    const script: Script = (client) => [...addsOf(client), client.favorites.move('c', 'first')];
    expect(await drain(() => {}, moveFirst, script)).toMatchObject({ held: '', downloadCount: 0 });
  });
});

describe('the first check', () => {
  async function start() {
    const world = new World();
    world.other('PUT', 'favorites/a');
    const tv = new Device(world);
    await world.advance(500);
    return { world, tv };
  }

  it('shares the download of a stream that cannot resume, even if nothing tells the device that the network is back', async () => {
    const { world, tv } = await start();
    tv.setOnline(false);
    await tv.client.favorites.remove('a');
    await world.advance(30_000);
    world.cluster.downloadCount = 0;
    tv.setOnline(true, false);
    await world.settle(tv.client.queue.flush());
    await world.advance(15_000);
    expect([world.cluster.films, world.cluster.downloadCount]).toEqual([[], 1]);
  });

  it('does not take the list of a replica that lacks an add and its removal', async () => {
    const { world, tv } = await start();
    tv.onWrite = () => 'uncertain';
    await tv.client.bookmarks.set('x', 1);
    await tv.client.favorites.add('b');
    await world.advance(3_000);
    world.cluster.unreplicated.add('b');
    for (const method of ['PUT', 'DELETE'] as const) world.other(method, 'favorites/b');
    tv.onWrite = () => {};
    await world.settle(tv.client.queue.flush());
    expect([world.cluster.films, tv.client.queue.status.conflicts]).toMatchObject([['a'], [{ reason: 'unknown' }]]);
  });

  it('recognizes a move that another device has made too, without streams', async () => {
    const { world, tv } = await start();
    world.other('PUT', 'favorites/b');
    await world.advance(500);
    tv.setOnline(false);
    await tv.client.favorites.move('b', 'first');
    await world.advance(1_500);
    world.other('PATCH', 'favorites/b', { position: 'first' });
    tv.canStream = false;
    tv.setOnline(true);
    await world.settle(tv.client.queue.flush());
    expect([tv.writes, tv.conflicts]).toEqual([[], []]);
  });

  it('does not mistake a removal that the stream lacks for an eviction, at the end of a long queue', async () => {
    const { world, tv } = await start();
    const { cluster } = world;
    [cluster.canResume, cluster.isLimited] = [true, true];
    tv.setOnline(false);
    await Promise.all([...addsOf(tv.client), tv.client.favorites.add('a', { position: 'last' })]);
    await world.advance(1_500);
    // The stream then has the current version without the removal, as after a late write on Cassandra.
    cluster.unreplicated.add('a');
    world.other('DELETE', 'favorites/a');
    world.other('PUT', 'favorites/b');
    tv.setOnline(true);
    await world.settle(tv.client.queue.flush());
    expect([cluster.films.includes('a'), tv.client.queue.status.conflicts]).toMatchObject([false, [{ reason: 'changed' }]]);
  });
});
