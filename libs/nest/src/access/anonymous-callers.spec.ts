import { Controller, Get, type INestApplication, Param } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { map } from 'rxjs';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  clientOf,
  defineList,
  ListsModule,
  FavoritesService,
  GatewayModule,
  Context,
  type JoinedOptions,
  Public,
  RequestContext,
  TriptychModule,
} from '../../../../apps/gateway/src/nest.js';
import { createTestGateway, withMemoryStore } from '../../../../apps/gateway/src/testing/nest.js';

@Public()
@Controller('shop')
class ShopController {
  constructor(private readonly favorites: FavoritesService) {}

  @Get()
  browse(@Context() { principal }: RequestContext) {
    return { caller: principal.name };
  }

  @Get(':userId')
  profile(@Param('userId') user: string, @Context() context: RequestContext) {
    return this.favorites.page({ user, limit: 5 }, context).pipe(map(({ items }) => items));
  }
}

const controllers = [ShopController];

const gateway = (): Promise<INestApplication> =>
  createTestGateway(Test.createTestingModule({ imports: [GatewayModule.forRoot()], controllers }), { accessControl: true });

async function application(): Promise<INestApplication> {
  const principalOf: JoinedOptions['principalOf'] = ({ headers: { authorization } }) =>
    authorization && { kind: 'device', name: authorization.replace('Bearer ', '') };
  const imports = [TriptychModule.forRoot({ data: undefined!, principalOf })];
  const module = await withMemoryStore(Test.createTestingModule({ imports, controllers })).compile();
  return module.createNestApplication({ logger: false });
}

async function start(create: () => Promise<INestApplication>) {
  const app = await create();
  onTestFinished(() => app.close());
  await app.listen(0, '127.0.0.1');
  return supertest(await app.getUrl());
}

describe.each([{ create: gateway }, { create: application }])('an anonymous caller of the $create.name', ({ create }) => {
  it('has a name that no user can have, and owns no list', async () => {
    const http = await start(create);
    expect((await http.get('/shop').expect(200)).body).toEqual({ caller: 'an anonymous caller' });
    for (const user of ['ann', 'anonymous', 'an anonymous caller']) await http.get(`/shop/${user}`).expect(403);
  });

  it('keeps the session after signing in', async () => {
    const http = await start(create);
    const { headers } = await http.get('/shop').expect(200).expect('session-token', /./);
    const signedIn = { authorization: 'Bearer ann', 'session-token': headers['session-token']! };
    expect((await http.get('/shop/ann').set(signedIn)).status).toBe(200);
  });
});

it("an application's user whose id is `anonymous` can access their own lists", async () => {
  const http = await start(application);
  expect((await http.get('/shop/anonymous').auth('anonymous', { type: 'bearer' })).status).toBe(200);
});

it('a shared list is closed in an application that does not identify its callers, whatever its policy', async () => {
  class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true })) {}
  class Everyone {
    mayAccess = () => true;
  }
  @Controller()
  class ShelfController {
    constructor(private readonly shelf: Shelf) {}

    @Get()
    page(@Context() context: RequestContext) {
      return this.shelf.page({ user: 'smith', limit: 5 }, context);
    }
  }
  const lists = ListsModule.forFeature({ service: Shelf, policy: Everyone, routes: false });
  const builder = Test.createTestingModule({
    imports: [TriptychModule.forRoot({ data: undefined! }), lists],
    controllers: [ShelfController],
  });
  const http = await start(async () => (await withMemoryStore(builder).compile()).createNestApplication({ logger: false }));
  expect((await http.get('/').expect(403)).body.message).toContain('principalOf');
});
