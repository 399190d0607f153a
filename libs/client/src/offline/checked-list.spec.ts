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
  const tv = new Device(world);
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
  it.each<[string, (tv: Device) => void, number]>([
    ['is current', () => {}, 1],
    ['lags', (tv) => (tv.streamMs = 1_000), 1],
    ['breaks', (tv) => tv.cutStreams(), 1],
    ['stalls', stall, 1],
  ])('notices a move by another device if the stream %s', async (_, harm, downloadCount) => {
    expect(await drain(harm, move)).toEqual({ hasA: true, held: 'changed', downloadCount });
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

  it('downloads the list once, and notices a move, if bookmarks separate its changes', async () => {
    const script: Script = ({ favorites, bookmarks }) =>
      'bcdefgha'
        .split('')
        .flatMap((film) => [favorites.remove(film), ...Array.from({ length: 55 }, (_, at) => bookmarks.set(film + at, 60))]);
    expect(await drain(() => {}, move, script)).toEqual({ hasA: true, held: 'changed', downloadCount: 1 });
  });

  it('does not hold a move that another device has made too', async () => {
    const moveFirst = (world: World): void => world.other('PATCH', 'favorites/c', { position: 'first' });
    const script: Script = (client) => [...addsOf(client), client.favorites.move('c', 'first')];
    expect(await drain(() => {}, moveFirst, script)).toMatchObject({ held: '', downloadCount: 1 });
  });
});
