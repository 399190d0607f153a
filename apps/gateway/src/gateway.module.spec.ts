import {
  type ArgumentMetadata,
  Body,
  type CallHandler,
  type CanActivate,
  Catch,
  ConflictException,
  Controller,
  type DynamicModule,
  type ExceptionFilter,
  type ExecutionContext,
  ForbiddenException,
  Get,
  HttpException,
  type INestApplicationContext,
  Logger,
  type MiddlewareConsumer,
  Module,
  type ModuleMetadata,
  Param,
  Post,
  Put,
  Query,
  Sse,
} from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_INTERCEPTOR, APP_PIPE } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { concat, concatMap, map, NEVER, Observable, of } from 'rxjs';
import request from 'supertest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { MemoryListStore } from '@app/list-store/testing';
import { favoritesDeclaration } from '@app/films/services';
import { systemClock } from '@app/time';
import { SECRETS } from '@app/nest/configuration/gateway-options';
import { Admission } from '@app/nest/http/admission';
import { FeatureWork } from '@app/nest/process/background-work';
import { ProtectedServices } from '@app/nest/services/protected-services';
import { similarFilms } from './endpoints/similar-films.js';
import { inMemory, memoryConnection } from './testing/create-test-gateway.js';
import {
  CircuitModule,
  Context,
  defineEndpoint,
  defineList,
  EndpointsModule,
  FavoritesModule,
  FavoritesService,
  GatewayModule,
  Id,
  ListsModule,
  Operation,
  RatingsService,
  type RequestContext,
  TriptychError,
  TriptychModule,
} from './nest.js';
import { knownCallers } from './testing/known-callers.js';
import { createTestGateway, withMemoryStore } from './testing/nest.js';
import { testGateway, type TestGatewayOptions } from './testing/test-gateway.js';
import { until } from './testing/until.js';
import { inlined } from '../../../test/support/inlined-description.js';

const LIST = '/v1/users/ada/favorites';

async function gatewayWith(options: TestGatewayOptions) {
  const gateway = await testGateway(options);
  onTestFinished(() => gateway.close());
  return { ...gateway, http: request(await gateway.listen()) };
}

