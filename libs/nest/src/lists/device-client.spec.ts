/** Tests `client.list`, with and without the offline queue, against a gateway that has no film routes. */
import type { CallHandler, Provider } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { type ClientOptions, createClient } from '@app/client';
import { type Conflict, createOfflineClient, type ListChange } from '@app/client/offline';
import { serviceContext } from '@app/contracts';
import { eraseUser } from '@app/privacy';
import { defineList } from '@app/services';
import { systemClock, systemRandom } from '@app/time';
import { createTestGateway } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { GatewayModule } from '../../../../apps/gateway/src/gateway.module.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { StoreConnection } from '../store/store-connection.js';
import { ListsModule } from './lists.module.js';

interface Wish {
  readonly note: string;
}

const wishlist = defineList('wishlist', { kind: 'set', value: z.object({ note: z.string() }) });
const pages = defineList('pages', { kind: 'map', value: z.object({ page: z.int() }) });
const value: Wish = { note: 'signed' };
const idsOf = (items: readonly { readonly itemId: string }[]): string => items.map(({ itemId }) => itemId).join('');

const Line = z.object({ count: z.int(), done: z.boolean().default(false), note: z.string().optional() });
type Line = z.input<typeof Line>;
const cart = defineList('cart', { kind: 'map', value: Line, updatable: true });
const shelf = defineList('shelf', { kind: 'set', shared: true });

async function start(accessControl = false, providers: Provider[] = []) {
  const groups = new Set(['smith', 'jones']);
  class Policy {
    mayAccess = (_who: unknown, _action: unknown, group: string): boolean => groups.has(group);
  }
  const imports = [
    GatewayModule.forRoot({ features: [] }),
    ListsModule.forFeature(wishlist, pages, cart, { service: shelf, policy: Policy }),
  ];
  const app = await createTestGateway(Test.createTestingModule({ imports, providers }), { accessControl });
  await app.listen(0, '127.0.0.1');
  const options: ClientOptions = { gateways: [await app.getUrl()], user: 'ann', device: 'phone', token: () => 'ann' };
  const client = createClient(options);
  onTestFinished(async () => {
    client.close();
    app.getHttpServer().closeAllConnections();
    await app.close();
  });
  const ports = { store: app.get(StoreConnection).store, clock: systemClock, random: systemRandom };
  const erase = (subject: string) => lastValueFrom(eraseUser(ports, subject, () => serviceContext('test', Infinity)));
  return {
    erase,
    groups,
    options,
    client,
    wishes: client.list<Wish>('wishlist'),
    progress: client.list<{ page: number }>('pages'),
  };
}

