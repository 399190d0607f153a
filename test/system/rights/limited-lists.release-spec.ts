/** Runs lists with limits on real hosts, in applications whose credentials name only those lists. */
import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, type Observable } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { LoopbackHosts, POLL } from '../../support/hosts/loopback-hosts.js';

const value = z.object({ count: z.int().default(1) });
class History extends clientOf(defineList('history', { kind: 'set', keepNewest: 2 })) {}
class Cart extends clientOf(defineList('cart', { kind: 'map', value, updatable: true, expireAfterMs: 20_000 })) {}

const patiently = <T>(call: () => Observable<T>): Promise<T> => vi.waitFor(() => firstValueFrom(call()), POLL);

it('a reader sees only what is within the limits, and the gateways remove the rest', { timeout: 600_000 }, async () => {
  const hosts = new LoopbackHosts();
  onTestFinished(() => hosts.remove());
  await hosts.create();
  async function applicationThat(right: 'read' | 'write') {
    const credential = await hosts.operate(`invite --application ${right} --${right} history,cart`);
    vi.stubEnv('TRIPTYCH_CREDENTIAL', credential).stubEnv('TRIPTYCH_ZONE', 'a');
    const lists = ListsModule.forFeature({ service: History, routes: false }, { service: Cart, routes: false });
    const module = await Test.createTestingModule({ imports: [TriptychModule.forRoot({}), lists] }).compile();
    onTestFinished(() => module.close());
    vi.unstubAllEnvs();
    return module.init();
  }
  const [writer, reader] = [await applicationThat('write'), await applicationThat('read')];

  for (const item of 'abac') await patiently(() => writer.get(History).add({ user: 'ann', item }, AS_SERVICE));
  const kept = await patiently(() => reader.get(History).page({ user: 'ann', limit: 9, level: 'QUORUM' }, AS_SERVICE));
  expect(kept.items).toMatchObject([{ item: 'a' }, { item: 'c' }]);
  expect(JSON.parse(await hosts.operate('users export ann')).lists.history).toHaveLength(2);

  for (const count of [1, 2])
    await patiently(() => writer.get(Cart).update({ user: 'bob', item: 'tea', fields: { count }, upsert: true }, AS_SERVICE));
  expect(await hosts.operate('lists owners cart')).toContain('bob');
  await expect.poll(() => hosts.operate('lists owners cart'), { timeout: 300_000, interval: 10_000 }).not.toContain('bob');
});