describe("a team's enhancers apply to built-in routes and endpoints", () => {
  const ROUTES = [LIST, '/v1/users/ada/ratings', '/v1/films/heat/favorites-count', '/v1/users/ada/continue-watching'];

  it('a guard', async () => {
    const guard: CanActivate = { canActivate: (context) => context.getArgByIndex(0).headers['x-plan'] === 'paid' };
    const { http } = await gatewayWith({ providers: [{ provide: APP_GUARD, useValue: guard }] });
    for (const route of [...ROUTES, `${LIST}/events`])
      expect((await http.get(route).expect(403)).body.code).toBe('ACCESS_DENIED');
    for (const route of ROUTES) await http.get(route).set('X-Plan', 'paid').expect(200);
  });

  it('an interceptor', async () => {
    const intercept = (_: ExecutionContext, next: CallHandler) => next.handle().pipe(map((data) => ({ data })));
    const { http } = await gatewayWith({ providers: [{ provide: APP_INTERCEPTOR, useValue: { intercept } }] });
    for (const route of ROUTES) expect(Object.keys((await http.get(route).expect(200)).body)).toEqual(['data']);
    await http
      .get(LIST)
      .expect({ data: { items: [], nextCursor: null, total: 0 } })
      .expect('Session-Token', /./);
  });

  it('a pipe', async () => {
    const transform = (value: any, { type }: { type: string }) =>
      type === 'param' ? { ...value, userId: value.userId.toLowerCase() } : value;
    const { http } = await gatewayWith({ providers: [{ provide: APP_PIPE, useValue: { transform } }] });
    await http.put('/v1/users/ADA/favorites/heat').expect(200);
    expect((await http.get(LIST)).body.items).toMatchObject([{ filmId: 'heat' }]);
  });

  it('a filter, while other errors remain problems', async () => {
    @Catch(TriptychError)
    class OwnFilter implements ExceptionFilter {
      catch(error: TriptychError, host: any) {
        host.getArgByIndex(1).code(418).send({ ours: error.code });
      }
    }
    const { http } = await gatewayWith({ providers: [{ provide: APP_FILTER, useClass: OwnFilter }] });
    await http.get('/v1/users/ada/ratings/heat').expect(418, { ours: 'ITEM_NOT_FOUND' });
    expect((await http.get('/nowhere').expect(404)).body.code).toBe('ROUTE_UNKNOWN');
  });

  it("a catch-all filter, which gets each error's status and cannot lose a retry token", async () => {
    @Catch()
    class OwnFilter implements ExceptionFilter {
      catch(error: unknown, host: any) {
        host
          .getArgByIndex(1)
          .code(error instanceof HttpException ? error.getStatus() : 500)
          .send({ ours: true });
      }
    }
    const { http } = await gatewayWith({
      providers: [{ provide: APP_FILTER, useClass: OwnFilter }],
      controllers: [WatchedController],
      ...knownCallers(),
    });
    await http.post('/team/errors/open').set('Authorization', 'ada').expect(503, { ours: true }).expect('Retry-After', '30');
    await http.get('/v1/users/ada/ratings/heat').set('Authorization', 'ada').expect(404, { ours: true });
    const { headers } = await http.put(`${LIST}/heat`).set('Retry-Token', 'earlier').expect(401, { ours: true });
    expect(headers['retry-token']).toBe('earlier');
  });

  it("a pipe such as ValidationPipe, which instantiates each parameter's class", async () => {
    const classes = new Set<unknown>();
    const transform = (value: unknown, { metatype }: ArgumentMetadata) => (classes.add(metatype), value);
    const { http } = await gatewayWith({ providers: [{ provide: APP_PIPE, useValue: { transform } }] });
    for (const route of ROUTES) await http.get(route).expect(200);
    await http.put(`${LIST}/heat`).expect(200);
    expect([...classes]).toEqual([Object]);
  });

  it('a middleware', async () => {
    @Module({})
    class HeaderModule {
      configure(consumer: MiddlewareConsumer) {
        consumer
          .apply((_: unknown, response: any, next: () => void) => (response.setHeader('X-Team', 'tv'), next()))
          .forRoutes('*path');
      }
    }
    const { http } = await gatewayWith({ imports: [HeaderModule] });
    expect((await http.get(LIST).expect(200)).headers['x-team']).toBe('tv');
  });

  it('hanging up still cancels the read', async () => {
    const intercept = (_: ExecutionContext, next: CallHandler) => next.handle();
    const { http, store, clock, counters } = await gatewayWith({
      providers: [{ provide: APP_INTERCEPTOR, useValue: { intercept } }],
    });
    store.delayMs = 1_000;
    const idle = clock.pending;
    // After `Connection: close`, a hang-up looks like a half-close.
    const asking = http.get(LIST).set('Connection', 'keep-alive');
    asking.end(() => {});
    await until(() => clock.pending > idle);
    asking.abort();
    await until(() => clock.pending === idle);
    expect(counters.counts().abandoned).toBe(1);
  });
});

const Stars = z.strictObject({ stars: z.int().min(1).max(5) });

@Controller()
class WatchedController {
  readonly #logger = new Logger('Watched');

  constructor(
    private readonly favorites: FavoritesService,
    private readonly ratings: RatingsService,
  ) {}

  @Put('team/:userId/watched/:film')
  @Operation({ summary: 'Adds and rates a film', output: Stars, deadlineMs: 200 })
  watched(
    @Param('userId', { schema: Id }) user: string,
    @Param('film', { schema: Id }) film: string,
    @Body({ schema: Stars }) { stars }: z.output<typeof Stars>,
    @Context() context: RequestContext,
  ) {
    return this.favorites.add({ user, film }, context).pipe(
      concatMap(() => this.ratings.set({ user, film, value: stars }, context)),
      map(({ mark }) => ({ stars: mark.stars })),
    );
  }

  @Get(['team/plain', 'docs/terms', 'health/details'])
  plain(@Query('status') status?: string) {
    if (status !== undefined) throw new HttpException('as asked', Number(status));
    this.#logger.warn('served', { plan: 'paid' });
    return { plain: true };
  }