describe('client.list', () => {
  it('writes, reads and follows a set and a map', async () => {
    const { client, wishes, progress } = await start();
    const shown = { wishes: '?', page: -1 as number | undefined, changes: [] as unknown[] };
    wishes.follow(({ items }) => (shown.wishes = idsOf(items)));
    progress.follow(({ items, changes }) => Object.assign(shown, { page: items[0]?.value?.page, changes }));
    await until(() => shown.wishes === '' && shown.page === undefined);
    expect(await wishes.add('a', { value })).toMatchObject({ itemId: 'a', value });
    expect(await wishes.batch({ add: [{ itemId: 'b', value }], remove: ['x'] })).toMatchObject([
      { itemId: 'b', result: 'added', entry: { value } },
      { itemId: 'x', result: 'absent' },
    ]);
    await wishes.move('b', 'first');
    for (const page of [1, 2]) await progress.set('a', { page });
    await until(() => shown.wishes === 'ba' && shown.page === 2);
    expect([shown.changes, client.status.following]).toEqual([[{ type: 'added', itemId: 'a' }], 'live']);
    expect([idsOf(await wishes.all()), await wishes.has('a'), await wishes.get('x')]).toEqual(['ba', true, null]);
    expect([await wishes.clear(), (await progress.list()).total]).toEqual([2, 1]);
    for (const name of ['favorites', 'erase', '../x']) expect(() => client.list(name)).toThrow('not the name of a declared list');
  });

  it('updates and moves the items of a map, and fails a call that a list does not support', async () => {
    const { client, wishes, progress } = await start();
    const lines = client.list<Line>('cart');
    await Promise.all([
      lines.set('a', { count: 1, note: 'x' }),
      lines.set('b', { count: 1 }),
      lines.update('a', { done: true }),
      lines.update('a', { count: 2, note: null }),
      lines.move('b', 'first'),
      lines.set('c', { count: 1 }, { position: { after: 'b' } }),
    ]);
    expect([idsOf(await lines.all()), (await lines.get('a'))!.value]).toEqual(['bca', { count: 2, done: true }]);
    await expect(lines.update('x', { count: 1 })).rejects.toMatchObject({ code: 'ITEM_NOT_FOUND' });
    expect((await lines.update('x', { count: 1 }, { upsert: true })).value).toEqual({ count: 1, done: false });
    const move = { body: { position: 'first', upsert: true } };
    await expect(client.request('PATCH', '/v1/users/ann/cart/a', move)).rejects.toThrow('a move cannot be an upsert');
    await expect(lines.update('a', {})).rejects.toThrow('at least one field');
    await expect(progress.update('a', { page: 1 })).rejects.toThrow('updatable: true');
    const body = { fields: { count: 3 }, position: 'first' };
    await expect(client.request('PATCH', '/v1/users/ann/cart/a', { body })).rejects.toThrow('either fields or position');
    await Promise.all(['a', 'b', 'c'].map((item) => expect(wishes.set(item, value)).rejects.toThrow('wishlist is a set')));
  });

  it('combines calls in order, and fails only the call whose value is invalid', async () => {
    const { client, wishes } = await start();
    const methods: string[] = [];
    client.onStatus((_, activity) => activity && methods.push(activity.request.split(' ')[0]!));
    await Promise.all(['a', 'b', 'c'].map((item) => wishes.add(item, { value: { note: item } })));
    expect(methods).toEqual(['PUT', 'POST']);
    const results = await Promise.allSettled([
      wishes.remove('a'),
      // @ts-expect-error A note is a string.
      wishes.add('d', { value: { note: 7 } }),
      wishes.add('e', { value }),
    ]);
    expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'REQUEST_INVALID' } }, { value: { value } }]);
    expect((await wishes.all()).map((entry) => entry.value!.note)).toEqual(['b', 'c', 'signed']);
  });
});

