import { connect } from 'node:net';
import { ConflictException, ForbiddenException, Inject, Injectable, Module } from '@nestjs/common';
import { firstValueFrom, map } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { AS_SERVICE, clientOf, defineList } from '@app/services';
import { listApplication } from '../../../../apps/gateway/src/testing/list-application.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import type { RequestContext } from '../request/request-context.js';
import { ListsModule } from './lists.module.js';
import type { RouteWrite, WriteHook } from './write-hook.js';

const Line = z.object({ count: z.int(), price: z.int().optional() });
type Line = z.infer<typeof Line>;
class Cart extends clientOf(defineList('cart', { kind: 'map', value: Line, updatable: true })) {}
const CART = '/v1/users/ann/cart';
const value = { count: 1 };

async function start(decide: (write: RouteWrite<Line>, context: RequestContext) => unknown, kind?: 'gateway' | 'application') {
  const seen: RouteWrite<Line>[] = [];
  @Injectable()
  class Hook implements WriteHook<Line> {
    constructor(@Inject('decide') private readonly injected: typeof decide) {}

    beforeWrite(write: RouteWrite<Line>, context: RequestContext) {
      seen.push({ ...write });
      return this.injected(write, context) as RouteWrite<Line>;
    }
  }
  @Module({ providers: [Hook, { provide: 'decide', useValue: decide }], exports: [Hook] })
  class HookModule {}
  @Injectable()
  class Nobody {
    mayAccess = () => false;
  }
  @Module({ providers: [Nobody], exports: [Nobody] })
  class PolicyModule {}
  const lists = ListsModule.forFeature(
    { service: Cart, hook: Hook, imports: [HookModule] },
    { service: defineList('tags', { kind: 'set' }), hook: Hook, imports: [HookModule] },
    {
      service: defineList('shelf', { kind: 'set', shared: true }),
      policy: Nobody,
      hook: Hook,
      imports: [HookModule, PolicyModule],
    },
  );
  const started = await listApplication(lists, kind);
  const cart = started.app.get(Cart);
  const stored = async () =>
    Object.fromEntries((await firstValueFrom(cart.all({ user: 'ann' }, AS_SERVICE))).items.map((one) => [one.item, one.value]));
  return { ...started, seen, cart, stored };
}

/** Gives each write a higher price. */
function pricing() {
  let price = 0;
  return async (write: RouteWrite<Line>) => {
    if (write.kind === 'set') return { ...write, value: { ...write.value, price: ++price } };
    return write.kind === 'update' ? { ...write, fields: { ...write.fields, price: ++price } } : write;
  };
}

const rejecting = (error: Error) => (write: RouteWrite<Line>) => {
  if ('item' in write && write.item === 'bad') throw error;
  return write;
};

describe.each(['gateway', 'application'] as const)('a hook in a %s', (kind) => {
  it('sees and changes every write of the routes, and none of the service', async () => {
    const { http, seen, cart, stored } = await start(pricing(), kind);
    await firstValueFrom(cart.set({ user: 'ann', item: 'own', value }, AS_SERVICE));
    expect((await http.put(`${CART}/a`).send({ value: { count: 1, price: 99 } })).body.value).toEqual({ count: 1, price: 1 });
    await http
      .post(CART)
      .send({ add: ['b', 'c'].map((itemId) => ({ itemId, value })), remove: ['own'] })
      .expect(200);
    await http
      .patch(`${CART}/b`)
      .send({ fields: { count: 2 } })
      .expect(200);
    await http.patch(`${CART}/b`).send({ position: 'first' }).expect(200);
    await http.delete(`${CART}/a`).expect(204);
    expect(await stored()).toEqual({ b: { count: 2, price: 4 }, c: { count: 1, price: 3 } });
    await http.post(CART).send({ clear: true }).expect(200, { removed: 2 });
    expect(seen.map((write) => write.kind).join()).toBe('set,set,set,remove,update,move,remove,clear');
    expect(seen[4]).toEqual({ kind: 'update', user: 'ann', item: 'b', fields: { count: 2 } });
  });

  it.each([
    [new ForbiddenException('sold'), 'ACCESS_DENIED'],
    [new ConflictException('sold'), 'REQUEST_CONFLICT'],
  ])("rejects only the offline queue's bad change with %s", async (error, code) => {
    const { offline, device, queued, conflicts } = await start(rejecting(error), kind);
    const tags = offline.list('tags');
    await tags.all();
    await queued(async () => [await tags.add('a'), await tags.add('bad'), await tags.add('b')]);
    expect(conflicts.filter(({ isApplied }) => !isApplied)).toMatchObject([
      { reason: 'rejected', code, change: { itemId: 'bad' } },
    ]);
    for (const list of [tags, device.list('tags')]) expect((await list.all()).map(({ itemId }) => itemId)).toEqual(['a', 'b']);
  });

  it('does not run for a caller without access', async () => {
    const { http, seen } = await start((write) => write, kind);
    await http.put('/v1/users/bob/cart/a').send({ value }).expect(403);
    await http.put('/v1/users/smith/shelf/a').send({}).expect(403);
    expect(seen).toEqual([]);
  });
});

