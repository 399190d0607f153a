/** Runs the complete files of docs/extend, which nest-conventions.long-spec.ts writes beside this file. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Controller, Get, Param, Put } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { Context, FavoritesService, type RequestContext } from '@triptych-queue/triptych/nest';
import { FakeServices, withMemoryStore } from '@triptych-queue/triptych/nest/testing';
import { systemClock } from '@triptych-queue/triptych/services';
import { map } from 'rxjs';
import { ClusterModule } from './cluster.module.js';
import { FavoritesGraphModule } from './favorites-graph.js';
import { FilmPageService } from './film-page.js';
import { gatewayWith, type Send, senderTo } from './gateway.js';
import { HealthModule } from './health.js';
import { LoansModule } from './loans.js';
import { RecommendationsModule } from './recommendations.js';
import { RemoteRecommendationsModule } from './remote-recommendations.js';
import { ReportsModule } from './reports.js';
import { ShelfModule } from './shelf.js';
import { ShopModule } from './shop.js';
import { SoldOutError, SoldOutModule } from './sold-out.js';
import { ThrottlingModule } from './throttling.js';
import { trailers, trailersOverHttp } from './trailers.js';

@Controller('shop')
class ShopController {
  constructor(
    private readonly pages: FilmPageService,
    private readonly favorites: FavoritesService,
  ) {}

  @Get(':film')
  page(@Param('film') film: string, @Context() context: RequestContext) {
    return this.pages.page('ann', film, context);
  }

  @Put(':film')
  buy(@Param('film') film: string, @Context() context: RequestContext) {
    return this.favorites.add({ user: 'ann', film }, context).pipe(
      map(() => {
        throw new SoldOutError('no copies left');
      }),
    );
  }
}

const SHOP = { controllers: [ShopController], providers: [FilmPageService] };

/** Repeats `get` until its result passes, because a first call can exceed its timeout on a busy machine. */
async function eventually<T>(get: () => Promise<T>, passes: (result: T) => boolean): Promise<T> {
  for (const endMs = Date.now() + 30_000; ; await delay(50)) {
    const result = await get();
    if (passes(result) || Date.now() > endMs) return result;
  }
}

async function checkSavingForLater(send: Send): Promise<void> {
  const { body } = await send('PUT /v1/users/ann/cart/emma', { body: { value: { quantity: 2 } } });
  assert.deepEqual([body.itemId, body.value], ['emma', { quantity: 2, isGift: false }]);
  assert.equal((await send('PUT /v1/users/ann/save-for-later/emma', { body: {} })).status, 200);
  assert.deepEqual((await send('GET /v1/users/ann/cart')).body.items, []);
  assert.equal((await send('GET /v1/users/ann/saved/emma')).status, 200);
}

it('tutorial: moves an item from the cart to the saved items', async () => {
  await using gateway = await gatewayWith({ imports: [ShopModule] });
  await checkSavingForLater(gateway.send);
});

for (const write of ['saved.add', 'cart.remove'])
  it(`tutorial: the item stays in the cart if ${write} fails`, async () => {
    const fakes = new FakeServices(systemClock);
    await using gateway = await gatewayWith({ imports: [ShopModule] }, { fakes });
    await gateway.send('PUT /v1/users/ann/cart/emma', { body: { value: { quantity: 2 } } });
    fakes.failing(write);
    assert.equal((await gateway.send('PUT /v1/users/ann/save-for-later/emma', { body: {} })).status, 503);
    assert.equal((await gateway.send('GET /v1/users/ann/cart/emma')).status, 200);
  });

it("existing applications: serves the tutorial's lists, each only to its owner", async (test) => {
  const module = await withMemoryStore(Test.createTestingModule({ imports: [ClusterModule] })).compile();
  const app = module.createNestApplication(new FastifyAdapter());
  test.after(() => app.close());
  app.useGlobalGuards({
    canActivate(execution) {
      execution.switchToHttp().getRequest().user = { id: 'ann' };
      return true;
    },
  });
  await app.listen(0, '127.0.0.1');
  const send = senderTo(await app.getUrl());
  await checkSavingForLater(send);
  assert.equal((await send('GET /v1/users/bob/cart')).status, 403);
});

it('services: combines a local service with a built-in one', async () => {
  await using gateway = await gatewayWith({ ...SHOP, imports: [RecommendationsModule] });
  await gateway.send('PUT /v1/users/ann/ratings/heat-1995', { body: { stars: 4 } });
  const { body } = await eventually(
    () => gateway.send('GET /shop/heat-1995'),
    (reply) => reply.body.degraded === false,
  );
  assert.deepEqual(body, { similar: ['ronin-1998'], stars: 4, degraded: false });
});

