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
  LOG,
  type Log,
  PrivacyModule,
} from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { of, tap } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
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

it('a value of a newer schema arrives as null and is logged, and a failing follower leaves the gateway ready', async () => {
  class Failing extends WithPromise {
    override reconcile = () => Promise.reject(new Error('the database is down'));
  }
  const app = await gatewayWith(
    ListsModule.follow(defineList('cart', { kind: 'map', value: z.int().max(1) }), { name: 'older', follower: WithPromise }),
    ListsModule.follow(cart, { name: 'failing', follower: Failing }),
  );
  onTestFinished(() => app.close());
  const warn = vi.spyOn(app.get<Log>(LOG), 'warn');
  for (const value of [1, 2]) await app.inject({ method: 'PUT', url: `/v1/users/ann/cart/${value}`, payload: { value } });
  await expect.poll(() => app.get(WithPromise).carts['ann'], { timeout: 10_000 }).toEqual([1, null]);
  expect(warn).toHaveBeenCalledWith({ list: 'cart', follower: 'older', owner: 'ann' }, expect.stringContaining('does not fit'));
  await expect.poll(() => warn.mock.calls.flat(), { timeout: 10_000 }).toContain('a follower failed; will retry');
  expect((await app.inject({ url: '/health/ready' })).statusCode).toBe(200);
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