it('a rejection fails a whole batch, but only its own call among those that the client has combined', async () => {
  const { http, device, stored } = await start(rejecting(new ForbiddenException('sold')));
  const { body } = await http
    .post(CART)
    .send({ add: ['a', 'bad'].map((itemId) => ({ itemId, value })) })
    .expect(400);
  expect([body.detail, await stored()]).toEqual(['bad: sold', {}]);
  const results = await Promise.allSettled(['a', 'b', 'bad', 'c'].map((item) => device.list('tags').add(item)));
  expect(results.map((one) => (one.status === 'rejected' ? one.reason.code : 'ok'))).toEqual(['ok', 'ok', 'ACCESS_DENIED', 'ok']);
});

it("a hook can change a queued change, and read lists with the request's context", async () => {
  const { offline, queued, stored, cart } = await start((write, context) =>
    cart.all({ user: write.user }, context).pipe(map(({ items }) => ({ ...write, value: { count: 1, price: items.length } }))),
  );
  const list = offline.list<Line>('cart');
  await list.all();
  await queued(async () => [await list.set('a', value), await list.set('b', value)]);
  expect(await stored()).toEqual({ a: { count: 1, price: 0 }, b: { count: 1, price: 1 } });
});

it('a write that a hook has changed keeps its condition', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  const price = pricing();
  const { http, seen, stored } = await start((write) => (seen.length === 2 ? promise.then(() => price(write)) : price(write)));
  await http.put(`${CART}/a`).send({ value }).expect(200);
  const tag = (await http.get(`${CART}/a`)).headers['etag']!;
  const slow = Promise.resolve(
    http
      .put(`${CART}/a`)
      .set('if-match', tag)
      .send({ value: { count: 2 } }),
  );
  await until(() => seen.length === 2);
  await http
    .put(`${CART}/a`)
    .set('if-match', tag)
    .send({ value: { count: 3 } })
    .expect(200);
  resolve();
  expect([(await slow).status, await stored()]).toEqual([412, { a: { count: 3, price: 2 } }]);
});

it('a result that is not a valid write fails the request with 500', async () => {
  let change: object | undefined;
  const { http, stored } = await start((write) => change && { ...write, ...change });
  for (change of [
    undefined,
    { user: 'bob' },
    { item: 'b' },
    { kind: 'remove' },
    { value: { count: 'x' } },
    { position: 'first' },
  ])
    await http.put(`${CART}/a`).send({ value }).expect(500);
  change = {};
  await http.patch(`${CART}/a`).send({ fields: {} }).expect(400);
  expect(await stored()).toEqual({});
});

describe.each([true, false])('after a write of unknown outcome (applied: %s)', (isApplied) => {
  it.each([
    ['put', { value }],
    ['patch', { fields: value, upsert: true }],
  ] as const)('the retry of a %s is the same operation, and another write is judged', async (method, body) => {
    const { http, fakes, seen, stored } = await start(pricing());
    fakes.store.loseNextReply(isApplied);
    const token = (await http[method](`${CART}/a`).send(body).expect(503)).headers['retry-token']!;
    await http[method](`${CART}/a`).set('retry-token', token).send(body).expect(200);
    expect([await stored(), seen.length]).toEqual([{ a: { count: 1, price: 1 } }, 1]);
    await http
      .put(`${CART}/a`)
      .set('retry-token', token)
      .send({ value: { count: 5, price: 99 } })
      .expect(200);
    expect(await stored()).toEqual({ a: { count: 5, price: 2 } });
  });

  it('the retry of a batch writes what the hook has accepted, whatever its values are', async () => {
    const { http, fakes, seen, stored } = await start(pricing());
    fakes.store.loseNextReply(isApplied);
    const { retryToken } = (
      await http
        .post(CART)
        .send({ add: [{ itemId: 'a', value }] })
        .expect(503)
    ).body;
    await http
      .post(CART)
      .send({ add: [{ itemId: 'a', value: { count: 1, price: 99 } }], retryToken })
      .expect(200);
    expect([await stored(), seen.length]).toEqual([{ a: { count: 1, price: 1 } }, 1]);
  });
});

describe('a write does not begin', () => {
  it('after its deadline', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { http, stored } = await start((write) =>
      'item' in write && write.item === 'slow' ? promise.then(() => write) : write,
    );
    const { status } = await http
      .put(`${CART}/slow`)
      .set('write-expires', String(Date.now() + 200))
      .send({ value });
    resolve();
    await http.put(`${CART}/b`).send({ value }).expect(200);
    expect([status >= 400, await stored()]).toEqual([true, { b: value }]);
  });

  it('after a hang-up that the process has not read yet', async () => {
    const { http, url, seen, stored } = await start((write) => {
      socket.resetAndDestroy();
      return write;
    });
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    const json = JSON.stringify({ value });
    const head = `Host: x\r\nAuthorization: Bearer ann\r\nContent-Type: application/json\r\nContent-Length: ${json.length}`;
    socket.write(`PUT ${CART}/a HTTP/1.1\r\n${head}\r\n\r\n${json}`);
    await until(() => seen.length > 0);
    await http.get(CART).expect(200);
    expect(await stored()).toEqual({});
  });
});
