/** A stopping gateway reports that it is not ready but keeps serving, so that load balancers have time to notice. Runs with the warm-up. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster({
    zones: 1,
    nodesPerZone: 1,
    environment: { ...process.env, TRIPTYCH_DRAIN_MS: '6000', TRIPTYCH_WARM_UP: 'on' },
  });
});
afterAll(() => cluster.end());

it('after SIGTERM a gateway accepts new connections until its notice is over, then ends with code 0', async () => {
  const gateway = () => cluster.processes.find(({ name }) => name === 'gateway-a')!;
  await cluster.at('a').put('/v1/users/ann/favorites/heat-1995').expect(200);
  process.kill(gateway().pid!, 'SIGTERM');
  await eventually(
    async () => (await cluster.at('a').get('/health/ready')).status === 503,
    5_000,
    'it reports that it is not ready',
  );
  // Supertest opens a connection for each request.
  await cluster.at('a').put('/v1/users/ann/favorites/ran-1985').expect(200);
  await eventually(() => gateway().state === 'exited', 30_000, 'it has ended');
  expect(gateway().exit).toEqual({ code: 0, signal: null });
});
