/** Tests that the offline queue loses nothing on the way to a gateway. The device and the gateway share one date, which the test sets. */
import { APP_GUARD } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { lastValueFrom } from 'rxjs';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { createClient, type FetchLike, type List } from '@app/client';
import { type Conflict, createOfflineClient, type ListChange } from '@app/client/offline';
import { serviceContext } from '@app/contracts';
import { eraseUser } from '@app/privacy';
import { defineList } from '@app/services';
import { systemClock, systemRandom } from '@app/time';
import { GatewayModule, type JoinedOptions, TriptychModule } from '../../../../apps/gateway/src/nest.js';
import { createTestGateway, withMemoryStore } from '../../../../apps/gateway/src/testing/nest.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { StoreConnection } from '../store/store-connection.js';
import { ListsModule } from './lists.module.js';

const MINUTE_MS = 60_000;
const Line = z.object({ quantity: z.int() });
type Line = z.infer<typeof Line>;
const LISTS = [
  defineList('recent', { kind: 'set', keepNewest: 3 }),
  defineList('cart', { kind: 'map', value: Line, updatable: true, expireAfterMs: 60 * MINUTE_MS }),
  defineList('wishes', { kind: 'set' }),
  defineList('saved', { kind: 'set', keepNewest: 100 }),
  defineList('seen', { kind: 'set', expireAfterMs: 60 * MINUTE_MS }),
];

async function start() {
  // Both clocks must advance together. Otherwise, a busy machine would make an age longer than the time that has passed.
  vi.useFakeTimers({ toFake: ['Date', 'performance'], shouldAdvanceTime: true, advanceTimeDelta: 1 });
  const pass = (minutes: number): void => void vi.advanceTimersByTime(minutes * MINUTE_MS);

  const device = {
    isOnline: true,
    isFull: false,
    token: 'first',
    validToken: 'first',
    /** Runs before each write. It may throw, as `fetch` does. */
    beforeWrite: (_headers: Record<string, string>): unknown => undefined,
    afterWrite: (): void => {},
    writes: [] as { readonly method: string; readonly age: string | undefined }[],
    conflicts: [] as Conflict<ListChange>[],
    sent: [] as string[],
    /** The number of whole lists that the device has received. */
    downloadCount: 0,
    /** Whether the streams deliver nothing more. */
    isStalled: false,
  };
  const canActivate = (execution: { getArgByIndex(index: 0): { headers: { authorization?: string } } }): boolean =>
    [undefined, `Bearer ${device.validToken}`].includes(execution.getArgByIndex(0).headers.authorization);
  const app = await createTestGateway(
    Test.createTestingModule({
      imports: [GatewayModule.forRoot(), ListsModule.forFeature(...LISTS)],
      providers: [{ provide: APP_GUARD, useValue: { canActivate } }],
    }),
  );
  await app.listen(0, '127.0.0.1');
  const options = { gateways: [await app.getUrl()], user: 'ann' };
  const other = createClient(options);
  onTestFinished(async () => {
    other.close();
    app.getHttpServer().closeAllConnections();
    await app.close();
    vi.useRealTimers();
  });

  const network: FetchLike = async (url, init) => {
    if (!device.isOnline) throw new TypeError('Failed to fetch');
    if (init.method !== 'GET') await device.beforeWrite(init.headers);
    const response = await fetch(url, init as RequestInit);
    if (init.method !== 'GET' && response.ok) device.writes.push({ method: init.method, age: init.headers['write-age'] });
    if (init.method !== 'GET') device.afterWrite();
    if (url.includes('limit=500')) device.downloadCount++;
    if (!url.endsWith('/events')) return response;
    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, next) {
        device.downloadCount += Buffer.from(chunk).toString().split('event: list').length - 1;
        if (!device.isStalled) next.enqueue(chunk);
      },
    });
    return new Response(response.body!.pipeThrough(counter), response);
  };
  const stored = new Map<string, string>();
  const setItem = (key: string, text: string): void => {
    if (device.isFull) throw new Error('QuotaExceededError');
    stored.set(key, text);
  };
  const open = () => {
    const client = createOfflineClient<ListChange>({
      ...options,
      fetch: network,
      token: () => device.token,
      queueStorage: { getItem: (key) => stored.get(key), setItem, removeItem: (key) => stored.delete(key) },
      onConflict: (conflict) => device.conflicts.push(conflict),
      onSent: (change) => device.sent.push((change as ListChange).itemId),
    });
    onTestFinished(() => client.close());
    return client;
  };
  /** Returns a client that has seen a list, and has then started without a network. */
  const offline = async (list: string) => {
    const first = open();
    await first.list(list).all();
    first.close();
    device.isOnline = false;
    return open();
  };
  const reconnect = async ({ queue }: ReturnType<typeof open>): Promise<void> => {
    await queue.flush().catch(() => {});
    device.isOnline = true;
    await queue.flush();
  };
  const view = async (client: Pick<typeof other, 'list'>, items: string): Promise<void> => {
    for (const item of items) {
      await client.list('recent').add(item);
      pass(1);
    }
  };
  const history = async (): Promise<string> =>
    (await other.list('recent').list({ sort: 'added' })).items.map(({ itemId }) => itemId).join('');
  const held = (): Conflict<ListChange>[] => device.conflicts.filter(({ isApplied }) => !isApplied);
  const ports = { store: app.get(StoreConnection).store, clock: systemClock, random: systemRandom };
  const erase = () => lastValueFrom(eraseUser(ports, 'ann', () => serviceContext('test', Infinity)));
  const http = supertest(options.gateways[0]!);
  return { device, stored, other, http, pass, open, offline, reconnect, view, history, held, erase };
}

