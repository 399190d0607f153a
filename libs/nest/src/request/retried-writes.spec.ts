import { Controller, Injectable, Param, Put, Scope, Sse } from '@nestjs/common';
import { concatMap, defer, map, retry, throwError } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import {
  AS_SERVICE,
  type CallContext,
  clientOf,
  Context,
  defineService,
  FavoritesService,
  Operation,
  type RequestContext,
  ServicesModule,
  TriptychError,
  write,
} from '../../../../apps/gateway/src/nest.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

const LIST = '/v1/users/ada/favorites';
const HEAT = { user: 'ada', film: 'heat' };
const schemas = { request: z.object({}), reply: z.null() };

class QueueService extends clientOf(defineService('queue', { add: write(schemas), addAndFail: write(schemas) })) {}

let attempts = 0;
let deadlineMs = 0;

@Injectable()
class LocalQueue {
  constructor(private readonly favorites: FavoritesService) {}

  add(_: object, context: CallContext) {
    attempts++;
    deadlineMs = context.deadlineMs;
    return this.favorites.add(HEAT, context).pipe(map(() => null));
  }

  addAndFail(request: object, context: CallContext) {
    return this.add(request, context).pipe(concatMap(() => throwError(() => new TriptychError('WIRE_UNREACHABLE', 'down'))));
  }
}

@Controller()
class QueueController {
  constructor(
    private readonly favorites: FavoritesService,
    private readonly queue: QueueService,
  ) {}

  /** Another device removes the film between the two attempts. */
  @Put('retrying')
  @Operation({ summary: 'Retries an add', output: null })
  retrying(@Context() context: RequestContext) {
    return this.favorites.add(HEAT, context).pipe(retry({ count: 1, delay: () => this.favorites.remove(HEAT, AS_SERVICE) }));
  }

  @Put('again')
  @Operation({ summary: 'Removes a film and adds it again', output: null })
  again(@Context() context: RequestContext) {
    return this.favorites.remove(HEAT, context).pipe(concatMap(() => this.favorites.add(HEAT, context)));
  }

  @Put('queue/:method')
  @Operation({ summary: 'Calls a local service', output: null, deadlineMs: 100 })
  local(@Param('method') method: 'add' | 'addAndFail', @Context() context: RequestContext) {
    return defer(() => this.queue[method]({}, context));
  }

  @Put('direct')
  @Operation({ summary: 'Forwards to a local service', output: null, direct: true })
  direct(@Context() context: RequestContext) {
    return this.queue.add({}, context);
  }

  @Sse('changes')
  changes(@Context() context: RequestContext) {
    return this.favorites.watch({ user: 'ada' }, context).pipe(map(({ kind }) => ({ data: kind })));
  }
}

async function gatewayWith(useClass = LocalQueue) {
  attempts = 0;
  const imports = [ServicesModule.forFeature({ service: QueueService, useClass })];
  const gateway = await testGateway({ imports, controllers: [QueueController] });
  onTestFinished(() => gateway.close());
  return { ...gateway, films: async () => (await gateway.ask('GET', LIST)).body.items.length };
}

it('a retry within a request resumes the write, and its response has no retry token', async () => {
  const { ask, store, films } = await gatewayWith();
  store.loseNextReply(true);
  const { status, headers } = await ask('PUT', '/retrying');
  expect([status, headers['retry-token'], await films()]).toEqual([204, undefined, 0]);
});

it('a write does not resume an earlier write that this request has superseded', async () => {
  const { ask, store, films } = await gatewayWith();
  store.loseNextReply(true);
  const { headers } = await ask('PUT', `${LIST}/heat`);
  expect((await ask('PUT', '/again', { headers: { 'retry-token': headers['retry-token']! } })).status).toBe(204);
  expect(await films()).toBe(1);
});

it('a local write that fails after its first step is not repeated', async () => {
  const { ask } = await gatewayWith();
  expect((await ask('PUT', '/queue/addAndFail')).status).toBe(503);
  expect(attempts).toBe(1);
});

it("a local write ends before the request's deadline, so that it can report its retry token", async () => {
  const { ask, clock } = await gatewayWith();
  await ask('PUT', '/queue/add');
  expect(deadlineMs - clock.monotonicMs()).toBe(97);
});

it('a direct route returns the retry token of a local service', async () => {
  const { ask, store, films } = await gatewayWith();
  store.loseNextReply(true);
  const { headers } = await ask('PUT', '/direct');
  await ask('DELETE', `${LIST}/heat`);
  expect((await ask('PUT', '/direct', { headers: { 'retry-token': headers['retry-token']! } })).status).toBe(204);
  expect(await films()).toBe(0);
});

it("a stream outlives the request's deadline", async () => {
  const gateway = await gatewayWith();
  const leaving = new AbortController();
  await fetch(`${await gateway.listen()}/changes`, { signal: leaving.signal });
  gateway.clock.advance(60_000);
  expect(gateway.store.watchers).toBe(1);
  leaving.abort();
});

it('a request-scoped implementation is rejected at startup', async () => {
  @Injectable({ scope: Scope.REQUEST })
  class PerRequest extends LocalQueue {}
  await expect(gatewayWith(PerRequest)).rejects.toThrow('must not be request-scoped');
});
