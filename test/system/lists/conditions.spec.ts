/** Simultaneous conditional writes through a list's routes, its service and the device client. */
import { readFileSync } from 'node:fs';
import { Controller, Inject, Param, Post } from '@nestjs/common';
import supertest from 'supertest';
import { clientOf, Context, defineList, ListsModule, type RequestContext } from '@triptych-queue/triptych/nest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { type ClientError, createClient } from '@app/client';
import { HOSTS, startHost } from './list-hosts.js';
import { addOne, Stock } from './stock.js';

const STOCK = '/v1/users/ann/stock/rice';
const RICE = '/v1/users/ann/pantry/rice';

class Pantry extends clientOf(defineList('pantry', { kind: 'map', value: z.int() })) {}

@Controller('deliveries')
class DeliveriesController {
  constructor(@Inject(Stock) private readonly stock: Stock) {}

  @Post(':id')
  async deliver(@Param('id') id: string, @Context() context: RequestContext): Promise<object> {
    return { count: await addOne(this.stock, 'ann', 'rice', id, context) };
  }
}

it('the guide shows the tested counter', () => {
  expect(readFileSync('docs/extend/lists.md', 'utf8')).toContain(readFileSync('test/system/lists/stock.ts', 'utf8'));
});

describe.each(HOSTS)('on %s', (kind) => {
  /** The store is slow, so that all the reads come before the first write. */
  async function start() {
    const host = await startHost(kind, {
      imports: [ListsModule.forFeature(Stock), ListsModule.forFeature(Pantry)],
      controllers: [DeliveriesController],
    });
    onTestFinished(host.close);
    const http = supertest.agent(host.url).set({ authorization: 'Bearer ann' });
    async function atOnce<T>(call: (at: number) => PromiseLike<T>): Promise<T[]> {
      host.store.delayMs = 50;
      return host.overTime(Promise.all([1, 2, 3].map(call))).finally(() => (host.store.delayMs = 0));
    }
    return { url: host.url, store: host.store, overTime: host.overTime, http, atOnce };
  }

  it("a tag with the offline queue's suffix also covers the position", async () => {
    const { http } = await start();
    await http.put(RICE).send({ value: 0 }).expect(200);
    const tagOf = async (): Promise<string> => {
      const { positions } = (await http.get('/v1/users/ann/pantry?ids=rice&erasure=latest')).body;
      return (await http.get(RICE)).headers['etag']!.replace(/"$/, `-at-${positions[0]}"`);
    };
    await http.put('/v1/users/ann/pantry/tea').send({ value: 0 }).expect(200);
    const before = await tagOf();
    await http.patch(RICE).set('if-match', before).send({ position: 'last' }).expect(200);
    expect((await http.delete(RICE).set('if-match', before)).status).toBe(412);
    await http
      .delete(RICE)
      .set('if-match', await tagOf())
      .expect(204);
  });

  it('one of three writes with the same If-Match succeeds', async () => {
    const { http, atOnce } = await start();
    await http.put(RICE).send({ value: 0 }).expect(200);
    const { etag } = (await http.get(RICE)).headers;
    const statuses = await atOnce(async (value) => (await http.put(RICE).set('if-match', etag!).send({ value })).status);
    expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 412, 412]);
    expect((await http.get(RICE)).body.value).toBe(statuses.indexOf(200) + 1);
  });

  it("the guide's counter loses no increment", async () => {
    const { http, atOnce } = await start();
    const counts = await atOnce(async (id) => (await http.post(`/deliveries/${id}`).expect(201)).body.count as number);
    expect([counts.toSorted((a, b) => a - b), (await http.get(STOCK)).body.value.count]).toEqual([[1, 2, 3], 3]);
  });

  it("the guide's counter counts a retried request once", async () => {
    const { http, store, overTime } = await start();
    store.loseNextReply(true);
    const { headers } = await overTime(http.post('/deliveries/1').expect(503));
    await overTime(http.post('/deliveries/1').set('retry-token', headers['retry-token']!).expect(201, { count: 1 }));
    expect((await http.get(STOCK)).body.value.count).toBe(1);
  });

  it('one of three devices that expect the same entry succeeds', async () => {
    const { url, http, atOnce } = await start();
    await http.put(RICE).send({ value: 0 }).expect(200);
    const outcomes = await atOnce(async (value) => {
      const client = createClient({ gateways: [url], user: 'ann', token: () => 'ann' });
      onTestFinished(() => client.close());
      const stock = client.list<number>('pantry');
      const expected = { ...(await stock.get('rice')), value: 0 };
      return stock.set('rice', value, { expected }).then(
        () => 'ok',
        ({ code }: ClientError) => code,
      );
    });
    expect(outcomes.toSorted()).toEqual(['PRECONDITION_FAILED', 'PRECONDITION_FAILED', 'ok']);
  });
});