describe('an object that the application changes in place', () => {
  it.each<[string, (cart: List<Line>) => Promise<{ readonly value: Line | null } | null | undefined>]>([
    ['follow', (cart) => new Promise((resolve) => cart.follow(({ items }) => resolve(items[0])))],
    ['all', async (cart) => (await cart.all())[0]],
    ['list', async (cart) => (await cart.list()).items[0]],
    ['get', (cart) => cart.get('tea')],
    ['move', (cart) => cart.move('tea', 'first')],
  ])('is no conflict if it came from `%s`', async (_, read) => {
    const { other, offline, reconnect, held } = await start();
    await other.list<Line>('cart').set('tea', { quantity: 1 });
    const client = await offline('cart');
    const { value } = (await read(client.list<Line>('cart')))!;
    value!.quantity = 5;
    await client.list<Line>('cart').update('tea', value!);
    await reconnect(client);
    expect([(await other.list<Line>('cart').get('tea'))!.value, held()]).toEqual([{ quantity: 5 }, []]);
  });

  it('does not change a queued change', async () => {
    const { device, other, offline, reconnect } = await start();
    const client = await offline('cart');
    const cart = client.list<Line>('cart');
    const position = { before: 'tea' };
    const written = await cart.set('tea', { quantity: 1 });
    const moved = cart.set('jam', { quantity: 1 }, { position });
    position.before = 'gone';
    written.value!.quantity = 7;
    ((client.queue.status.changes[1] as ListChange).value as Line).quantity = 8;
    await moved;
    await reconnect(client);
    expect((await other.list<Line>('cart').all()).map(({ itemId, value }) => itemId + value!.quantity)).toEqual(['jam1', 'tea1']);
    expect(device.sent).toEqual(['tea', 'jam']);
  });

  it('does not come back in a later update of the plain client', async () => {
    const { other } = await start();
    const cart = other.list<Line>('cart');
    await cart.set('tea', { quantity: 1 });
    const shown: number[] = [];
    cart.follow(({ items }) => shown.push(items[0]!.value!.quantity++));
    await until(() => shown.length === 1);
    await cart.set('jam', { quantity: 1 });
    await until(() => shown.length === 2);
    expect(shown).toEqual([1, 1]);
  });
});