  @Post('team/errors/:kind')
  fail(@Param('kind') kind: string) {
    throw {
      conflict: new ConflictException('taken'),
      busy: new TriptychError('TOO_MANY_REQUESTS', 'busy'),
      forbidden: new ForbiddenException(),
      open: new TriptychError('CIRCUIT_OPEN', 'open', { retryAfterMs: 29_500 }),
    }[kind];
  }

  @Get('team/hanging')
  @Operation({ summary: 'Never responds', output: null, deadlineMs: 50 })
  hanging(): Observable<never> {
    return NEVER;
  }

  @Sse('team/ticks')
  ticks() {
    return concat(of({ data: 'first' }), NEVER);
  }
}

describe("a team's controller", () => {
  const controllers: ModuleMetadata['controllers'] = [WatchedController];
  const WATCHED = '/team/ada/watched/heat';

  it('is authenticated, admitted, counted and traced below Nest', async () => {
    const spans: string[] = [];
    const tracing = {
      begin: () => ({ id: 'a'.repeat(16), end: ({ name }: { name: string }) => void spans.push(name) }),
      stop: async () => {},
    };
    const { http, admission, counters } = await gatewayWith({ controllers, tracing, ...knownCallers() });
    for (const route of ['/team/plain', '/docs/terms', '/health/details']) await http.get(route).expect(401);
    for (const route of ['/docs', '/docs/', '/docs/swagger-ui.css', '/docs/swagger-ui-init.js'])
      await http.get(route).expect(200);
    await http.put(WATCHED).set('Authorization', 'bob').send({ stars: 5 }).expect(403);
    await http.get('/team/plain').set('Authorization', 'ada').expect(200, { plain: true }).expect('Trace-Id', /./);
    expect(admission.state().lines.read.admitted).toBe(1);
    expect(counters.routes.map(({ path }) => path)).toContain('/team/plain');
    expect(spans).toContain('GET /team/plain');
  });

  it('validates named parameters, and names them in the error', async () => {
    const { http } = await gatewayWith({ controllers });
    expect((await http.put('/team/ada/watched/a%20b').send({ stars: 5 }).expect(400)).body.detail).toMatch(/^film: must be/);
    expect((await http.put(WATCHED).send({ stars: 6 }).expect(400)).body.detail).toMatch(/^stars: /);
  });

  it('returns a session token for its writes', async () => {
    const { http } = await gatewayWith({ controllers });
    const fresh = (await http.get('/v1/users/bob/continue-watching')).headers['session-token'];
    const { headers } = await http.put(WATCHED).send({ stars: 4 }).expect(200, { stars: 4 });
    expect(headers['session-token']!.length).toBeGreaterThan(fresh!.length);
    await http.get(LIST).set('Session-Token', headers['session-token']!).expect(200);
  });

  it('resumes a write with an unknown outcome, so that a retry does not bring back a removed film', async () => {
    const { http, store } = await gatewayWith({ controllers });
    store.loseNextReply(true);
    const { headers } = await http.put(WATCHED).send({ stars: 4 }).expect(503);
    await http.delete(`${LIST}/heat`).expect(204);
    await http.put(WATCHED).set('Retry-Token', headers['retry-token']!).send({ stars: 4 }).expect(200);
    expect((await http.get(LIST)).body.items).toEqual([]);
    expect((await http.get('/v1/users/ada/ratings/heat')).body.stars).toBe(4);
  });

  it('keeps the retry tokens of all its writes', async () => {
    const { http, store } = await gatewayWith({ controllers });
    store.loseNextReply(true);
    const first = (await http.put(WATCHED).send({ stars: 4 }).expect(503)).headers['retry-token']!;
    const write = store.write.bind(store);
    store.write = (written, context) => (written.table === 'ratings' && store.loseNextReply(true), write(written, context));
    const both = (await http.put(WATCHED).set('Retry-Token', first).send({ stars: 4 }).expect(503)).headers['retry-token']!;
    expect(both.split(',')).toHaveLength(2);
    store.write = write;
    await http.delete(`${LIST}/heat`).expect(204);
    await http.delete('/v1/users/ada/ratings/heat').expect(204);
    await http.put(WATCHED).set('Retry-Token', both).send({ stars: 4 }).expect(200);
    expect([(await http.get(LIST)).body.items, (await http.get('/v1/users/ada/ratings')).body.items]).toEqual([[], []]);
  });

  it('fails with 504 at its deadline', async () => {
    const { http, clock } = await gatewayWith({ controllers });
    const idle = clock.pending;
    const response = http.get('/team/hanging').then(({ status, body }) => [status, body.code]);
    await until(() => clock.pending > idle);
    clock.advance(50);
    expect(await response).toEqual([504, 'DEADLINE_EXCEEDED']);
  });

  it('keeps the status of its exceptions, also beside CircuitModule', async () => {
    const { http, logged } = await gatewayWith({ controllers, imports: [CircuitModule.forRoot({})] });
    const codeOf = async (status: number) => (await http.get(`/team/plain?status=${status}`).expect(status)).body.code;
    expect([await codeOf(404), await codeOf(422), await codeOf(503), await codeOf(500)]).toEqual([
      'ITEM_NOT_FOUND',
      'REQUEST_INVALID',
      'SERVICE_FAILED',
      'INTERNAL',
    ]);
    expect(logged).toMatchObject([{ msg: 'a request failed unexpectedly' }]);
    expect((await http.post('/team/errors/conflict').expect(409)).body).toMatchObject({
      code: 'REQUEST_CONFLICT',
      detail: 'taken',
    });
    expect((await http.post('/team/errors/open').expect(503).expect('Retry-After', '30')).body.code).toBe('CIRCUIT_OPEN');
    await http.post('/team/errors/busy').expect(429).expect('Retry-After', '1');
  });

  it("writes Nest's log lines to the gateway's log", async () => {
    const { http, logged } = await gatewayWith({ controllers });
    await http.get('/team/plain');
    expect(logged).toMatchObject([{ level: 40, context: 'Watched', msg: 'served', plan: 'paid' }]);
  });

  it('holds no admission permit while it streams events', async () => {
    const { app } = await gatewayWith({ controllers });
    const leaving = new AbortController();
    const response = await fetch(`${await app.getUrl()}/team/ticks`, {
      headers: { accept: 'text/event-stream' },
      signal: leaving.signal,
    });
    expect([response.status, app.get(Admission).state()]).toMatchObject([200, { inFlight: 0, streams: { open: 1 } }]);
    leaving.abort();
  });

  it('is in the OpenAPI description, with or without @Operation', async () => {
    const { paths } = inlined((await (await gatewayWith({ controllers })).http.get('/docs/json')).body);
    const { put } = paths['/team/{userId}/watched/{film}'];
    expect(put).toMatchObject({ operationId: 'watched', tags: ['watched'], summary: 'Adds and rates a film' });
    expect(put.parameters.map(({ name }: { name: string }) => name)).toEqual(
      expect.arrayContaining(['userId', 'film', 'Session-Token', 'Retry-Token', 'Deadline-Ms']),
    );
    expect(put.requestBody.content['application/json'].schema.required).toEqual(['stars']);
    expect(Object.keys(paths['/team/plain'])).toEqual(['get']);
  });
});

