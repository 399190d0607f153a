import { lastValueFrom } from 'rxjs';
import { expect, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { eraseUser } from '@app/privacy';
import { connectListStore, whenReady } from '@app/store-client';
import { type Clock, systemClock, systemRandom } from '@app/time';
import { it } from '../testing/cluster-test.js';
import { callContext } from './list-changes.js';
import { unlessErasedSince } from './live-erasures.js';
import { storeOptionsOf } from './restore-lists.js';

const KEY = { table: 'favorites', row: 'ann' };
const FAST_CLOCK: Clock = {
  wallMs: () => systemClock.wallMs() + 300_000,
  monotonicMs: () => systemClock.monotonicMs(),
  after: (delayMs, task) => systemClock.after(delayMs, task),
};

it('a restore takes back the items of a user who is erased while it runs, but not new ones', async ({
  cluster,
  onTestFinished,
}) => {
  const connection = connectListStore(await storeOptionsOf(connectCluster(undefined, cluster.environment)));
  onTestFinished(() => connection.close());
  await whenReady(connection);
  const { store } = connection;
  const putBack = { ...KEY, item: 'alien', operation: { kind: 'add', value: Buffer.of() }, writtenAtMs: 1_000 } as const;
  await unlessErasedSince(store, KEY, new Map(), async () => {
    await lastValueFrom(eraseUser({ store, clock: FAST_CLOCK, random: systemRandom }, 'ann', callContext));
    await lastValueFrom(store.write(putBack, callContext()));
    await cluster.add('new');
    return ['alien'];
  });
  expect(await cluster.list()).toEqual(['new']);
  const change = vi.fn<() => Promise<string[]>>(async () => []);
  await unlessErasedSince(store, KEY, new Map(), change);
  expect(change).not.toHaveBeenCalled();
});
