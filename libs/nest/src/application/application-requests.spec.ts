import { once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import {
  type ArgumentsHost,
  Catch,
  Controller,
  Delete,
  Get,
  HttpException,
  Param,
  Put,
  UnauthorizedException,
} from '@nestjs/common';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { concatMap, lastValueFrom, map, Subject } from 'rxjs';
import request from 'supertest';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { serviceContext } from '@app/contracts';
import { KEY_IDS_ROW } from '@app/migration';
import { type Clock, systemClock } from '@app/time';
import { Readiness } from '../health/readiness.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { StoreConnection } from '../store/store-connection.js';
import {
  AS_SERVICE,
  clientOf,
  Context,
  defineList,
  type JoinedOptions,
  ListsModule,
  RequestContext,
  TriptychModule,
} from '../../../../apps/gateway/src/nest.js';
import { FakeServices, withMemoryStore } from '../../../../apps/gateway/src/testing/nest.js';
import { CLOCK } from '../tokens.js';

class Wishes extends clientOf(defineList('wishes', { kind: 'set' })) {}

const handled = vi.fn<(what: string) => void>();

@Controller(':user')
class WishesController {
  constructor(private readonly wishes: Wishes) {}

  @Get()
  list(@Param('user') user: string, @Context() context: RequestContext) {
    return this.wishes.page({ user, limit: 10 }, context).pipe(map(({ items }) => items.map(({ item }) => item)));
  }

  @Put(':item')
  add(@Param('user') user: string, @Param('item') item: string, @Context() context: RequestContext) {
    handled(item);
    return this.wishes.add({ user, item }, context).pipe(map(({ entry }) => entry));
  }

  @Delete(':item')
  remove(@Param('user') user: string, @Param('item') item: string, @Context() context: RequestContext) {
    return this.wishes.remove({ user, item }, context).pipe(map(() => ({})));
  }

  @Put('without-context/:item')
  addWithoutContext(@Param('user') user: string, @Param('item') item: string) {
    handled(item);
    return this.wishes.add({ user, item }, AS_SERVICE).pipe(map(({ entry }) => entry));
  }
}

@Catch()
class OwnFilter {
  catch(error: Error, host: ArgumentsHost): void {
    const status = error instanceof HttpException ? error.getStatus() : 500;
    host.switchToHttp().getResponse().status(status).send({ own: true });
  }
}

async function afterIterations(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await new Promise(setImmediate);
}

const builderWith = (options: Parameters<typeof TriptychModule.forRoot>[0]) =>
  Test.createTestingModule({
    imports: [TriptychModule.forRoot(options), ListsModule.forFeature({ service: Wishes, routes: false })],
    controllers: [WishesController],
  });

async function application(
  adapter: ExpressAdapter | FastifyAdapter,
  options: Partial<JoinedOptions> = {},
  configure: (app: NestFastifyApplication) => unknown = () => {},
) {
  handled.mockClear();
  const fakes = new FakeServices(systemClock);
  const module = await withMemoryStore(builderWith({ data: undefined!, ...options }), { fakes }).compile();
  const app = module.createNestApplication<NestFastifyApplication>(adapter, { logger: false });
  configure(app);
  await app.listen(0, '127.0.0.1');
  onTestFinished(() => app.close());
  const server = app.getHttpServer() as Server;
  return { app, server, store: fakes.store, http: request(server) };
}

it.each([
  [null, 200],
  ['the cluster', 500],
])(
  'with seeds and no principalOf, no request is served until the store says who requires tokens: %s',
  async (requiredBy, status) => {
    const fakes = new FakeServices(systemClock);
    const value = Buffer.from(JSON.stringify({ requiredBy, isOff: false }));
    await lastValueFrom(
      fakes.store.addAll({ ...KEY_IDS_ROW, items: [{ item: 'access~eu', value }] }, serviceContext('test', Infinity)),
    );
    const reached$ = new Subject<void>();
    const list = fakes.store.list.bind(fakes.store);
    const servingEngine = () => ({ list: (...call: Parameters<typeof list>) => reached$.pipe(concatMap(() => list(...call))) });
    const module = await withMemoryStore(builderWith({ data: undefined!, connectTimeoutMs: 0 }), { fakes }).compile();
    Object.assign(module.get(StoreConnection), { isInMemory: false, servingEngine });
    const app = await module.createNestApplication({ logger: false }).init();
    onTestFinished(() => app.close());
    await request(app.getHttpServer()).get('/ann').expect(503);
    reached$.next();
    await request(app.getHttpServer()).get('/ann').expect(status);
    expect(app.get(Readiness).notReadyReason()?.message).toEqual(requiredBy ? expect.stringContaining('principalOf') : undefined);
  },
);

describe.each([ExpressAdapter, FastifyAdapter].map((Adapter) => ({ Adapter, name: Adapter.name })))('on $name', ({ Adapter }) => {
  it('a response has a session token that the next request accepts, and no cache may store it', async () => {
    const { http } = await application(new Adapter());
    const { headers } = await http.put('/ann/emma').expect(200);
    expect(headers).toMatchObject({
      'session-token': expect.stringMatching(/.{20}/),
      'served-by': expect.stringMatching(/^zone=zone-a; gateway=gateway-a/),
      'gateway-time': expect.stringMatching(/^\d{13}$/),
      'cache-control': 'no-store',
    });
    await http.get('/ann').set('Session-Token', headers['session-token']!).expect(200, ['emma']);
    expect((await http.get('/ann').set('Session-Token', 'forged').expect(400)).body.code).toBe('SESSION_TOKEN_INVALID');
  });

  it("the retry of an uncertain write does not bring back a removed item, even with the application's own filter", async () => {
    const { http, store } = await application(new Adapter(), {}, (app) => app.useGlobalFilters(new OwnFilter()));
    store.loseNextReply(true);
    const { headers } = await http.put('/ann/emma').expect(503, { own: true }).expect('Retry-After', '1');
    await http.delete('/ann/emma').expect(200);
    await http.put('/ann/emma').set('Retry-Token', headers['retry-token']!).expect(200);
    expect((await http.get('/ann').expect(200)).body).toEqual([]);
  });

  it('an uncertain write with AS_SERVICE does not invite a retry', async () => {
    const { http, store } = await application(new Adapter());
    store.loseNextReply(true);
    expect((await http.put('/ann/without-context/emma').expect(503)).headers).not.toHaveProperty('retry-after');
  });

  it("a guard's rejection identifies the application, and keeps the retry token", async () => {
    const guard = { canActivate: () => Promise.reject(new UnauthorizedException()) };
    const { http } = await application(new Adapter(), {}, (app) => app.useGlobalGuards(guard));
    const { headers } = await http.put('/ann/emma').set('Retry-Token', 'earlier').expect(401);
    expect(headers).toMatchObject({ 'retry-token': 'earlier', 'served-by': expect.stringContaining('zone=') });
  });

  it('a write is rejected once Write-Expires has passed', async () => {
    const { http } = await application(new Adapter());
    const { body, headers } = await http.put('/ann/emma').set('Write-Expires', '1').expect(412);
    expect(body.code).toBe('WRITE_EXPIRED');
    await http.put('/ann/emma').set('Write-Expires', 'soon').expect(400);
    expect(handled).not.toHaveBeenCalled();
    await http
      .put('/ann/emma')
      .set('Write-Expires', String(Number(headers['gateway-time']) + 60_000))
      .expect(200);
  });

  it('a write that a stall has kept past its deadline gets a status that plain clients retry', async () => {
    const { app, http } = await application(new Adapter());
    const clock = app.get<Clock>(CLOCK);
    const nowMs = clock.monotonicMs.bind(clock);
    vi.spyOn(app.get(LateArrivals), 'hold').mockImplementationOnce(() => {
      const stall = vi.spyOn(clock, 'monotonicMs').mockImplementation(() => nowMs() + 60_000);
      onTestFinished(() => stall.mockRestore());
      return false;
    });
    expect((await http.put('/ann/emma').expect(504)).body.code).toBe('DEADLINE_EXCEEDED');
    expect(handled).not.toHaveBeenCalled();
  });

  it('a write that arrives together with its hang-up is dropped, unless its route has no context', async () => {
    const { http, server } = await application(new Adapter());
    for (const route of ['abandoned', 'without-context/kept']) {
      const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
      socket.end(`PUT /ann/${route} HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n`);
      await once(socket.resume(), 'close');
    }
    await http.put('/ann/emma').expect(200);
    expect(handled.mock.calls.flat()).toEqual(['kept', 'emma']);
  });

  it('a write that may have been sent during a partition waits for its hang-up', async () => {
    const { app, http, server } = await application(new Adapter());
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    vi.spyOn(app.get(LateArrivals), 'hold').mockImplementationOnce(() => {
      // This comes after the check of a write that is not held.
      void afterIterations(8).then(() => socket.destroy());
      return true;
    });
    socket.write('PUT /ann/abandoned HTTP/1.1\r\nHost: shop\r\nContent-Length: 0\r\n\r\n');
    await once(socket.resume(), 'close');
    await http.put('/ann/emma').expect(200);
    expect(handled.mock.calls.flat()).toEqual(['emma']);
  });

  it('with principalOf, callers can access only their own lists', async () => {
    const principalOf: JoinedOptions['principalOf'] = ({ headers }) => headers.from && { kind: 'device', name: headers.from };
    const { http } = await application(new Adapter(), { principalOf });
    await http.put('/ann/emma').set('From', 'ann').expect(200);
    expect((await http.put('/ann/emma').set('From', 'bob').expect(403)).body.code).toBe('ACCESS_DENIED');
    await http.get('/ann').expect(403);
    await http.get('/anonymous').expect(403);
  });

  it.each([
    [42, '42'],
    [2n ** 60n, '1152921504606846976'],
    [{ toHexString: () => '507f1f77bcf86cd799439011' }, '507f1f77bcf86cd799439011'],
  ])('principalOf can name a user and a profile by the id of a database (%#)', async (id, user) => {
    const principalOf = ({ headers }: any): any =>
      headers.from ? { kind: 'device', name: 'parent', profiles: [id] } : { kind: 'device', name: id };
    const { http } = await application(new Adapter(), { principalOf });
    await http.put(`/${user}/emma`).expect(200);
    expect((await http.get(`/${user}`).set('From', 'parent')).body).toEqual(['emma']);
    await http.get('/ann').expect(403);
  });

  it('a result of principalOf that is not a principal grants no access, and the log names the cause', async () => {
    let result: unknown;
    const error = vi.fn<(...parts: unknown[]) => void>();
    const { http } = await application(new Adapter(), { principalOf: () => result as never }, (app) =>
      app.useLogger({ log() {}, warn() {}, error }),
    );
    for (result of [null, '', false, 0]) await http.get('/ann').expect(403);
    for (const [given, cause] of [
      [Promise.resolve({ kind: 'device', name: 'bob' }), 'promise'],
      ['bob', 'kind'],
      [{ kind: 'user', name: 'bob' }, 'kind'],
      [{ kind: 'device' }, 'name'],
      [{ kind: 'device', name: { id: 1 } }, 'name'],
      [{ kind: 'device', name: 2 ** 60 }, 'name'],
      [{ kind: 'device', name: 'bob', profiles: 'joanna' }, 'profiles'],
    ] as const) {
      result = given;
      error.mockClear();
      await http.get('/ann').expect(500);
      expect(String(error.mock.calls)).toMatch(new RegExp(`principalOf.*${cause}`));
    }
  });

  it('with enableCors, a browser can read the tokens', async () => {
    const { http } = await application(new Adapter(), {}, (app) => app.enableCors({ exposedHeaders: ['Link'] }));
    const { headers } = await http.get('/ann').set('Origin', 'https://shop.example');
    expect(headers['access-control-expose-headers']).toMatch(/^Link, Session-Token, Retry-Token/);
  });

  it('without secrets, startup fails and names the controller and the remedy', async () => {
    const module = await builderWith({ seeds: '127.0.0.1:1', clusterId: 'test', zone: 'a' }).compile();
    const app = module.createNestApplication(new Adapter(), { logger: false });
    onTestFinished(() => app.close());
    await expect(app.init()).rejects.toThrow(/WishesController.*data or secretFile/);
  });
});

it('Express middleware may keep its own data in `raw`', async () => {
  const keepRaw = (incoming: object, _: unknown, next: () => void) => (Object.assign(incoming, { raw: 'bytes' }), next());
  const { http } = await application(new ExpressAdapter(), {}, (app) => app.use(keepRaw));
  expect((await http.put('/ann/emma').expect(200)).headers).toHaveProperty('session-token');
});

it("a request from Fastify's inject has the tokens too", async () => {
  const { app } = await application(new FastifyAdapter());
  expect((await app.inject({ method: 'PUT', url: '/ann/emma' })).headers).toHaveProperty('session-token');
});

it.each([
  [{ data: undefined! }, 'use withMemoryStore'],
  [{ data: import.meta.dirname }, 'run triptych init or triptych join first'],
  [{ data: 'data', seeds: '127.0.0.1:1' }, 'not both'],
])('the options %j are rejected', async (options, message) => {
  await expect(builderWith(options).compile()).rejects.toThrow(message);
});
