/** What a cluster has done by the time it is ready. How fast it is then is measured by warm-start.load-spec.ts. */
import path from 'node:path';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { adminToken } from '@app/admin-api';
import { zoneId } from '@app/contracts';
import { connectListStore } from '@app/store-client';
import { systemClock } from '@app/time';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';
import { warmUpsOf } from './warm-up-log.js';

let cluster: LocalCluster;
const environment = { ...process.env, TRIPTYCH_LOG_LEVEL: 'info', TRIPTYCH_WARM_UP: 'on' };
beforeAll(async () => void (cluster = await localCluster({ nodesPerZone: 1, environment })));
afterAll(() => cluster.end());

const named = (name: string) => cluster.processes.find((each) => each.name === name)!;

/**
 * A first add and list can take 0.3 s of CPU, which a process may not get in time beside other tests. warm-start.load-spec.ts has the
 * machine to itself, and accepts only `served`.
 */
async function expectWarm(names: readonly string[], starts: number): Promise<void> {
  for (const name of names) {
    // The supervisor writes the log files, a moment later.
    await eventually(() => warmUpsOf(cluster, name).length === starts, 30_000, `${name} has logged its warm-up`);
    expect(warmUpsOf(cluster, name).at(-1), name).toBeOneOf(['served', 'out of time']);
  }
}

async function storedLists(): Promise<string[]> {
  const seeds = cluster.processes.filter(({ role }) => role === 'store');
  const client = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'spec', zone: zoneId('zone-a') });
  try {
    await eventually(() => client.ready(), 60_000, 'the ring is known');
    const principal = { kind: 'service', name: 'spec' } as const;
    const context = { deadlineMs: systemClock.monotonicMs() + 10_000, traceId: 'spec', priority: 'read', principal } as const;
    return (await lastValueFrom(client.store.scan({ table: 'favorites', part: 0, parts: 1 }, context))).rows.map(
      ({ row }) => row,
    );
  } finally {
    client.close();
  }
}

const metricsOf = async (name: string): Promise<string> =>
  (await fetch(`http://127.0.0.1:${named(name).metricsPort}/metrics`)).text();

it('every process has ended its warm-up when the cluster is ready, without a trace in lists or request metrics', async () => {
  await expectWarm(['a1', 'b1', 'c1', 'gateway-a', 'gateway-b', 'gateway-c', 'round-robin'], 1);
  expect(await storedLists()).toEqual([]);
  expect(await metricsOf('gateway-a')).not.toContain('/v1/');
});

it('a zone that returns warms up again, and users keep exactly their lists', async () => {
  await patientRequest(() => cluster.at('a').put('/v1/users/user-0/favorites/up'));
  expect(await metricsOf('gateway-a')).toContain('/v1/');
  await cluster.kill('zone-c');
  await cluster.start('zone-c');
  await eventually(async () => (await cluster.at('c').get('/health/ready')).status === 200, 30_000, 'gateway-c is ready');
  await expectWarm(['c1', 'gateway-c'], 2);
  expect(await metricsOf('gateway-c')).not.toContain('/v1/');
  expect([await storedLists(), await cluster.films('c', 'user-0')]).toEqual([['user-0'], ['up']]);
});

it('a gateway starts with a low limit, and rejects the excess without waiting for the store', async () => {
  const headers = { authorization: `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}` };
  const state = await fetch(`http://127.0.0.1:${named('gateway-b').adminPort}/admin/state`, { headers });
  expect(await state.json()).toMatchObject({ admission: { limit: 16 } });
  const stores = ['a1', 'b1', 'c1'];
  for (const name of stores) await cluster.pause(name);
  const responses = await Promise.all(Array.from({ length: 30 }, () => cluster.at('b').get('/v1/users/ann/favorites')));
  for (const name of stores) await cluster.resume(name);
  const rejected = responses.filter(({ body }) => body.code === 'GATEWAY_OVERLOADED');
  expect(rejected[0]).toMatchObject({ status: 503, headers: { 'retry-after': expect.any(String) } });
});
