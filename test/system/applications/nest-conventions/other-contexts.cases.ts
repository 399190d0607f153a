import assert from 'node:assert/strict';
import type { AddressInfo, Server } from 'node:net';
import { it } from 'node:test';
import { ApolloDriver } from '@nestjs/apollo';
import { Catch, Controller, type ExceptionFilter, ForbiddenException, Module } from '@nestjs/common';
import { APP_FILTER, NestFactory } from '@nestjs/core';
import { Args, GraphQLModule, Mutation, Query, Resolver } from '@nestjs/graphql';
import { ClientProxyFactory, MessagePattern, RpcException, Transport } from '@nestjs/microservices';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import {
  AS_SERVICE,
  CircuitModule,
  clientOf,
  Context,
  defineService,
  FavoritesService,
  overClientProxy,
  read,
  type RequestContext,
  ServicesModule,
  TriptychError,
} from '@triptych-queue/triptych/nest';
import { firstValueFrom, map, type Observable } from 'rxjs';
import { gatewayWith, type Send, senderTo } from './gateway.js';

const ERRORS: Record<string, () => Error> = {
  forbidden: () => new ForbiddenException('not yours'),
  missing: () => new TriptychError('ITEM_NOT_FOUND', 'no such book'),
  unreachable: () => new TriptychError('SERVICE_UNREACHABLE', 'secret-host is down'),
  internal: () => new TriptychError('INTERNAL', 'secret state'),
  bug: () => new TypeError('secret variable'),
  rpc: () => new RpcException({ status: 409, reason: 'sold out' }),
  text: () => new RpcException('sold out'),
};

@Resolver()
class FailingResolver {
  @Query(() => String)
  fail(@Args('kind') kind: string): string {
    throw ERRORS[kind]!();
  }
}

@Resolver()
class FavoritesResolver {
  constructor(private readonly favorites: FavoritesService) {}

  @Mutation(() => String)
  add(@Args('user') user: string, @Context() context: RequestContext): Observable<string> {
    return this.favorites.add({ user, film: 'emma' }, context).pipe(map(({ favorite }) => favorite.film));
  }
}

/** Any filter of the application makes the gateway add its global interceptor. */
@Catch(RangeError)
class UnrelatedFilter implements ExceptionFilter {
  catch(): void {}
}

@Controller()
class PricingController {
  @MessagePattern({ cmd: 'quote' })
  quote({ book }: { book: string }): number {
    if (book in ERRORS) throw ERRORS[book]!();
    return 7;
  }
}

const graphql = () => GraphQLModule.forRoot({ driver: ApolloDriver, autoSchemaFile: true });
const FILTER = { provide: APP_FILTER, useClass: UnrelatedFilter };

async function checkErrors(send: Send, hidden: readonly string[]): Promise<void> {
  const errorOf = async (kind: string) =>
    (await send('POST /graphql', { body: { query: `{ fail(kind: "${kind}") }` }, user: 'ann' })).body.errors[0];
  assert.equal((await errorOf('forbidden')).message, 'not yours');
  const { message, extensions } = await errorOf('missing');
  assert.deepEqual([message, extensions.code], ['no such book', 'ITEM_NOT_FOUND']);
  assert.equal((await errorOf('unreachable')).extensions.code, 'SERVICE_UNREACHABLE');
  for (const kind of hidden) assert.doesNotMatch(JSON.stringify(await errorOf(kind)), /secret|TypeError/);
}

for (const filters of [[], [FILTER]]) {
  it(`passes the errors of GraphQL resolvers through a gateway with ${filters.length} filters`, async () => {
    const providers = [FailingResolver, FavoritesResolver, ...filters];
    await using gateway = await gatewayWith({ imports: [graphql()], providers }, { accessControl: true });
    await checkErrors(gateway.send, ['unreachable', 'internal', 'bug']);
    for (const route of ['POST /graphql', 'GET /v1/films']) assert.equal((await gateway.send(route)).status, 401);
    const add = (user: string) => gateway.send('POST /graphql', { body: { query: 'mutation { add(user: "ann") }' }, user });
    const { body, headers } = await add('ann');
    assert.deepEqual([body, headers.has('session-token')], [{ data: { add: 'emma' } }, true]);
    assert.equal((await add('bob')).body.errors[0].extensions.code, 'ACCESS_DENIED');
  });
}

it('hides server errors from GraphQL clients with CircuitModule alone', async () => {
  @Module({ imports: [CircuitModule.forRoot({}), graphql()], providers: [FailingResolver] })
  class AppModule {}
  const app = await NestFactory.create(AppModule, new FastifyAdapter(), { logger: false, abortOnError: false });
  await using _ = { [Symbol.asyncDispose]: () => app.close() };
  await app.listen(0, '127.0.0.1');
  await checkErrors(senderTo(await app.getUrl()), ['unreachable', 'internal']);
});

/** Starts a gateway that is also a TCP microservice, and connects a client to it. */
async function hybrid() {
  const gateway = await gatewayWith({ controllers: [PricingController], providers: [FILTER] });
  const options = { host: '127.0.0.1', port: 0 };
  const microservice = gateway.app.connectMicroservice({ transport: Transport.TCP, options }, { inheritAppConfig: true });
  await gateway.app.startAllMicroservices();
  const { port } = microservice.unwrap<Server>().address() as AddressInfo;
  const proxy = ClientProxyFactory.create({ transport: Transport.TCP, options: { ...options, port } });
  const close = async (): Promise<void> => {
    await proxy.close();
    await gateway.app.close();
  };
  return { proxy, [Symbol.asyncDispose]: close };
}

it('passes the errors of a hybrid microservice through, as Nest sends them', async () => {
  await using pricing = await hybrid();
  const errorOf = (book: string) =>
    firstValueFrom(pricing.proxy.send({ cmd: 'quote' }, { book })).catch((error: unknown) => error);
  assert.deepEqual(await errorOf('rpc'), { status: 409, reason: 'sold out' });
  assert.deepEqual(await errorOf('text'), { status: 'error', message: 'sold out' });
  for (const kind of ['bug', 'unreachable'])
    assert.deepEqual(await errorOf(kind), { status: 'error', message: 'Internal server error' });
});

it('calls an existing handler by its pattern', async () => {
  await using pricing = await hybrid();
  const quote = read<{ book: string }, number>({ pattern: { cmd: 'quote' } });
  class PricingService extends clientOf(defineService('pricing', { quote }, { timeoutMs: 30_000 })) {}
  const imports = [ServicesModule.forFeature({ service: PricingService, useValue: overClientProxy(pricing.proxy) })];
  await using gateway = await gatewayWith({ imports });
  assert.equal(await firstValueFrom(gateway.app.get(PricingService).quote({ book: 'emma' }, AS_SERVICE)), 7);
});
