/** An application uses upserts and limits too early, while hosts are upgraded from the last release that lacks them. */
import { Test } from '@nestjs/testing';
import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { firstValueFrom, type Observable } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { LoopbackHosts, type Started, untilReady, ZONES } from '../support/hosts/loopback-hosts.js';
import { lacks } from '../support/capability.js';
import { whyNoRelease } from '../support/former-release.js';
import { installPackage, packageIn } from '../support/installed-package.js';

const FORMER_RELEASE = '797764cc';
const POLL = { timeout: 60_000, interval: 500 };
const NEEDS_UPGRADE = { code: 'STORE_TABLE_UNKNOWN', applied: 'no', message: expect.stringMatching(/upgrade|supports/) };

const value = z.object({ page: z.int().default(1), note: z.string().optional() });
class Progress extends clientOf(defineList('progress', { kind: 'map', value, updatable: true })) {}
class History extends clientOf(defineList('history', { kind: 'set', keepNewest: 4 })) {}

const patiently = <T>(call: () => Observable<T>): Promise<T> => vi.waitFor(() => firstValueFrom(call()), POLL);

async function stop({ child, ended }: Started): Promise<void> {
  child.kill('SIGTERM');
  await ended;
}

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))(
  'the new writes fail clearly until the upgrade is complete',
  async () => {
    const former = await installPackage(FORMER_RELEASE);
    onTestFinished(() => former.remove());
    const hosts = new LoopbackHosts(packageIn(former));
    onTestFinished(() => hosts.remove());
    const running = await hosts.create();
    const credential = await hosts.operate('invite --application shop --write progress,history');

    // The command is of the former release.
    const readFormer = async (list: string): Promise<{ itemId: string; value: object }[]> =>
      JSON.parse(await vi.waitFor(() => hosts.operate('users export ann'), POLL)).lists[list];

    vi.stubEnv('TRIPTYCH_CREDENTIAL', credential).stubEnv('TRIPTYCH_ZONE', 'a');
    const lists = ListsModule.forFeature({ service: Progress, routes: false }, { service: History, routes: false });
    const app = await Test.createTestingModule({ imports: [TriptychModule.forRoot({}), lists] }).compile();
    onTestFinished(() => app.close());
    vi.unstubAllEnvs();
    await app.init();
    const [progress, history, user] = [app.get(Progress), app.get(History), 'ann'];
    const upsert = (item: string) => progress.update({ user, item, fields: { note: 'upserted' }, upsert: true }, AS_SERVICE);

    for (const [at, zone] of ZONES.entries()) {
      await patiently(() => progress.set({ user, item: zone, value: { page: 2 } }, AS_SERVICE));
      await patiently(() => progress.update({ user, item: zone, fields: { note: 'updated' } }, AS_SERVICE));
      await vi.waitFor(() => expect(firstValueFrom(upsert('early'))).rejects.toMatchObject(NEEDS_UPGRADE), POLL);
      // Limits need two upgraded nodes for the time, and an upgraded coordinator.
      const add = () => history.add({ user, item: zone }, AS_SERVICE);
      if (at < 2) await vi.waitFor(() => expect(firstValueFrom(add())).rejects.toMatchObject(NEEDS_UPGRADE), POLL);
      else await patiently(add);

      await stop(running[at]!);
      running[at] = hosts.serve(zone, '.');
      await untilReady(hosts.portOf(at), running[at]);
      await hosts.operate('status --wait 3m');
    }

    await patiently(() => upsert('late'));
    expect((await readFormer('progress')).map((one) => one.value)).toEqual([
      ...ZONES.map(() => ({ page: 2, note: 'updated' })),
      { page: 1, note: 'upserted' },
    ]);
    await patiently(() => history.add({ user, item: 'late' }, AS_SERVICE));
    const { items } = await patiently(() => history.page({ user, limit: 9, level: 'QUORUM' }, AS_SERVICE));
    expect(items.map(({ item }) => item)).toEqual(['c', 'late']);

    await stop(running[2]!);
    const rolledBack = hosts.serve('c');
    expect(await rolledBack.ended).not.toBe(0);
    expect(rolledBack.output()).toMatch(/newer release|format/);
  },
);