it('an endpoint can write, with a retry token', async () => {
  const later = defineEndpoint({
    method: 'PUT',
    path: 'v1/users/:userId/later/:film',
    tag: 'later',
    summary: 'Adds a film at the end',
    inputs: { path: z.strictObject({ userId: Id, film: Id }) },
    output: null,
    deadlineMs: 500,
    respond: (services, { path: { userId: user, film } }) => services.of(favoritesDeclaration).add({ user, film }),
  });
  const { http, store } = await gatewayWith({ endpoints: [later] });
  store.loseNextReply(true);
  const { headers } = await http.put('/v1/users/ada/later/heat').expect(503);
  expect((await http.delete(`${LIST}/heat`)).status).toBe(204);
  await http.put('/v1/users/ada/later/heat').set('Retry-Token', headers['retry-token']!).expect(204, '');
  expect((await http.get(LIST)).body.items).toEqual([]);
});

it('a gateway serves only the chosen features', async () => {
  const app = await createTestGateway(
    Test.createTestingModule({ imports: [GatewayModule.forRoot({ features: [FavoritesModule] })] }),
  );
  onTestFinished(() => app.close());
  const http = request(app.getHttpServer());
  await http.put(`${LIST}/heat`).expect(200);
  await http.get('/health/ready').expect(200);
  expect((await http.get('/v1/users/ada/ratings')).body.code).toBe('ROUTE_UNKNOWN');
});

