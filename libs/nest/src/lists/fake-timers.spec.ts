/** An application's tests may replace the timers, and never advance them. */
import { Controller, Dependencies, Get, type INestApplication } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { defineList } from '@app/services';
import { clientOf, Context, GatewayModule, type RequestContext, TriptychModule } from '../../../../apps/gateway/src/nest.js';
import { createTestGateway, withMemoryStore } from '../../../../apps/gateway/src/testing/nest.js';
import { ListsModule } from './lists.module.js';

class Recent extends clientOf(defineList('recent', { kind: 'set', expireAfterMs: 60_000 })) {}

@Controller('seen')
@Dependencies(Recent)
class SeenController {
  constructor(private readonly recent: Recent) {}

  @Get()
  seen(@Context() context: RequestContext) {
    return this.recent.lookup({ user: 'ann', items: ['emma'] }, context);
  }
}

const builderOf = (root: ReturnType<typeof GatewayModule.forRoot>) =>
  Test.createTestingModule({ imports: [root, ListsModule.forFeature(Recent)], controllers: [SeenController] });

const gateway = (): Promise<INestApplication> => createTestGateway(builderOf(GatewayModule.forRoot({ features: [] })));

async function application(): Promise<INestApplication> {
  const root = TriptychModule.forRoot({ data: undefined!, principalOf: () => ({ kind: 'device', name: 'ann' }) });
  return (await withMemoryStore(builderOf(root)).compile()).createNestApplication({ logger: false }).init();
}

describe.each([{ create: gateway }, { create: application }])('the $create.name with the in-memory store', ({ create }) => {
  it.each(['before', 'after'])(
    'serves, expires and closes if the timers are replaced %s it starts',
    async (when) => {
      onTestFinished(() => void vi.useRealTimers());
      if (when === 'before') vi.useFakeTimers();
      const app = await create();
      if (when === 'after') vi.useFakeTimers();
      await app.listen(0, '127.0.0.1');
      const url = await app.getUrl();
      const http = supertest(url);
      await http.put('/v1/users/ann/recent/emma').expect(200);
      expect((await http.get('/seen').expect(200)).body.found).toMatchObject([{ item: 'emma' }]);
      expect((await http.get('/v1/users/ann/recent?sort=added').expect(200)).body.total).toBe(1);

      const stream = (await fetch(`${url}/v1/users/ann/recent/events`)).body!.pipeThrough(new TextDecoderStream());
      for await (const text of stream) if (text.includes('emma')) break;

      vi.advanceTimersByTime(61_000);
      await http.get('/v1/users/ann/recent/emma').expect(404);
      await app.close();
    },
    5_000,
  );
});
