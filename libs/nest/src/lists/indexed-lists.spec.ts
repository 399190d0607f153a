import { Controller, Get, Param } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { firstValueFrom, throwError } from 'rxjs';
import supertest from 'supertest';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  AS_SERVICE,
  clientOf,
  Context,
  defineList,
  GatewayModule,
  ListsModule,
  type RequestContext,
  ServicesModule,
} from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { TriptychError } from '@app/contracts';
import { LiveSettings } from '@app/settings';
import { memoryConnection } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { SimulatedMigration } from '../../../engines/migration/testing/simulated-migration.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG, type Log } from '../tokens.js';
import { TriptychModule } from '../triptych.module.js';

class Wishes extends clientOf(defineList('wishes', { kind: 'set', indexed: true })) {}
class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true, indexed: true })) {}
class Everyone {
  mayAccess = () => true;
}

/** Forwards the caller's context, as a careless route would. */
@Controller('owners')
class OwnersController {
  constructor(
    readonly wishes: Wishes,
    readonly shelf: Shelf,
  ) {}

  @Get(':list/:method')
  find(
    @Param('list') list: 'wishes' | 'shelf',
    @Param('method') method: 'owners' | 'estimateOwners',
    @Context() context: RequestContext,
  ) {
    return this[list][method]({ item: 'emma', limit: 10 }, context);
  }
}

async function shop(accessControl: boolean, wishes = ListsModule.forFeature(Wishes)) {
  const imports = [GatewayModule.forRoot(), wishes, ListsModule.forFeature({ service: Shelf, policy: Everyone })];
  const app = await createTestGateway(Test.createTestingModule({ imports, controllers: [OwnersController] }), { accessControl });
  onTestFinished(() => app.close());
  const as = (caller: string) => supertest.agent(app.getHttpServer()).auth(caller, { type: 'bearer' });
  return { app, as };
}

it.each(['wishes', 'shelf'])('a service or an administrator may find the owners in %s, and a device may not', async (list) => {
  const { as } = await shop(true);
  await as('ann').put(`/v1/users/ann/${list}/emma`).expect(200);
  for (const caller of ['service:shop', 'admin:root']) {
    await as(caller)
      .get(`/owners/${list}/owners`)
      .expect(200, { owners: ['ann'], next: null });
    await as(caller).get(`/owners/${list}/estimateOwners`).expect(200, { count: 1 });
  }
  for (const method of ['owners', 'estimateOwners'])
    expect((await as('ann').get(`/owners/${list}/${method}`).expect(403)).body.code).toBe('ACCESS_DENIED');
});

it("without access control, a request's context is denied too", async () => {
  const { as } = await shop(false);
  expect((await as('service:shop').get('/owners/wishes/owners').expect(403)).body.code).toBe('ACCESS_DENIED');
});

it("a device's context never reaches another implementation of the list", async () => {
  const owners = vi.fn<() => void>();
  const service = Object.fromEntries(Object.keys(Wishes.declaration.methods).map((name) => [name, owners]));
  const useValue = { transport: 'test', connect: () => ({ service, close() {} }) } as never;
  const { as } = await shop(true, ServicesModule.forFeature({ service: Wishes, useValue }));
  await as('ann').get('/owners/wishes/owners').expect(403);
  expect(owners).not.toHaveBeenCalled();
});

it('an erased user is no longer an owner, and no route is generated', async () => {
  const { app, as } = await shop(true);
  for (const user of ['ann', 'bob']) await as(user).put(`/v1/users/${user}/wishes/emma`).expect(200);
  await as('ann').post('/v1/users/ann/erase').expect(200);
  expect((await firstValueFrom(app.get(Wishes).owners({ item: 'emma', limit: 10 }, AS_SERVICE))).owners).toEqual(['bob']);
  expect(
    app
      .getHttpAdapter()
      .getInstance()
      .printRoutes({ commonPrefix: false })
      .match(/owners/gi),
  ).toHaveLength(1);
});

it('an index is declared in both stores of a migration, again after a failure and every five minutes, even if denied', async () => {
  const cluster = new SimulatedMigration(1);
  const { migrating: migration, settings } = cluster.gateways[0]!;
  const old = vi.spyOn(cluster.sides.old.store.ownerIndex!, 'declare');
  const next = vi.spyOn(cluster.sides.new.store.ownerIndex!, 'declare');
  next.mockReturnValue(throwError(() => new TriptychError('INDEX_NOT_READY', 'run CREATE INDEX')));
  const warn = vi.fn<Log['warn']>();
  const info = vi.fn<Log['info']>();
  const lists = [Wishes, defineList('plain', { kind: 'set' })].map((service) => ({ service, routes: false }));
  const builder = Test.createTestingModule({
    imports: [TriptychModule.forRoot({ seeds: [], clusterId: 'test', zone: 'zone-a' }), ListsModule.forFeature(...lists)],
  });
  builder.overrideProvider(StoreConnection).useValue(memoryConnection({ store: migration.store, migration, replacements: {} }));
  builder.overrideProvider(LiveSettings).useValue(settings);
  builder.overrideProvider(CLOCK).useValue(cluster.clock);
  builder.overrideProvider(LOG).useValue({ info, warn });
  const app = await (await builder.compile()).init();
  onTestFinished(() => app.close());
  cluster.clock.advance(20_000);
  expect(old.mock.calls.map(([list]) => list)).toEqual([{ table: 'user-sets', list: 'wishes' }]);
  expect(warn.mock.calls).toEqual([[{ list: 'wishes', reason: 'run CREATE INDEX' }, 'cannot index a list; will retry']]);
  next.mockReset();
  cluster.clock.advance(30_000);
  expect(next).toHaveBeenCalledOnce();
  old.mockClear().mockReturnValue(throwError(() => new TriptychError('ACCESS_DENIED', 'only a reader')));
  cluster.clock.advance(600_000);
  expect([old, next, warn].map(({ mock }) => mock.calls.length)).toEqual([2, 3, 1]);
  expect(info.mock.calls.filter(([, text]) => text?.startsWith('leaving the index'))).toHaveLength(1);
});
