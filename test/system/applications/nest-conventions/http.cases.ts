import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import {
  Body,
  ConflictException,
  Controller,
  Get,
  Injectable,
  InternalServerErrorException,
  Ip,
  Param,
  Post,
  type RawBodyRequest,
  Req,
  ServiceUnavailableException,
  ValidationPipe,
} from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { HealthCheck, HealthCheckService, TerminusModule } from '@nestjs/terminus';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import {
  clientOf,
  Context,
  defineList,
  FavoritesService,
  ListsModule,
  type Principal,
  type SharedListPolicy,
  Public,
  ReadinessChecks,
  type RequestContext,
} from '@triptych-queue/triptych/nest';
import { IsInt, IsString } from 'class-validator';
import { map } from 'rxjs';
import { gatewayWith, type Reply, type Send } from './gateway.js';

class LoanDto {
  @IsString()
  book!: string;
  @IsInt()
  days!: number;
}

@Controller('shop')
class ShopController {
  constructor(private readonly favorites: FavoritesService) {}

  @Post('loans')
  lend(@Body() { book }: LoanDto): never {
    if (book === 'bug') throw new InternalServerErrorException({ code: 'BUG', query: 'secret' });
    if (book === 'late') throw new ServiceUnavailableException({ cause: { code: 'ETIMEDOUT' }, code: 'STOCK_DOWN' });
    throw new ConflictException({ code: 'ALREADY_LENT', to: 'bob', status: 'lent' });
  }

  @Get('browse')
  @Public()
  browse(@Context() { principal }: RequestContext, @Ip() ip: string) {
    return { caller: principal.name, ip };
  }

  @Get('profiles/:userId')
  @Public()
  profile(@Param('userId') user: string, @Context() context: RequestContext) {
    return this.favorites.page({ user, limit: 5 }, context).pipe(map(({ items }) => items));
  }

  @Post('webhook')
  @Public()
  webhook(@Req() { rawBody }: RawBodyRequest<object>) {
    return { signed: rawBody?.toString() };
  }
}

@Injectable()
class Inventory {
  isUp = true;

  constructor(
    private readonly health: HealthCheckService,
    readiness: ReadinessChecks,
  ) {
    readiness.register('inventory', () => this.check());
  }

  check() {
    return this.health.check([() => ({ inventory: { status: this.isUp ? 'up' : 'down' } })]);
  }
}

@Public()
@Controller('health')
class HealthController {
  constructor(private readonly inventory: Inventory) {}

  @Get()
  @HealthCheck()
  check() {
    return this.inventory.check();
  }
}

const controllers = [ShopController];
const HEALTH = { imports: [TerminusModule.forRoot({ logger: false })], controllers: [HealthController], providers: [Inventory] };

async function readinessOnce(status: number, send: Send): Promise<Reply> {
  for (const endMs = Date.now() + 30_000; Date.now() < endMs; await delay(50)) {
    const reply = await send('GET /health/ready');
    if (reply.status === status) return reply;
  }
  assert.fail(`/health/ready never responded with ${status}`);
}

it('fails to start with enableCors, and names the variable to use', async () => {
  await assert.rejects(gatewayWith({}, { configure: (app) => app.enableCors() }), /TRIPTYCH_CORS/);
});

it('keeps the code and the fields of an exception, unless it reports a bug', async () => {
  await using gateway = await gatewayWith({ controllers });
  const { status, body } = await gateway.send('POST /shop/loans', { body: { book: 'emma' } });
  assert.deepEqual([status, body.status, body.code, body.to], [409, 409, 'ALREADY_LENT', 'bob']);
  const late = (await gateway.send('POST /shop/loans', { body: { book: 'late' } })).body;
  assert.deepEqual([/"code":"(\w+)"/.exec(JSON.stringify(late))?.[1], late.errorCode], ['SERVICE_FAILED', 'STOCK_DOWN']);
  const bug = await gateway.send('POST /shop/loans', { body: { book: 'bug' } });
  assert.deepEqual([bug.status, bug.body.code, bug.body.query], [500, 'INTERNAL', undefined]);
});

