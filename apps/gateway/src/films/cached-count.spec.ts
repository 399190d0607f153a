import { connectCache } from '@app/cache';
import { lacksMemcached, startMemcached } from '../../../../test/support/memcached.js';
import { testGateway } from '../testing/test-gateway.js';

const COUNT = '/v1/films/heat-1995/favorites-count';

it.skipIf(lacksMemcached())('favorites-count is served from the cache, says so, and outlives the cache', async () => {
  const [a, b] = [await startMemcached(), await startMemcached()];
  const cache = connectCache({ zone: 'zone-a', nodes: `zone-a=${a.address} zone-b=${b.address}`, timeoutMs: 5_000 });
  const gateway = await testGateway({ cache });
  onTestFinished(async () => {
    cache.close();
    await Promise.all([gateway.close(), a.kill(), b.kill()]);
  });
  const count = async (): Promise<string> => {
    const { body, headers } = await gateway.ask('GET', COUNT);
    return `${body.count} ${headers['cache-status']}`;
  };
  expect(await count()).toBe('0 favorites.count; fwd=miss');
  expect((await gateway.ask('PUT', '/v1/users/ada/favorites/heat-1995')).headers['cache-status']).toBeUndefined();
  expect(await count()).toMatch(/^0 favorites\.count; hit; ttl=\d$/);
  await a.kill();
  expect(await count()).toMatch(/^0 favorites\.count; hit; detail=other-zone; ttl=\d$/);
  await b.kill();
  expect(await count()).toBe('1 favorites.count; fwd=bypass; detail=unavailable');
});
