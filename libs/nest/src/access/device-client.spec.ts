/** Tests the device client against gateways with access control. */
import { createClient } from '@app/client';
import { SimClock } from '@app/time';
import { expect, it } from 'vitest';
import { IdentityProvider } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

it('follows a list beyond the end of a token, and misses no change', async () => {
  const clock = new SimClock();
  const provider = await IdentityProvider.withKey(clock);
  const gateway = await testGateway({ clock, ...(await provider.lock()) });
  let tokenCount = 0;
  const token = (): Promise<string> => {
    tokenCount++;
    return provider.tokenFor('ann', { expiresInS: 600 });
  };
  const client = createClient({ gateways: [await gateway.listen()], user: 'ann', token });
  let shown: readonly string[] | null = null;
  client.favorites.follow(({ items }) => (shown = items.map(({ filmId }) => filmId)));
  await until(() => shown !== null);
  await client.favorites.add('heat-1995');
  await until(() => shown!.length === 1);
  expect(tokenCount).toBe(1);

  clock.advance(610_000);
  await until(() => gateway.store.watchers === 0);
  const headers = { authorization: `Bearer ${await provider.tokenFor('ann')}` };
  expect((await gateway.ask('PUT', '/v1/users/ann/favorites/alien-1979', { headers })).status).toBe(200);
  await until(() => shown!.length === 2, 10_000);
  expect([shown, tokenCount]).toEqual([['heat-1995', 'alien-1979'], 2]);
  client.close();
  await until(() => gateway.store.watchers === 0);
  await gateway.close();
}, 30_000);

it('turns to another gateway if one could not read a new key yet, and asks nobody to sign in', async () => {
  const clock = new SimClock();
  const provider = await IdentityProvider.withKey(clock);
  const behind = await testGateway({ clock, ...(await provider.lock()) });
  await provider.addKey('k2');
  const current = await testGateway({ clock, ...(await provider.lock()) });
  const gateways = [await behind.listen(), await current.listen()];
  let tokenCount = 0;
  const token = (): Promise<string> => {
    tokenCount++;
    return provider.tokenFor('ann');
  };
  // Each client starts with one of the two gateways at random.
  const clients = Array.from({ length: 8 }, () => createClient({ gateways, user: 'ann', token }));
  await Promise.all(clients.map((client) => client.favorites.add('heat-1995')));
  expect(tokenCount).toBe(clients.length);
  for (const client of clients) client.close();
  await behind.close();
  await current.close();
});