describe('a delayed change to a list with limits', () => {
  it.each([
    ['a', 'd', 'cad'],
    ['cba', '', 'cba'],
    ['dad', '', 'cad'],
  ])('views %s offline and then %s online, with the same result as online', async (first, then, expected) => {
    const { other, offline, reconnect, view, history, held } = await start();
    await view(other, 'abc');
    const client = await offline('recent');
    await view(client, first);
    await reconnect(client);
    await view(other, then);
    expect([await history(), held()]).toEqual([expected, []]);
  });

  it('keeps the order of changes that were made within a millisecond, despite a slow request', async () => {
    const { device, offline, reconnect, history, pass } = await start();
    const client = await offline('recent');
    await Promise.all(['d', 'b', 'c', 'a'].map((item) => client.list('recent').add(item)));
    pass(1);
    device.beforeWrite = () => device.writes.length === 1 && pass(0.01);
    await reconnect(client);
    expect(await history()).toBe('bca');
  });

  it('stays behind a slow change that was sent at once', async () => {
    const { device, open, history, pass } = await start();
    const client = open();
    const recent = client.list('recent');
    await recent.all();
    device.beforeWrite = async () => {
      device.beforeWrite = () => {};
      await recent.add('a');
      pass(0.02);
    };
    await recent.add('b');
    await until(() => device.sent.length === 2);
    // The age counts from the end of the slow change, so it can be zero, and is then omitted.
    expect([await history(), Number(device.writes[1]!.age ?? 0) < 1_200]).toEqual(['ba', true]);
  });

  it('is not held because an earlier change of the queue has evicted its item', async () => {
    const { device, other, offline, reconnect, view, history, held, pass } = await start();
    await view(other, 'abc');
    const client = await offline('recent');
    await view(client, 'defga');
    // The client checks the list again every two seconds.
    device.beforeWrite = () => pass(0.012);
    await reconnect(client);
    expect([await history(), held()]).toEqual(['fga', []]);
  });

  it('is still held if another device has removed its item', async () => {
    const { other, offline, reconnect, view, history, held } = await start();
    await view(other, 'ab');
    const client = await offline('recent');
    await view(client, 'ca');
    await other.list('recent').remove('a');
    await reconnect(client);
    expect([await history(), held()]).toMatchObject(['bc', [{ reason: 'changed', change: { itemId: 'a' } }]]);
  });

  it.each([false, true])('does not evict newer history, and is reported as discarded (restart: %s)', async (restarts) => {
    const { device, other, open, offline, reconnect, view, history, held } = await start();
    let client = await offline('recent');
    await view(client, 'xy');
    await view(other, 'ab');
    if (restarts) client = (client.close(), open());
    await reconnect(client);
    expect(await history()).toBe('yab');
    device.isOnline = false;
    await view(client, 'z');
    await view(other, 'cde');
    await reconnect(client);
    expect([await history(), device.sent, client.queue.status.conflicts]).toEqual(['cde', ['x', 'y'], []]);
    expect(held()).toMatchObject([{ reason: 'rejected', isDiscarded: true, change: { itemId: 'z' } }]);
  });

  it.each(['set', 'update'] as const)('refreshes an item with a `%s` that changes no value', async (method) => {
    const { other, offline, reconnect, pass, held } = await start();
    const theirs = other.list<Line>('cart');
    await theirs.set('tea', { quantity: 1 });
    const client = await offline('cart');
    await theirs.set('tea', { quantity: 2 });
    pass(40);
    await client.list<Line>('cart')[method]('tea', { quantity: 2 });
    pass(10);
    await reconnect(client);
    pass(45);
    const before = await theirs.has('tea');
    pass(10);
    expect([before, await theirs.has('tea'), held()]).toEqual([true, false, []]);
  });

  it('does not make an item older that another device has refreshed since', async () => {
    const { other, offline, reconnect, pass, held } = await start();
    const theirs = other.list<Line>('cart');
    await theirs.set('tea', { quantity: 1 });
    const client = await offline('cart');
    await client.list<Line>('cart').update('tea', { quantity: 2 });
    pass(20);
    const { writtenAt } = await theirs.update('tea', { quantity: 1 });
    await reconnect(client);
    const entry = (await theirs.get('tea'))!;
    expect([entry.value, entry.writtenAt >= writtenAt, held()]).toEqual([{ quantity: 2 }, true, []]);
  });

  it('can be followed by a removal of its item', async () => {
    const { other, offline, reconnect, view, history, held } = await start();
    await view(other, 'ab');
    const client = await offline('recent');
    await view(client, 'a');
    await client.list('recent').remove('a');
    await reconnect(client);
    expect([await history(), held()]).toEqual(['b', []]);
  });

  it('arrives without its age through a proxy whose CORS rules lack the header', async () => {
    const { device, offline, view, history } = await start();
    const client = await offline('recent');
    await view(client, 'ab');
    device.beforeWrite = (headers) => headers['write-age'] && Promise.reject(new TypeError('Failed to fetch'));
    device.isOnline = true;
    for (let runs = 0; runs < 4; runs++) await client.queue.flush().catch(() => {});
    expect(await history()).toBe('ab');
  });
});

