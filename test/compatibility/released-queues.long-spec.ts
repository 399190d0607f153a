/** Runs the offline client of each release that had one, from the git history, on the same storage as today's client. */
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Device, World } from '../../libs/client/src/testing/offline-devices.js';
import { lacks } from '../support/capability.js';
import { extractClient, FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';

const RELEASES = ['4ea50b27', 'ea14239d', '797764cc', FORMER_RELEASE];
const KEY = 'triptych.queue.ann';

const directory = realpathSync(mkdtempSync(path.join(tmpdir(), 'released-queues-')));
afterAll(() => rmSync(directory, { recursive: true }));

async function deviceOf(commit: string): Promise<typeof Device> {
  const folder = path.join(extractClient(commit, directory), 'testing');
  // The device lives in today's `World`, so it does not need the release's clock.
  for (const file of readdirSync(folder).map((name) => path.join(folder, name)))
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^import .* from '@app\/time';/m, ''));
  return (await import(path.join(folder, 'offline-devices.ts'))).Device;
}

const filmsOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);

async function add(device: Device, films: readonly string[]): Promise<void> {
  for (const film of films) await device.world.settle(device.client.favorites.add(film, { position: 'last' }));
}

/** Opens a window without a network. */
async function open(Client: typeof Device, { world, options, stored }: Device): Promise<Device> {
  const device = new Client(world, options, stored);
  device.setOnline(false);
  await world.advance(6_000);
  return device;
}

async function drain(...devices: Device[]): Promise<void> {
  for (const device of devices) device.setOnline(true);
  await devices[0]!.world.advance(20_000);
}

async function close(device: Device): Promise<void> {
  device.client.close();
  await device.world.advance(100);
}

/** Returns a window that has seen a list of 60 films, and has then lost its network. */
async function start(Client: typeof Device, hasLocks = false): Promise<Device> {
  const world = new World();
  for (const film of filmsOf('old', 60)) world.other('PUT', `favorites/${film}`);
  const device = new Client(world, { hasLocks });
  await world.advance(500);
  device.setOnline(false);
  return device;
}

const sent = ({ world }: Device): string[] => world.cluster.effects.filter(({ by }) => by === 'TV').map(({ filmId }) => filmId);
const queueKeys = ({ stored }: Device): string[] => [...stored.keys()].filter((key) => key.includes('queue'));

describe.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('the offline queue', () => {
  it.each(RELEASES.flatMap((commit) => [3, 50].map((count) => [commit, count] as const)))(
    'that %s stored with %d changes opens offline, is sent in order, and holds a conflict',
    async (commit, count) => {
      const before = await start(await deviceOf(commit));
      await add(before, filmsOf('new', count));
      for (const film of ['old0', 'old1']) await before.world.settle(before.client.favorites.remove(film));
      await close(before);
      before.world.other('PATCH', 'favorites/old0', { position: 'last' });
      const now = await open(Device, before);
      expect(now.shown).toBe(before.shown);
      await drain(now);
      expect([sent(now), now.errors, queueKeys(now)]).toEqual([[...filmsOf('new', count), 'old1'], [], [KEY]]);
      expect(now.client.queue.status.conflicts).toMatchObject([{ reason: 'changed', change: { filmId: 'old0' } }]);
    },
  );

  it('of up to 20 changes is sent after a rollback', async () => {
    const now = await start(Device);
    await add(now, filmsOf('new', 20));
    await close(now);
    const former = await open(await deviceOf(FORMER_RELEASE), now);
    await drain(former);
    expect([sent(former), former.errors]).toEqual([filmsOf('new', 20), []]);
  });

  it("bases every change on the device's own writes after a rollback", async () => {
    const now = await start(Device);
    const { favorites } = now.client;
    await now.world.settle(
      Promise.all([
        favorites.remove('old0'),
        favorites.add('old0', { position: 'last' }),
        favorites.add('new', { position: 'first' }),
        favorites.move('old0', 'last'),
        favorites.remove('old0'),
      ]),
    );
    await now.world.advance(2_000);
    now.onWrite = () => (now.writes.length === 2 ? 'response-lost' : undefined);
    await drain(now);
    await close(now);
    const former = await open(await deviceOf(FORMER_RELEASE), now);
    await drain(former);
    expect([sent(former), former.client.queue.status.conflicts]).toEqual([['old0', 'old0', 'new', 'old0'], []]);
  });

  it('lets no held update undo a later one after a rollback', async () => {
    const now = new Device(new World());
    now.setOnline(false);
    for (const fields of [{ count: 1 }, { note: 'gift' }, { count: 2 }])
      await now.world.settle(now.client.list<object>('cart').update('missing', fields));
    await close(now);
    const former = await open(await deviceOf(FORMER_RELEASE), now);
    await drain(former);
    former.setOnline(false);
    const { queue } = former.client;
    for (const held of queue.status.conflicts.toReversed()) await now.world.settle(queue.resolve(held, 'mine'));
    expect(queue.status.changes).toMatchObject([{ fields: { count: 2 } }, { fields: { note: 'gift' } }]);
  });

  it('of more changes waits out a rollback, and repeats none that it had sent', async () => {
    const now = await start(Device);
    await add(now, filmsOf('new', 60));
    now.onWrite = () => (now.writes.length === 9 ? 'response-lost' : undefined);
    await drain(now);
    await close(now);
    const former = await open(await deviceOf(FORMER_RELEASE), now);
    now.world.other('DELETE', 'favorites/new0');
    await add(former, ['former']);
    await drain(former);
    await close(former);
    const again = await open(Device, now);
    await drain(again);
    expect(sent(again)).toEqual(filmsOf('new', 60).toSpliced(10, 0, 'former'));
    expect([former.errors, again.errors, queueKeys(again)]).toEqual([[], [], [KEY]]);
  });

  it.each([false, true])('loses nothing beside a window of 0.4.0 (locks: %s)', async (hasLocks) => {
    const now = await start(Device, hasLocks);
    const former = await open(await deviceOf(FORMER_RELEASE), now);
    const films = filmsOf('new', 61);
    for (const [at, film] of films.entries()) await add(at % 2 === 0 ? now : former, [film]);
    await drain(former, now);
    expect([sent(now), former.errors, now.errors, queueKeys(now)]).toEqual([films, [], [], [KEY]]);
    expect([now.shown, former.shown]).toEqual(Array(2).fill(now.world.cluster.films.join('')));
  });
});