for (const errorHttpStatusCode of [400, 422]) {
  it(`lists the issues of a ValidationPipe that responds with ${errorHttpStatusCode}`, async () => {
    const pipe = new ValidationPipe({ errorHttpStatusCode, whitelist: true, forbidNonWhitelisted: true, transform: true });
    await using gateway = await gatewayWith({ controllers }, { configure: (app) => app.useGlobalPipes(pipe) });
    const { status, body } = await gateway.send('POST /shop/loans', { body: {} });
    assert.deepEqual([status, body.code], [errorHttpStatusCode, 'REQUEST_INVALID']);
    assert.deepEqual(body.issues, ['book must be a string', 'days must be an integer number']);
    assert.equal((await gateway.send('PUT /v1/users/ann/ratings/emma', { body: { stars: 5 } })).status, 200);
  });
}

it('serves Terminus without a token, with its report, and includes a check in readiness', async () => {
  await using gateway = await gatewayWith(HEALTH, { accessControl: true });
  const { app, send } = gateway;
  assert.equal((await send('GET /health')).status, 200);
  await readinessOnce(200, send);
  app.get(Inventory).isUp = false;
  const { status, body } = await send('GET /health');
  assert.deepEqual([status, body.error.inventory.status, body.details.inventory.status], [503, 'down', 'down']);
  assert.match((await readinessOnce(503, send)).body.detail, /inventory/);
  assert.equal((await send('GET /health/live')).status, 200);
  app.get(Inventory).isUp = true;
  await readinessOnce(200, send);
});

it("opens a public route to anyone, but no user's data", async () => {
  await using gateway = await gatewayWith({ controllers }, { accessControl: true });
  const { send } = gateway;
  assert.equal((await send('POST /shop/loans', { body: {} })).status, 401);
  assert.equal((await send('GET /shop/browse')).body.caller, 'an anonymous caller');
  assert.equal((await send('GET /shop/browse', { user: 'ann' })).body.caller, 'ann');
  assert.equal((await send('GET /shop/profiles/ann', { user: 'ann' })).status, 200);
  for (const user of ['ann', 'anonymous']) assert.equal((await send(`GET /shop/profiles/${user}`)).status, 403);
  const { body } = await send('POST /shop/webhook', { body: { paid: 7 }, headers: { authorization: 'Basic c2hvcA==' } });
  assert.deepEqual(body, { signed: '{"paid":7}' });
});

it('checks the policy of a shared list in a test gateway', async () => {
  class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true })) {}
  class Smiths implements SharedListPolicy {
    mayAccess({ name }: Principal, _action: 'read' | 'write', family: string): boolean {
      return family === 'smith' && ['ann', 'bob'].includes(name);
    }
  }
  const imports = [ListsModule.forFeature({ service: Shelf, policy: Smiths })];
  await using gateway = await gatewayWith({ imports }, { accessControl: true });
  assert.equal((await gateway.send('PUT /v1/users/smith/shelf/emma', { user: 'ann' })).status, 200);
  assert.equal((await gateway.send('GET /v1/users/smith/shelf', { user: 'bob' })).body.items[0].itemId, 'emma');
  assert.equal((await gateway.send('GET /v1/users/smith/shelf', { user: 'eve' })).status, 403);
});

it('lets the throttler count each device behind a proxy, and not the health checks', async () => {
  const imports = [ThrottlerModule.forRoot([{ ttl: 600_000, limit: 1 }])];
  const providers = [{ provide: APP_GUARD, useClass: ThrottlerGuard }];
  const environment = { TRIPTYCH_ADDRESS_HEADER: 'X-Forwarded-For' };
  await using gateway = await gatewayWith({ imports, controllers, providers }, { environment });
  const from = (addresses: string) => gateway.send('GET /shop/browse', { headers: { 'x-forwarded-for': addresses } });
  assert.equal((await from('203.0.113.1')).body.ip, '203.0.113.1');
  assert.equal((await from('[2001:db8::1]:443')).body.ip, '2001:db8::1');
  assert.equal((await from('unknown')).body.ip, '127.0.0.1');
  // Only the last address comes from the proxy.
  const { status, body, headers } = await from('203.0.113.9, 203.0.113.1');
  assert.deepEqual([status, body.code, headers.has('retry-after')], [429, 'TOO_MANY_REQUESTS', true]);
  for (let probe = 0; probe < 2; probe++) assert.equal((await gateway.send('GET /health/ready')).status, 200);
});
