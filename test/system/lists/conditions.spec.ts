/** Simultaneous conditional writes through a list's routes, its service and the device client. */
import { readFileSync } from 'node:fs';
import { Controller, Inject, Post } from '@nestjs/common';
import supertest from 'supertest';
import { Context, ListsModule, type RequestContext } from '@triptych-queue/triptych/nest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type ClientError, createClient } from '@app/client';
import { HOSTS, startHost } from './list-hosts.js';
import { addOne, Stock } from './stock.js';

const RICE = '/v1/users/ann/stock/rice';

@Controller('deliveries')
class DeliveriesController {
  constructor(@Inject(Stock) private readonly stock: Stock) {}

  @Post()
  async deliver(@Context() context: RequestContext): Promise<object> {
    return { count: await addOne(this.stock, 'ann', 'rice', context) };
  }
}

it('the guide shows the tested counter', () => {
  expect(readFileSync('docs/extend/lists.md', 'utf8')).toContain(readFileSync('test/system/lists/stock.ts', 'utf8'));
});

describe.each(HOSTS)('on %s', (kind) => {
  /** The store is slow, so that all the reads come before the first write. */
  async function start() {
    const host = await startHost(kind, { imports: [ListsModule.forFeature(Stock)], controllers: [DeliveriesController] });
    onTestFinished(host.close);
    const http = supertest.agent(host.url).set({ authorization: 'Bearer ann' });
    async function atOnce<T>(call: (at: number) => PromiseLike<T>): Promise<T[]> {
      host.store.delayMs = 50;
      return host.overTime(Promise.all([1, 2, 3].map(call))).finally(() => (host.store.delayMs = 0));
    }
    return { url: host.url, http, atOnce };
  }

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
    const counts = await atOnce(async () => (await http.post('/deliveries').expect(201)).body.count as number);
    expect([counts.toSorted((a, b) => a - b), (await http.get(RICE)).body.value]).toEqual([[1, 2, 3], 3]);
  });

  it('one of three devices that expect the same entry succeeds', async () => {
    const { url, http, atOnce } = await start();
    await http.put(RICE).send({ value: 0 }).expect(200);
    const outcomes = await atOnce(async (value) => {
      const client = createClient({ gateways: [url], user: 'ann', token: () => 'ann' });
      onTestFinished(() => client.close());
      const stock = client.list<number>('stock');
      const expected = { ...(await stock.get('rice')), value: 0 };
      return stock.set('rice', value, { expected }).then(
        () => 'ok',
        ({ code }: ClientError) => code,
      );
    });
    expect(outcomes.toSorted()).toEqual(['PRECONDITION_FAILED', 'PRECONDITION_FAILED', 'ok']);
  });
});
