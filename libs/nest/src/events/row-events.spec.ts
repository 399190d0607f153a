import { Controller, Get, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { of } from 'rxjs';
import { expect, it } from 'vitest';
import { actorIdFrom, CausalContext, encodeSeen, NOTHING_SEEN } from '@app/store';
import { causalSessionMemory } from '@app/store-client';
import { writesOfStarts } from '@app/store/testing';
import { Context } from '../request/context.decorator.js';
import type { RequestContext } from '../request/request-context.js';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { RowEvents } from './row-events.js';

/** Returns the id and version of the events that a region sends for a row after one write, and after two. */
async function eventsIn(region: number | undefined, secret: string, earlierStarts = 0) {
  const actor = actorIdFrom(Buffer.alloc(8, 1));
  const dots = [1, 2].map((counter) => ({ actor, counter }));
  const states = [dots.slice(0, 1), dots].map((some) => ({
    seen: encodeSeen({
      ...NOTHING_SEEN,
      context: CausalContext.of([...some, ...writesOfStarts(earlierStarts).map(({ dot }) => dot)]),
      region,
    }),
  }));
  @Controller('v1/changes')
  class ChangesController {
    constructor(private readonly events: RowEvents) {}

    @Get()
    watch(@Context() context: RequestContext, @Res() reply: FastifyReply) {
      const eventsOf = () => of({ events: [{ event: 'list', data: {} }], degraded: false });
      const row = { table: 'favorites', row: 'ann' };
      return this.events.serve(
        { row, lastEventId: undefined, watch: () => of(...states), lengthOf: () => 0, eventsOf },
        context,
        reply,
      );
    }
  }
  const secrets = [{ id: 'k1', key: Buffer.alloc(32, secret) }];
  const gateway = await testGateway({ controllers: [ChangesController], sessionMemory: causalSessionMemory, secrets });
  const text = await (await fetch(`${await gateway.listen()}/v1/changes`)).text();
  await gateway.close();
  return { ids: text.match(/^id: .+/gm) ?? [], versions: text.match(/^version: .+/gm) ?? [] };
}

it("an event's version changes with each write, but unlike its id, not with the region or the token secret", async () => {
  const all = [await eventsIn(undefined, 'a'), await eventsIn(1, 'a'), await eventsIn(2, 'b')];
  expect(new Set(all.flatMap(({ ids }) => ids)).size).toBe(6);
  const { versions } = all[0]!;
  expect(new Set(versions).size).toBe(2);
  expect(all.map((each) => each.versions)).toEqual([versions, versions, versions]);
});

it('an event of an old list has a short id, and its version still names the state', async () => {
  const [here, there] = [await eventsIn(1, 'a', 450), await eventsIn(2, 'a', 450)];
  expect(new Set(here.ids).size).toBe(2);
  expect(here.ids.filter((id) => id.length > 120)).toEqual([]);
  expect(there.versions).toEqual(here.versions);
});
