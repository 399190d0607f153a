import { describe, expect, it } from 'vitest';
import { Device, World } from '../testing/offline-devices.js';

const NEVER_MS = 1e6;

/** Drains 130 adds, which take longer than a check is valid, and then a removal of `a`. Another device writes during the adds. */
async function drain(harm: (tv: Device) => void, write?: (world: World) => void) {
  const world = new World();
  const { cluster } = world;
  cluster.canResume = true;
  for (const film of 'abc') world.other('PUT', `favorites/${film}`);
  const tv = new Device(world);
  await world.advance(500);
  tv.setOnline(false);
  const { favorites, queue } = tv.client;
  await Promise.all([
    ...Array.from({ length: 130 }, (_, at) => favorites.add(`f${at}`, { position: 'last' })),
    favorites.remove('a'),
  ]);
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

const move = (world: World): void => world.other('PATCH', 'favorites/a', { position: 'last' });
const addAgain = (world: World): void => (['DELETE', 'PUT'] as const).forEach((method) => world.other(method, 'favorites/a'));

describe('a long drain', () => {
  it.each<[string, (tv: Device) => void, number]>([
    ['is current', () => {}, 1],
    ['lags', (tv) => (tv.streamMs = 1_000), 1],
    // The stream of `follow` cannot resume in the model.
    ['breaks', (tv) => tv.cutStreams(), 2],
    ['stalls', (tv) => ((tv.streamMs = NEVER_MS), tv.world.clock.after(1_000, () => (tv.streamMs = 10))), 2],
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
});