describe('with films: false', () => {
  const wishes = ListsModule.forFeature(defineList('wishes', { kind: 'set' }));
  const cluster = { seeds: [], clusterId: 'test', zone: 'zone-a', principalOf: () => undefined };
  const gateway = (root: DynamicModule) => createTestGateway(Test.createTestingModule({ imports: [root, wishes] }));
  const embedded = async (root: DynamicModule) =>
    (await withMemoryStore(Test.createTestingModule({ imports: [root, wishes] })).compile()).init();

  it.each<[string, (films: boolean | undefined) => Promise<INestApplicationContext>]>([
    ['GatewayModule.forRoot', (films) => gateway(GatewayModule.forRoot({ films, features: [] }))],
    ['GatewayModule.forRootAsync', (films) => gateway(GatewayModule.forRootAsync({ films, useFactory: () => ({}) }))],
    ['TriptychModule.forRoot', (films) => embedded(TriptychModule.forRoot({ ...cluster, films }))],
    ['TriptychModule.forRootAsync', (films) => embedded(TriptychModule.forRootAsync({ films, useFactory: () => cluster }))],
  ])('%s omits the film services, which it otherwise provides', async (_, create) => {
    const servicesOf = async (films: boolean | undefined): Promise<string[]> => {
      const app = await create(films);
      onTestFinished(() => app.close());
      return app
        .get(ProtectedServices)
        .statistics()
        .services.map(({ service }) => service)
        .sort();
    };
    expect(await servicesOf(false)).toEqual(['wishes']);
    expect(await servicesOf(undefined)).toEqual(['bookmarks', 'favorites', 'films', 'ratings', 'rows', 'wishes']);
  });

  it('a gateway has no background work for films, and does not describe them', async () => {
    const app = await gateway(GatewayModule.forRoot({ films: false }));
    onTestFinished(() => app.close());
    expect(() => app.get(FeatureWork)).toThrow('could not find');
    const { text } = await request(app.getHttpServer()).get('/docs/json').expect(200);
    expect(text).toContain('wishes');
    expect(text.match(/.{0,60}(film|favorite|bookmark|catalog).{0,20}/gi)).toBeNull();
  });

  it('the address of a built-in service is rejected instead of ignored', async () => {
    // The module is only compiled, so nothing connects to this address.
    const unused = { host: '127.0.0.1', port: 1 };
    const root = TriptychModule.forRoot({ ...cluster, seeds: [unused], films: false, hostedServices: { rows: unused } });
    await expect(Test.createTestingModule({ imports: [root] }).compile()).rejects.toThrow('remove films: false');
  });

  it('film routes and endpoints do not start, and name the option', async () => {
    expect(() => GatewayModule.forRoot({ films: false, features: [FavoritesModule] })).toThrow('remove films: false');
    const imports = [GatewayModule.forRoot({ films: false }), EndpointsModule.forFeature(similarFilms)];
    await expect(createTestGateway(Test.createTestingModule({ imports }))).rejects.toThrow('remove films: false');
  });
});

describe('an application', () => {
  const builder = (metadata: ModuleMetadata = {}) =>
    Test.createTestingModule({ ...metadata, imports: [GatewayModule.forRoot(), ...(metadata.imports ?? [])] });

  it('does not start with a global prefix', async () => {
    await expect(createTestGateway(builder(), { configure: (app) => app.setGlobalPrefix('api') })).rejects.toThrow(
      'global prefix',
    );
  });

  it('does not start on another adapter, which would have no authentication', async () => {
    const app = (
      await inMemory(builder(), memoryConnection({ store: new MemoryListStore(systemClock), replacements: {} }))
        .overrideProvider(SECRETS)
        .useValue([])
        .compile()
    ).createNestApplication();
    await expect(app.init()).rejects.toThrow('must be created with runGateway');
  });

  it('ends its event streams when it closes', async () => {
    const app = await createTestGateway(builder());
    await app.listen(0, '127.0.0.1');
    const response = await fetch(`${await app.getUrl()}${LIST}/events`);
    await app.close();
    expect(await response.text()).toContain('event: list');
  });
});
