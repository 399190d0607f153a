import fs from 'node:fs';
import { lastValueFrom } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectCluster } from '@app/cluster-admin';
import { erasedAt, eraseUser } from '@app/privacy';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { ANNS_RECORD_ROW, fillRow } from '../../../services/privacy/testing/fill-row.js';
import { WireCluster } from '../testing/wire-cluster.js';
import { callContext } from './list-changes.js';
import { erasuresOfStoppedCluster } from './live-erasures.js';
import { storeOptionsOf } from './restore-lists.js';

const PATIENT = { timeout: 30_000 };

test('no restore brings back a user whose record has overflowed, and 0.4.0 is kept away from the record', async () => {
  const cluster = await WireCluster.startOne();
  const options = await storeOptionsOf(connectCluster(undefined, cluster.environment));
  const connection = connectListStore(options);
  onTestFinished(async () => {
    connection.close();
    await cluster.end();
  });
  const { store } = connection;
  const formatOf = (...file: string[]): unknown => JSON.parse(fs.readFileSync(cluster.in(...file), 'utf8')).format;
  await whenReady(connection);
  await lastValueFrom(fillRow(store, ANNS_RECORD_ROW, callContext));
  await cluster.add('alien');
  const beforeMs = await cluster.backUp();
  const erasure = await lastValueFrom(eraseUser({ store, clock: systemClock, random: systemRandom }, 'ann', callContext));
  const afterMs = await cluster.backUp();
  expect([1, 2].map((number) => formatOf('backup', `moment-00000${number}.json`))).toEqual([1, 7]);
  expect(await cluster.films({ atMs: beforeMs })).toEqual([]);

  const { server, context } = cluster.nodes.get('a1')!;
  const earlier = { name: 'gateway', role: 'gateway', remote: '', isEarlier: true } as const;
  const { handler } = server.handlerFor('store.ring')!;
  expect(() => handler({}, context(), earlier, null as never)).toThrow('data format 11, which 0.4.0 lacks');

  await cluster.stopNode('a1');
  const processes = [{ name: 'a1', role: 'store', dataDirectory: cluster.in('a1') } as const];
  expect(await erasuresOfStoppedCluster({ clusterId: options.clusterId, processes })).toContainEqual(erasure);

  await cluster.restoreNodes(afterMs);
  expect(formatOf('a1', 'identity.json')).toBe(11);
  await cluster.startAll();
  await expect.poll(() => cluster.nodes.get('a1')!.node.members.status().features.active, PATIENT).toContain('data format 11');
  expect(await vi.waitFor(() => lastValueFrom(erasedAt(store, 'ann', callContext)), PATIENT)).toBe(erasure.erasedAtMs);
});