it('lists: applies the policy of a shared list', async () => {
  await using gateway = await gatewayWith({ imports: [ShelfModule] }, { accessControl: true });

  const statusesOf = async (user: string) => [
    (await gateway.send('GET /v1/users/smith/shelf', { user })).status,
    (await gateway.send('PUT /v1/users/smith/shelf/emma', { user, body: {} })).status,
  ];
  assert.deepEqual(await statusesOf('ann'), [200, 200]);
  assert.deepEqual(await statusesOf('bob'), [200, 403]);
  assert.deepEqual(await statusesOf('eve'), [403, 403]);
});

it('endpoints: exports a service with its implementation', () => {
  assert.equal(trailersOverHttp.declaration, trailers);
});

it('recipes: validates and documents a class DTO', async () => {
  await using gateway = await gatewayWith({ imports: [LoansModule] }, {}, { docs: { title: 'Book shop' } });
  const { send } = gateway;
  assert.deepEqual((await send('POST /loans', { body: { days: 7, other: 1 } })).body, { days: 7 });
  const { status, body } = await send('POST /loans', { body: { days: 'many' } });
  assert.deepEqual([status, body.code, body.issues], [400, 'REQUEST_INVALID', ['days must be an integer number']]);
  const { info, components } = (await send('GET /docs/json')).body;
  assert.deepEqual([info.title, components.schemas.LoanDto.properties.days.example], ['Book shop', 14]);
});

it('recipes: a guard admits only administrators', async () => {
  await using gateway = await gatewayWith({ imports: [ReportsModule] }, { accessControl: true });
  const statusOf = async (user?: string) => (await gateway.send('GET /reports', { user })).status;
  assert.deepEqual([await statusOf(), await statusOf('ann'), await statusOf('admin:root')], [401, 403, 200]);
  await using open = await gatewayWith({ imports: [ReportsModule] });
  assert.equal((await open.send('GET /reports')).status, 403);
});

it('recipes: a filter responds to its error, with the session token', async () => {
  await using gateway = await gatewayWith({ ...SHOP, imports: [RecommendationsModule, SoldOutModule] });
  const { status, body, headers } = await gateway.send('PUT /shop/heat', { body: {} });
  assert.deepEqual([status, body, headers.has('session-token')], [409, { code: 'SOLD_OUT', detail: 'no copies left' }, true]);
});

it('recipes: takes the address of a service from ConfigService', async () => {
  await using server = createServer(({ method, url }, response) =>
    response.writeHead(`${method} ${url}` === 'POST /similar' ? 200 : 500).end('{"films":["thief-1981"]}'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  process.env.RECOMMENDATIONS_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await using gateway = await gatewayWith({ ...SHOP, imports: [RemoteRecommendationsModule] });
  const { body } = await eventually(
    () => gateway.send('GET /shop/heat-1995'),
    (reply) => reply.body.degraded === false,
  );
  assert.deepEqual(body.similar, ['thief-1981']);
});

it('recipes: serves a Terminus report without a token, and becomes ready', async () => {
  await using gateway = await gatewayWith({ imports: [HealthModule] }, { accessControl: true });
  assert.equal((await gateway.send('GET /health')).body.details.heap.status, 'up');
  const ready = await eventually(
    () => gateway.send('GET /health/ready'),
    ({ status }) => status === 200,
  );
  assert.equal(ready.status, 200);
});

it('recipes: throttles the built-in routes', async () => {
  await using gateway = await gatewayWith({ imports: [ThrottlingModule] });
  const { headers } = await gateway.send('GET /v1/users/ann/favorites');
  assert.deepEqual([headers.get('x-ratelimit-limit'), headers.get('x-ratelimit-remaining')], ['100', '99']);
});

it("recipes: a GraphQL query reads only the caller's favorites", async () => {
  await using gateway = await gatewayWith({ imports: [FavoritesGraphModule] }, { accessControl: true });
  await gateway.send('PUT /v1/users/ann/favorites/heat', { user: 'ann', body: {} });
  const queryAs = async (user: string) =>
    (await gateway.send('POST /graphql', { user, body: { query: '{ favorites(user: "ann") }' } })).body;
  assert.deepEqual(await queryAs('ann'), { data: { favorites: ['heat'] } });
  assert.equal((await queryAs('bob')).errors[0].extensions.code, 'ACCESS_DENIED');
});