it('delayed changes to a list without limits share a batch', async () => {
  const { device, offline, reconnect, pass } = await start();
  const client = await offline('wishes');
  for (const item of 'abc')
    await client
      .list('wishes')
      .add(item)
      .then(() => pass(1));
  await reconnect(client);
  expect(device.writes.map(({ method, age }) => [method, Math.round(Number(age) / MINUTE_MS)])).toEqual([['POST', 3]]);
});

describe.each(['wishes', 'saved', 'seen'])('a drain of `%s` that outlasts its checks', (name) => {
  /** After a restart, sends three adds, a move of `c` and a removal of `a`. `meanwhile` runs before the first add arrives. */
  async function drain(meanwhile: (theirs: List<undefined>, device: { isStalled: boolean }) => unknown, isOpen = true) {
    const { device, other, open, offline, reconnect, pass, held } = await start();
    const theirs = other.list(name);
    // This item expires from `seen` while the device is offline.
    await theirs.add('old');
    pass(50);
    for (const item of 'abc') await theirs.add(item);
    let client = await offline(name);
    const mine = client.list(name);
    for (const item of 'xyz') await mine.add(item, { position: 'last' });
    await Promise.all([mine.move('c', 'first'), mine.remove('a')]);
    if (!isOpen) client = (client.close(), open());
    pass(20);
    device.downloadCount = 0;
    device.beforeWrite = () => device.writes.length === 0 && meanwhile(theirs, device);
    // A check is valid for two seconds.
    device.afterWrite = () => pass(0.04);
    await reconnect(client);
    const items = (await theirs.all()).map(({ itemId }) => itemId).join('');
    return [
      items.replace('old', ''),
      held().map(({ change, reason }) => `${(change as ListChange).itemId} ${reason}`),
      device.downloadCount,
    ];
  }

  it.each([true, false])('downloads the list once (the application has opened it: %s)', async (isOpen) => {
    expect(await drain(() => {}, isOpen)).toEqual(['cbxyz', [], 1]);
  });

  it('holds the removal of an item whose move the stream lacks, but not a move that another device has made too', async () => {
    const move = async (theirs: List<undefined>, device: { isStalled: boolean }): Promise<void> => {
      device.isStalled = true;
      await theirs.move('a', 'last');
      await theirs.move('c', 'first');
    };
    expect(await drain(move)).toEqual(['cbaxyz', ['a changed'], 1]);
  });
});