describe('the offline queue', () => {
  function device(options: ClientOptions) {
    const stored = new Map<string, string>();
    const conflicts: Conflict<ListChange>[] = [];
    const network = { isUp: true, lists: new Set<string>() };
    const open = () => {
      const client = createOfflineClient<ListChange>({
        ...options,
        fetch: (url, init) => {
          network.lists.add(new URL(url).pathname.split('/').slice(3, 5).join('/'));
          return network.isUp ? fetch(url, init as RequestInit) : Promise.reject(new TypeError('offline'));
        },
        queueStorage: {
          getItem: (key) => stored.get(key),
          setItem: (key, text) => stored.set(key, text),
          removeItem: (key) => stored.delete(key),
        },
        onConflict: (conflict) => conflicts.push(conflict),
      });
      onTestFinished(() => client.close());
      return client;
    };
    return { stored, conflicts, network, open };
  }

  it('shows changes offline, and after a restart sends them or holds those that conflict', async () => {
    const { options, wishes, progress } = await start();
    const { conflicts, network, open } = device(options);
    await wishes.add('a', { value });
    for (const item of ['a', 'b']) await progress.set(item, { page: 1 });
    const first = open();
    await Promise.all([first.list('wishlist').all(), first.list('pages').all()]);
    first.close();

    network.isUp = false;
    const second = open();
    await second.list<Wish>('wishlist').add('b', { value, position: 'first' });
    await second.list('wishlist').remove('a');
    for (const page of [5, 6]) for (const item of ['a', 'b']) await second.list<object>('pages').set(item, { page });
    expect(await second.list('wishlist').all()).toMatchObject([{ itemId: 'b', value }]);
    expect(await second.list('pages').getMany(['a', 'b'])).toMatchObject([{ value: { page: 6 } }, { value: { page: 6 } }]);
    expect(second.queue.status.changes).toHaveLength(4);
    second.close();

    await progress.set('b', { page: 9 });
    network.isUp = true;
    const third = open();
    await third.queue.flush();
    const state = async () => [idsOf(await wishes.all()), (await progress.all()).map((entry) => entry.value!.page)];
    expect(await state()).toEqual(['b', [6, 9]]);
    const held = conflicts.filter(({ isApplied }) => !isApplied);
    expect(held).toMatchObject([
      { reason: 'changed', change: { list: 'pages', itemId: 'b', value: { page: 6 } }, theirs: { value: { page: 9 } } },
    ]);
    await third.queue.resolve(held[0]!, 'mine');
    await third.queue.flush();
    expect(await state()).toEqual(['b', [6, 6]]);
    // The favorites, which this gateway lacks, do not keep the status at `connecting`.
    await until(() => third.status.following === 'live');
  });

  it("merges a delayed upsert with another device's creation, and holds it if the item was removed", async () => {
    const { options, client } = await start();
    const { conflicts, network, open } = device(options);
    const [theirs, upsert] = [client.list<Line>('cart'), { upsert: true }];
    await theirs.set('c', { count: 1 });
    const first = open();
    await first.list('cart').all();
    first.close();

    network.isUp = false;
    const second = open();
    const mine = second.list<Line>('cart');
    for (const count of [1, 2]) for (const item of 'abc') await mine.update(item, { count, done: true }, upsert);
    for (const item of 'bc') await mine.update(item, { count: 3, done: true });
    expect((await mine.get('a'))!.value).toEqual({ count: 2, done: true });
    expect(second.queue.status.changes.filter((change) => (change as ListChange).itemId === 'b')).toHaveLength(2);
    second.close();

    await theirs.update('a', { count: 2, note: 'theirs' }, upsert);
    await theirs.remove('c');
    network.isUp = true;
    const { queue } = open();
    await queue.flush();
    expect(conflicts[0]).toMatchObject({ change: { itemId: 'a', upsert: true }, reason: 'unknown', isApplied: true });
    expect(idsOf(await theirs.all())).toBe('ab');
    await queue.resolve(queue.status.conflicts[0]!, 'mine');
    await queue.flush();
    expect((await theirs.all()).map((entry) => entry.value)).toEqual([
      { count: 2, done: true, note: 'theirs' },
      { count: 3, done: true },
      { count: 3, done: true },
    ]);
  });

  it('merges delayed updates with those of another device, and holds only real conflicts', async () => {
    const { options, client } = await start();
    const { conflicts, network, open } = device(options);
    const theirs = client.list<Line>('cart');
    for (const item of 'abcde') await theirs.set(item, { count: 1 });
    const first = open();
    await first.list('cart').all();
    await until(() => first.status.following === 'live');
    first.close();

    network.isUp = false;
    const second = open();
    const mine = second.list<Line>('cart');
    await mine.set('f', { count: 1 });
    for (const item of 'abcdef') await mine.update(item, { count: 2 });
    for (const item of 'bdef') await mine.update(item, { done: true });
    await mine.update('b', { note: 'mine' });
    await mine.move('a', 'last');
    for (const item of 'de') await mine.remove(item);
    expect((await mine.update('a', { count: 3 })).value).toEqual({ count: 3, done: false });
    second.close();

    for (const item of 'abd') await theirs.update(item, { note: 'theirs' });
    await theirs.remove('c');
    network.isUp = true;
    const third = open();
    await third.queue.flush();
    const held = conflicts.filter(({ isApplied }) => !isApplied);
    expect(held.map(({ change }) => change)).toMatchObject([
      { itemId: 'c', type: 'update' },
      { itemId: 'b', fields: { note: 'mine' } },
      { itemId: 'd', type: 'remove' },
    ]);
    await third.list<Line>('cart').update('b', { count: 4 });
    await third.queue.resolve(held[1]!, 'mine');
    await third.queue.flush();
    const all = await theirs.all();
    expect(all.map(({ itemId, value }) => [itemId, ...Object.values(value!)].join())).toEqual([
      'b,4,true,mine',
      'd,2,false,theirs',
      'f,2,true',
      'a,3,false,theirs',
    ]);
    let shown: unknown;
    third.list('cart').follow(({ items }) => (shown = items));
    await expect.poll(() => shown, { timeout: 20_000 }).toEqual(all);
  });

  /** Opens a device that has seen the cart and then lost its network. */
  async function offlineCart(items: string) {
    const { options, client } = await start();
    const { network, open } = device(options);
    const theirs = client.list<Line>('cart');
    for (const item of items) await theirs.set(item, { count: 1 });
    const first = open();
    await first.list('cart').all();
    await until(() => first.status.following === 'live');
    first.close();
    network.isUp = false;
    const second = open();
    const reconnect = async () => {
      second.close();
      network.isUp = true;
      const third = open();
      await third.list('cart').all();
      await third.queue.flush();
      return third;
    };
    const values = async () => (await theirs.all()).map(({ itemId, value }) => [itemId, ...Object.values(value!)].join());
    return { theirs, mine: second.list<Line>('cart'), reconnect, values };
  }

  it.each(['slice', 'toReversed'] as const)("keeps later changes when held ones are resolved with 'mine' (%s)", async (order) => {
    const { theirs, mine, reconnect, values } = await offlineCart('abcde');
    for (const item of 'abe') await mine.set(item, { count: 2, note: 'old' });
    for (const item of 'cd') await mine.update(item, { count: 2, note: 'old' });
    for (const item of 'bde') await mine.update(item, { count: 3 });
    await mine.update('a', { done: true, note: null });
    await mine.set('e', { count: 4 });
    for (const item of 'abcde') await theirs.update(item, { count: 9 });
    const client = await reconnect();
    await client.list<Line>('cart').update('c', { note: 'new' });
    for (const held of client.queue.status.conflicts[order]()) await client.queue.resolve(held, 'mine');
    await client.queue.flush();
    expect(await values()).toEqual(['a,2,true', 'b,3,false,old', 'c,2,false,new', 'd,3,false,old', 'e,4,false']);
    expect(client.queue.status.conflicts).toEqual([]);
  });

  it("keeps later updates when the first of a long queue is resolved with 'mine'", async () => {
    const { theirs, mine, reconnect, values } = await offlineCart('a');
    await mine.update('a', { count: 2, note: 'mine' });
    for (let count = 3; count <= 15; count++) for (const fields of [{ done: true }, { count }]) await mine.update('a', fields);
    await theirs.update('a', { note: 'theirs' });
    const { queue } = await reconnect();
    await queue.resolve(queue.status.conflicts[0]!, 'mine');
    await queue.flush();
    expect(await values()).toEqual(['a,15,true,mine']);
  });

  it('holds an update of an item that was added again, but not of one that was moved', async () => {
    const { theirs, mine, reconnect, values } = await offlineCart('abc');
    for (const fields of [{ count: 2 }, { done: true }]) for (const item of 'ab') await mine.update(item, fields);
    await theirs.remove('a');
    await theirs.set('a', { count: 1, note: 'again' });
    await theirs.move('b', 'last');
    expect((await reconnect()).queue.status.conflicts.map(({ reason }) => reason)).toEqual(['unknown', 'unknown']);
    expect(await values()).toEqual(['c,1,false', 'a,1,false,again', 'b,2,true']);
  });

  it('holds an invalid value and a change to an unknown list, and sends the rest', async () => {
    const { options, wishes } = await start();
    const { conflicts, network, open } = device(options);
    network.isUp = false;
    const client = open();
    await client.list('misspelt').add('a');
    for (const [item, note] of [
      ['a', 'one'],
      ['b', 7],
      ['c', 'two'],
    ] as const)
      await client.list<object>('wishlist').add(item, { value: { note } });
    await until(() => client.queue.status.isDelayed);
    network.isUp = true;
    await client.queue.flush();
    expect(idsOf(await wishes.all())).toBe('ac');
    expect(conflicts.flatMap(({ code }) => code ?? [])).toEqual(['ROUTE_UNKNOWN', 'REQUEST_INVALID']);
  });

  it('serves a person and their groups, requests only those lists, and holds the changes of a removed member', async () => {
    const { groups, options, client } = await start(true);
    const { conflicts, network, open } = device(options);
    network.isUp = false;
    const first = open();
    await first.list('shelf', { group: 'jones' }).add('j');
    await first.list('shelf', { group: 'smith' }).add('s');
    await first.list<Wish>('wishlist').add('w', { value });
    expect(idsOf(await first.list('shelf', { group: 'smith' }).getMany(['s']))).toBe('s');
    expect(() => first.list('shelf', { group: undefined! })).toThrow('not a valid group id');
    first.close();

    groups.delete('jones');
    network.isUp = true;
    const second = open();
    await second.queue.flush();
    const held = conflicts.filter(({ isApplied }) => !isApplied);
    expect(held).toMatchObject([{ code: 'ACCESS_DENIED', change: { list: 'shelf', group: 'jones', itemId: 'j' } }]);
    await expect(second.list('shelf', { group: 'jones' }).all()).rejects.toMatchObject({ status: 403, advice: 'correct' });
    groups.add('jones');
    await second.queue.resolve(held[0]!, 'mine');
    await second.queue.flush();
    const lists = [client.list('wishlist'), client.list('shelf', { group: 'smith' }), client.list('shelf', { group: 'jones' })];
    expect((await Promise.all(lists.map((list) => list.all()))).map(idsOf)).toEqual(['w', 's', 'j']);
    expect([...network.lists].sort()).toEqual(['ann/wishlist', 'jones/shelf', 'smith/shelf']);
  });

  it.each([
    ['ann', ['', '', 'x']],
    ['@smith', ['x', 'x', '']],
    ['ann/wishlist', ['', 'x', 'x']],
  ])('drops the changes that the erasure of %s covers, and sends those to emptied lists', async (subject, expected) => {
    const { erase, options, client } = await start(true);
    const { conflicts, network, open } = device(options);
    const listsOf = (of: typeof client) =>
      [of.list<Wish>('wishlist'), of.list<object>('pages'), of.list('shelf', { group: 'smith' })] as const;
    const addToAll = (of: typeof client, item: string) => {
      const [wishes, progress, shared] = listsOf(of);
      return Promise.all([wishes.add(item, { value }), progress.set(item, { page: 1 }), shared.add(item)]);
    };
    // An erasure from before the device was last online does not count.
    for (const owner of ['ann', '@smith']) await erase(owner);
    await addToAll(client, 'a');
    const first = open();
    await Promise.all(listsOf(first).map((list) => list.all()));
    first.close();
    network.isUp = false;
    const second = open();
    await addToAll(second, 'x');
    second.close();

    for (const list of listsOf(client)) await list.clear();
    await erase(subject);
    network.isUp = true;
    const { queue } = open();
    await queue.flush();
    const dropped = conflicts.filter(({ isApplied }) => !isApplied);
    for (const conflict of dropped) await queue.resolve(conflict, 'mine');
    await queue.flush();
    expect((await Promise.all(listsOf(client).map((list) => list.all()))).map(idsOf)).toEqual(expected);
    expect(dropped.map(({ isErased }) => isErased)).toEqual(expected.filter((ids) => !ids).map(() => true));
    expect(queue.status.conflicts).toEqual([]);
  });

  it.each([
    ['the route', []],
    [
      'the check before an interceptor',
      [{ provide: APP_INTERCEPTOR, useValue: { intercept: (_: unknown, next: CallHandler) => next.handle() } }],
    ],
  ])('drops the changes to an erased group although %s denies its former members', async (_, providers) => {
    const { erase, groups, options, client } = await start(true, providers);
    const { conflicts, network, open } = device(options);
    await erase('@jones');
    const first = open();
    await first.list('wishlist').all();
    network.isUp = false;
    for (const group of groups) await first.list('shelf', { group }).add('x');
    first.close();
    groups.clear();
    for (const subject of ['@smith', '@jones/shelf']) await erase(subject);
    network.isUp = true;
    await open().queue.flush();
    expect(conflicts.map(({ isErased, code }) => isErased ?? code)).toEqual([true, 'ACCESS_DENIED']);
    await expect(client.list('shelf', { group: 'smith' }).all()).rejects.not.toHaveProperty('details.erasedAt');
  });

  it('sends a change to an empty list that was erased before the device followed it', async () => {
    const { erase, options, wishes } = await start();
    const { network, open } = device(options);
    await erase('ann');
    const first = open();
    await new Promise((resolve) => first.list('wishlist').follow(resolve));
    first.close();
    network.isUp = false;
    const second = open();
    await second.list<Wish>('wishlist').add('x', { value });
    second.close();
    network.isUp = true;
    await open().queue.flush();
    expect(idsOf(await wishes.all())).toBe('x');
  });

  it('sends the first change to a list if the device has read another list since the erasure', async () => {
    const { erase, options, progress } = await start();
    const { network, open } = device(options);
    await erase('ann');
    const first = open();
    await first.list('wishlist').all();
    first.close();
    network.isUp = false;
    const second = open();
    await second.list('wishlist').all();
    await second.list<object>('pages').set('x', { page: 1 });
    second.close();
    network.isUp = true;
    await open().queue.flush();
    expect(idsOf(await progress.all())).toBe('x');
  });

  it('discards the copy of a list that only an earlier client opened', async () => {
    const { options, wishes } = await start();
    const { stored, open } = device(options);
    await wishes.add('a', { value });
    const first = open();
    await first.list('wishlist').all();
    first.close();
    expect([...stored.values()].join()).toContain('signed');
    await open().queue.discard();
    expect([...stored.values()].join()).not.toContain('signed');
  });
});
