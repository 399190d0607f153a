import { type DynamicModule, Injectable, Scope } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import {
  defineList,
  FavoritesService,
  FilmsService,
  RatingsService,
  GatewayModule,
  type ListEntry,
  type ListFollower,
  ListsModule,
  PrivacyModule,
} from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { of, tap } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

const cart = defineList('cart', { kind: 'map', value: z.int(), keepNewest: 2 });

class WithPromise implements ListFollower<number> {
  readonly carts: Record<string, unknown[]> = { gone: [1] };
  knownOwners = async () => Object.keys(this.carts);
  reconcile = async (owner: string, items: readonly ListEntry<number>[]) => (this.carts[owner] = items.map(({ value }) => value));
}

class WithObservable implements ListFollower<number> {
  readonly sizes: Record<string, number> = {};
  knownOwners = () => [];
  reconcile = (owner: string, items: readonly ListEntry<number>[]) =>
    of(items.length).pipe(tap((size) => (this.sizes[owner] = size)));
}

const gatewayWith = (...followers: DynamicModule[]) =>
  createTestGateway(
    Test.createTestingModule({
      imports: [GatewayModule.forRoot({ features: [] }), PrivacyModule, ListsModule.forFeature(cart), ...followers],
    }),
  );

it('followers in a test gateway get decoded values within the limits, and forget an erased user', async () => {
  const app = await gatewayWith(
    ListsModule.follow(cart, { name: 'values', follower: WithPromise }),
    ListsModule.follow(cart, { name: 'sizes', follower: WithObservable }),
  );
  onTestFinished(() => app.close());
  const mirrors = () => [app.get(WithPromise).carts, app.get(WithObservable).sizes];
  for (const value of [1, 2, 3]) await app.inject({ method: 'PUT', url: `/v1/users/ann/cart/${value}`, payload: { value } });
  await expect.poll(mirrors, { timeout: 10_000 }).toEqual([{ ann: [2, 3], gone: [] }, { ann: 2 }]);
  await app.inject({ method: 'POST', url: '/v1/users/ann/erase', payload: {} });
  await expect.poll(mirrors, { timeout: 10_000 }).toEqual([{ ann: [], gone: [] }, { ann: 0 }]);
});

it('the built-in lists can be followed', async () => {
  class Stars extends WithPromise {}
  const imports = [
    GatewayModule.forRoot(),
    ListsModule.follow(FavoritesService, { name: 'sql', follower: WithPromise }),
    ListsModule.follow(RatingsService, { name: 'sql', follower: Stars }),
  ];
  const app = await createTestGateway(Test.createTestingModule({ imports }));
  onTestFinished(() => app.close());
  await app.inject({ method: 'PUT', url: '/v1/users/ann/favorites/alien' });
  await app.inject({ method: 'PUT', url: '/v1/users/ann/ratings/alien', payload: { stars: 4 } });
  await expect
    .poll(() => [app.get(WithPromise).carts, app.get(Stars).carts], { timeout: 10_000 })
    .toMatchObject([{ ann: [{ device: null }] }, { ann: [4] }]);
});

it('a follower that could not work is rejected at startup', async () => {
  @Injectable({ scope: Scope.REQUEST })
  class PerRequest extends WithPromise {}
  const named = (name: string, follower = WithPromise) => ListsModule.follow(cart, { name, follower });
  for (const name of ['', 'a.b', 'x'.repeat(41), undefined as never])
    expect(() => named(name)).toThrow('must be 1 to 40 characters');
  expect(() => ListsModule.follow(FilmsService, { name: 'sql', follower: WithPromise })).toThrow('can be followed');
  class Forgetful {
    reconcile(): void {}
  }
  await expect(gatewayWith(named('sql', Forgetful as never))).rejects.toThrow('needs the method knownOwners');
  await expect(gatewayWith(named('sql'), named('sql'))).rejects.toThrow('two followers named sql');
  await expect(gatewayWith(named('sql', PerRequest))).rejects.toThrow('must not be request-scoped');
});