describe('a write with an age', () => {
  it.each([
    ['put', 'favorites/a', {}],
    ['post', 'favorites', { add: ['a'] }],
    ['put', 'ratings/a', { stars: 1 }],
    ['put', 'bookmarks/a', { secondsWatched: 1 }],
    ['put', 'wishes/a', {}],
    ['post', 'recent', { add: [{ itemId: 'a' }] }],
    ['patch', 'cart/a', { fields: { quantity: 1 }, upsert: true }],
  ] as const)('is rejected if it is older than an erasure: %s %s', async (method, path, body) => {
    const { http, erase, pass } = await start();
    await erase();
    // The cart dates an item back by at most 30 minutes.
    pass(100);
    const write = (minutes: number) =>
      http[method](`/v1/users/ann/${path}`)
        .set('Write-Age', `${minutes * MINUTE_MS}`)
        .send(body);
    expect((await write(101).expect(409)).body).toMatchObject({ code: 'REQUEST_CONFLICT', erasedAt: expect.any(String) });
    await write(99.9).expect(200);
  });

  it('is dropped by the queue if the erasure follows its check', async () => {
    const { device, other, offline, reconnect, erase, pass, held } = await start();
    const client = await offline('wishes');
    for (const item of 'ab') await client.list('wishes').add(item);
    pass(1);
    device.beforeWrite = () => ((device.beforeWrite = () => {}), erase());
    await reconnect(client);
    expect([await other.list('wishes').all(), held()]).toMatchObject([[], [{ isErased: true }, { isErased: true }]]);
  });

  it('says in the response that it was discarded', async () => {
    const { other, http, view } = await start();
    await view(other, 'abc');
    const { body } = await http.put('/v1/users/ann/recent/x').set('Write-Age', '9999999999999999').expect(200);
    expect(body).toMatchObject({ itemId: 'x', isDiscarded: true });
  });

  it.each(['-1', '1.5', 'soon', '1, 2', '1'.repeat(17)])('is invalid if the age is %s', async (age) => {
    const { http } = await start();
    expect((await http.put('/v1/users/ann/recent/a').set('Write-Age', age).expect(400)).body.detail).toContain('Write-Age');
  });
});

describe('a token that a guard rejects with 403', () => {
  it('is replaced, and changes stay queued until it is', async () => {
    const { device, other, open, held } = await start();
    const client = open();
    await client.list('wishes').all();
    device.validToken = 'second';
    await client.list('wishes').add('a');
    for (const _ of ['prompt', 'delayed']) await expect(client.queue.flush()).rejects.toMatchObject({ advice: 'sign-in' });
    device.token = 'second';
    await client.queue.flush();
    expect([await other.list('wishes').has('a'), held()]).toEqual([true, []]);
  });
});

it("changes to a user's own list stay queued while an application's policy denies another person's token", async () => {
  const principalOf: JoinedOptions['principalOf'] = ({ headers }) => ({ kind: 'device', name: headers.authorization!.slice(7) });
  const imports = [TriptychModule.forRoot({ data: undefined!, principalOf }), ListsModule.forFeature(LISTS[2]!)];
  const app = (await withMemoryStore(Test.createTestingModule({ imports })).compile()).createNestApplication({ logger: false });
  await app.listen(0, '127.0.0.1');
  let signedIn = 'bob';
  const stored = new Map<string, string>();
  const client = createOfflineClient({
    gateways: [await app.getUrl()],
    user: 'ann',
    token: () => signedIn,
    queueStorage: { getItem: (key) => stored.get(key), setItem: (key, text) => stored.set(key, text), removeItem() {} },
    onConflict() {},
  });
  onTestFinished(() => (client.close(), app.getHttpServer().closeAllConnections(), app.close()));
  await client.list('wishes').add('a');
  await expect(client.queue.flush()).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
  signedIn = 'ann';
  await client.queue.flush();
  expect(await client.list('wishes').has('a')).toBe(true);
});

describe('if the storage is full', () => {
  it('a change resolves once a gateway has it, in order behind the stored changes', async () => {
    const { device, other, offline } = await start();
    const client = await offline('wishes');
    const wishes = client.list('wishes');
    await wishes.add('a');
    Object.assign(device, { isFull: true, isOnline: true });
    await Promise.all([wishes.add('b'), wishes.add('c'), wishes.remove('a')]);
    expect((await other.list('wishes').all()).map(({ itemId }) => itemId)).toEqual(['b', 'c']);
  });

  it('a change fails while offline, and leaves the change that it would have replaced', async () => {
    const { device, other, offline, reconnect } = await start();
    const client = await offline('cart');
    const cart = client.list<Line>('cart');
    await cart.set('tea', { quantity: 1 });
    device.isFull = true;
    const results = await Promise.allSettled([2, 3].map((quantity) => cart.set('tea', { quantity })));
    expect(results).toMatchObject([2, 3].map(() => ({ reason: { code: 'STORAGE_FAILED' } })));
    await reconnect(client);
    expect((await other.list<Line>('cart').get('tea'))!.value).toEqual({ quantity: 1 });
  });
});
