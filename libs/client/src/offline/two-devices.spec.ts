/** Two devices change the same films while they lose their networks, lose responses and crash, also between two writes to the storage. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Device, type Fault, World } from '../testing/offline-devices.js';
import type { QueuedChange } from './interfaces.js';

const step = fc.record({
  device: fc.constantFrom(0, 1),
  action: fc.constantFrom(
    ...(['add', 'add', 'add', 'remove', 'remove', 'move', 'rate', 'rate', 'unrate', 'clear'] as const),
    ...(['offline', 'offline', 'online', 'online', 'restart', 'crash', 'uncertain', 'response-lost'] as const),
  ),
  film: fc.constantFrom('a', 'b', 'c'),
  // Short waits put a change between the other device's check and its write.
  waitMs: fc.constantFrom(0, 10, 30, 50, 70, 300, 1_500),
});

/** Lets the device make this many more writes to its storage. It restarts a moment after it has lost the next one. */
function crashAfter(device: Device, count: number): void {
  device.onStore = () => {
    if (count-- !== 0) return;
    device.crash();
    device.world.clock.after(0, () => device.restart());
  };
}

const keyOf = ({ list, filmId }: { readonly list: string; readonly filmId: string }): string => `${list}/${filmId}`;

it('no queued change undoes a later change by the other device without telling its application', async () => {
  const counts = { held: 0, noticed: 0, raced: 0 };
  await fc.assert(
    fc.property(fc.array(step, { minLength: 15, maxLength: 40 }), async (script) => {
      const world = new World();
      const { cluster, clock } = world;
      world.other('PUT', 'favorites/a');
      const devices = ['TV', 'phone'].map((device) => new Device(world, { device }));
      const faults: Fault[] = [];
      /** When the user made each change, and how many effects there had been. */
      const made = new Map<string, { readonly device: Device; readonly atMs: number; readonly effects: number }>();
      /** For each effect, its time and the queued change that caused it. */
      const effects: { readonly atMs: number; readonly change: QueuedChange | undefined }[] = [{ atMs: 0, change: undefined }];
      const respond = cluster.respond.bind(cluster);
      cluster.respond = (request, by, isUncertain) => {
        const result = respond(request, by, isUncertain);
        const queued = devices.find(({ options }) => options.device === by)?.client.queue.status.changes ?? [];
        for (const effect of cluster.effects.slice(effects.length))
          effects.push({ atMs: clock.monotonicMs(), change: queued.find((change) => keyOf(change) === keyOf(effect)) });
        return result;
      };
      devices.forEach((device, at) => (device.onWrite = () => faults.splice(at, 1, undefined)[0]));
      faults.push(undefined, undefined);
      await world.advance(300);

      for (const [at, { device: index, action, film, waitMs }] of script.entries()) {
        const device = devices[index]!;
        const { favorites, ratings } = device.client;
        if (action === 'offline' || action === 'online') device.setOnline(action === 'online');
        else if (action === 'restart') device.restart();
        else if (action === 'crash') crashAfter(device, at % 4);
        else if (action === 'uncertain' || action === 'response-lost') faults[index] = action;
        else if (action === 'clear')
          cluster.respond({ method: 'POST', path: '/v1/users/ann/favorites', headers: {}, body: '{"clear":true}' });
        else {
          await {
            add: () => favorites.add(film),
            remove: () => favorites.remove(film),
            move: () => favorites.move(film, at % 2 === 0 ? 'first' : 'last'),
            rate: () => ratings.set(film, 1 + (at % 5)),
            unrate: () => ratings.remove(film),
          }[action]();
          const { id } = device.client.queue.status.changes.at(-1)!;
          made.set(id, { device, atMs: clock.monotonicMs(), effects: effects.length });
        }
        await world.advance(waitMs);
      }
      faults.fill(undefined);
      for (const device of devices) device.onStore = () => {};
      for (const device of devices) device.setOnline(true);
      await world.advance(12_000);

      for (const device of devices) {
        expect([device.client.queue.status.changes, device.shown]).toEqual([[], cluster.films.join('')]);
        counts.held += device.conflicts.filter(({ isApplied }) => !isApplied).length;
        device.client.close();
      }
      for (const [at, { atMs, change }] of effects.entries()) {
        if (!change) continue;
        const { device, ...then } = made.get(change.id)!;
        const effect = cluster.effects[at]!;
        const undone = cluster.effects.slice(0, at).findLastIndex((each) => keyOf(each) === keyOf(effect));
        if (undone < then.effects || cluster.effects[undone]!.by === effect.by) continue;
        // A change that takes effect within a second is concurrent with the other one, like any write of the plain client.
        if (atMs - then.atMs < 1_000) continue;
        const isRace = atMs - effects[undone]!.atMs < 200;
        if (device.conflicts.some((conflict) => conflict.change.id === change.id)) counts.noticed++;
        else if (isRace && device.acknowledged.some((each) => each.change.id === change.id && each.mayHaveRaced)) counts.raced++;
        else expect.unreachable(`${JSON.stringify(change)} silently undid ${JSON.stringify(cluster.effects[undone])}`);
      }
    }),
    { seed: 11, numRuns: 200 },
  );
  // The scripts must reach the cases that the rule is about.
  expect([counts.held > 20, counts.noticed > 0]).toEqual([true, true]);
}, 60_000);
