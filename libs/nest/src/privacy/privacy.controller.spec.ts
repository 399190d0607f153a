import { concatMap, lastValueFrom, type Observable, of, throwError, toArray } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { serviceContext, TriptychError } from '@app/contracts';
import { findList, knownLists, recordSource } from '@app/privacy';
import { AS_SERVICE, defineList } from '@app/services';
import { ListsModule } from '../lists/lists.module.js';
import { StoreConnection } from '../store/store-connection.js';
import { testGateway, type TestGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { UserExport } from './privacy-views.js';
import { UserData } from './user-data.js';

const ANN = '/v1/users/ann';
const NOTES = defineList('notes', { kind: 'map', value: z.object({ text: z.string() }) });
const CALL = serviceContext('test', Infinity);
const noQuorum = () => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum'));

async function open(options?: TestGatewayOptions): Promise<TestGateway> {
  const gateway = await testGateway(options);
  onTestFinished(() => gateway.close());
  return gateway;
}

/** Writes to a list that no module declares. Each value has about 1,000 bytes. */
async function fillList({ app }: TestGateway, list: string, count: number): Promise<void> {
  const value = Buffer.from(`\u0001"${'x'.repeat(1_000)}"`);
  for (let at = 0; at < count; at += 200) {
    const items = Array.from({ length: 200 }, (_, index) => ({ item: `item-${at + index}`, value }));
    await lastValueFrom(app.get(StoreConnection).store.addAll({ table: 'user-sets', row: `ann:${list}`, items }, CALL));
  }
}

it('exports and erases everything, including a list that this gateway does not declare', async () => {
  const writer = await open({ imports: [ListsModule.forFeature(NOTES)], genreOf: () => of('Horror') });
  await writer.ask('PUT', `${ANN}/favorites/alien`, { body: { device: 'tv' } });
  await writer.ask('PUT', `${ANN}/bookmarks/alien`, { body: { secondsWatched: 60 } });
  await writer.ask('PUT', `${ANN}/ratings/alien`, { body: { stars: 5 } });
  await writer.ask('PUT', `${ANN}/notes/alien`, { body: { value: { text: 'again' } } });
  const { ask } = await open({ store: writer.store, clock: writer.clock });
  const at = new Date(writer.clock.wallMs()).toISOString();

  const exported = await ask('GET', `${ANN}/export`);
  expect(exported.headers['cache-control']).toBe('no-store');
  expect(UserExport.parse(exported.body)).toEqual({
    userId: 'ann',
    exportedAt: at,
    erasedAt: null,
    favorites: [{ filmId: 'alien', addedAt: at, addedFrom: { zone: 'zone-a', device: 'tv' }, genre: 'Horror' }],
    bookmarks: [{ filmId: 'alien', secondsWatched: 60, at }],
    ratings: [{ filmId: 'alien', stars: 5, at }],
    lists: { notes: [{ itemId: 'alien', value: { text: 'again' }, writtenAt: at }] },
    external: {},
  });

  writer.clock.advance(1);
  const erasedAt = new Date(writer.clock.wallMs()).toISOString();
  expect((await ask('POST', `${ANN}/erase`, { body: { dryRun: true } })).status).toBe(400);
  expect(await ask('POST', `${ANN}/erase`)).toMatchObject({ status: 200, body: { userId: 'ann', erasedAt } });
  const empty = { erasedAt, favorites: [], bookmarks: [], ratings: [], lists: { notes: [] } };
  expect((await ask('GET', `${ANN}/export`)).body).toMatchObject(empty);
  expect((await ask('POST', `${ANN}/erase`)).status).toBe(200);
});

it('reads at QUORUM although the request asks for less, and fails instead of leaving out a list', async () => {
  const { ask, store } = await open();
  const list = store.list.bind(store);
  const spy = vi.spyOn(store, 'list');
  spy.mockImplementation((request, context) => (request.table === 'ratings' ? noQuorum() : list(request, context)));
  expect((await ask('GET', `${ANN}/export`, { headers: { consistency: 'ONE' } })).status).toBe(503);
  expect(new Set(spy.mock.calls.map(([{ level }]) => level))).toEqual(new Set(['QUORUM']));
});

it('does not miss an item that is moved to an earlier page during the export', async () => {
  const gateway = await open();
  await fillList(gateway, 'long', 600);
  const { store } = gateway;
  const list = store.list.bind(store);
  const move = { item: 'item-599', operation: { kind: 'move', placement: 'first' } } as const;
  vi.spyOn(store, 'list').mockImplementation((request, context) => {
    if (request.after !== undefined) store.write({ ...request, ...move }, CALL).subscribe();
    return list(request, context);
  });
  expect((await gateway.ask('GET', `${ANN}/export`)).body.lists.long).toHaveLength(600);
});

it('streams a large export, and breaks the connection if a later list cannot be read', async () => {
  const gateway = await open();
  for (const list of 'abcdefghijkl') await fillList(gateway, list, 400);
  const url = `${await gateway.listen()}${ANN}/export`;
  const { lists } = UserExport.parse(await (await fetch(url)).json());
  expect(Object.values(lists).flat()).toHaveLength(4_800);
  const list = gateway.store.list.bind(gateway.store);
  vi.spyOn(gateway.store, 'list').mockImplementation((request, context) =>
    request.row === 'ann:l' ? noQuorum() : list(request, context),
  );
  await expect(fetch(url).then((response) => response.text())).rejects.toThrow(/terminated|fetch failed/);
});

it("includes an application's own data, and does not acknowledge an erasure that the application failed", async () => {
  const { app, ask } = await open();
  const emails = new Map([['ann', 'ann@example.com']]);
  const erase = vi
    .fn<(user: string) => Promise<boolean>>(async (user: string) => emails.delete(user))
    .mockRejectedValueOnce(new Error('down'));
  app.get(UserData).register('newsletter', { export: async (user) => emails.get(user), erase });
  expect((await ask('GET', `${ANN}/export`)).body.external).toEqual({ newsletter: 'ann@example.com' });
  expect((await ask('POST', `${ANN}/erase`)).status).toBe(500);
  expect((await ask('POST', `${ANN}/erase`)).status).toBe(200);
  expect((await ask('GET', `${ANN}/export`)).body.external).toEqual({ newsletter: null });
});

it("reports no success while another application's source is skipped", async () => {
  const { app, ask, store } = await open({ watchesPartitions: true });
  const erased: string[] = [];
  const register = (name: string): void =>
    app.get(UserData).register(name, { export: async () => name, erase: async () => erased.push(name) });
  const favorites = async (): Promise<unknown[]> => (await ask('GET', `${ANN}/favorites`)).body.items;
  await lastValueFrom(
    store.addAll({ table: 'favorites', row: 'ann', items: [{ item: 'alien', value: new Uint8Array(0) }] }, CALL),
  );
  await lastValueFrom(recordSource(store, 'billing/orders', () => CALL));
  register('orders');
  const conflict = { status: 409, text: expect.stringContaining('the user data in billing/orders, so') };
  expect(await ask('GET', `${ANN}/export`)).toMatchObject(conflict);
  expect(await ask('POST', `${ANN}/erase`)).toMatchObject(conflict);
  expect([erased.splice(0), await favorites()]).toMatchObject([['orders'], [{ filmId: 'alien' }]]);

  register('billing/orders');
  expect((await ask('GET', `${ANN}/export`)).body.external).toEqual({ orders: 'orders', 'billing/orders': 'billing/orders' });
  expect((await ask('POST', `${ANN}/erase`)).status).toBe(200);
  expect([erased, await favorites()]).toEqual([['orders', 'billing/orders'], []]);
});

class Smiths {
  mayAccess = (_who: unknown, _action: unknown, group: string): boolean => group === 'smith';
}
const SHELF = { service: defineList('shelf', { kind: 'set', shared: true }), policy: Smiths };
const BOOKS = { service: defineList('books', { kind: 'set', shared: true, storedAs: 'shelf' }), policy: Smiths };

it("runs sources first, so that one can find the user's groups in a list and erase them", async () => {
  const { app, ask } = await open({ imports: [ListsModule.forFeature(defineList('homes', { kind: 'set' }), SHELF)] });
  for (const path of ['ann/homes/smith', 'smith/shelf/emma', 'smith/homes/own']) await ask('PUT', `/v1/users/${path}`);
  const users = app.get(UserData);
  const exported = async () =>
    JSON.parse(
      (
        await lastValueFrom(
          users.exportGroup('smith', AS_SERVICE).pipe(
            concatMap((pieces) => pieces),
            toArray(),
          ),
        )
      ).join(''),
    );
  users.register('homes', {
    export: () => of(null),
    async erase(user) {
      for (const { itemId } of (await ask('GET', `/v1/users/${user}/homes`)).body.items)
        await lastValueFrom(users.eraseGroup(itemId, AS_SERVICE));
    },
  });
  await expect(lastValueFrom(users.erase('@smith', CALL))).rejects.toThrow('not a valid user id');
  await expect(lastValueFrom(users.eraseGroup('smith/shelf', AS_SERVICE))).rejects.toThrow('not a valid group id');
  expect(await exported()).toMatchObject({ groupId: 'smith', erasedAt: null, lists: { shelf: [{ itemId: 'emma' }] } });
  expect((await ask('POST', `${ANN}/erase`)).status).toBe(200);
  expect(await exported()).toMatchObject({ erasedAt: expect.any(String), lists: { shelf: [] } });
  expect((await ask('GET', '/v1/users/smith/export')).body).toMatchObject({ erasedAt: null, lists: { homes: [{}] } });
});

it('a renamed list keeps its items, is erased, and is known to commands by its new name', async () => {
  const before = await open({ imports: [ListsModule.forFeature(NOTES, SHELF, BOOKS)] });
  await before.ask('PUT', `${ANN}/notes/alien`, { body: { value: { text: 'again' } } });
  await before.ask('PUT', '/v1/users/smith/shelf/emma');
  const remarks = defineList('remarks', { kind: 'map', value: z.object({ text: z.string() }), storedAs: 'notes' });
  const { ask, store } = await open({
    store: before.store,
    clock: before.clock,
    imports: [ListsModule.forFeature(remarks, BOOKS)],
  });
  expect((await ask('GET', '/v1/users/smith/books')).body.items).toMatchObject([{ itemId: 'emma' }]);
  expect((await ask('GET', `${ANN}/remarks/alien`)).body.value).toEqual({ text: 'again' });
  expect(findList(await lastValueFrom(knownLists(store, () => CALL)), 'remarks')).toMatchObject({
    name: 'notes',
    schema: { required: ['text'] },
  });
  await ask('POST', `${ANN}/erase`);
  expect((await ask('GET', `${ANN}/remarks`)).body.items).toEqual([]);
  await expect(open({ imports: [ListsModule.forFeature(SHELF, { ...BOOKS, policy: class extends Smiths {} })] })).rejects.toThrow(
    'same policy',
  );
});

it("makes the erasure part of the device's session", async () => {
  const { ask, store } = await open();
  const added = await ask('PUT', `${ANN}/favorites/alien`);
  const erased = await ask('POST', `${ANN}/erase`, { headers: { 'session-token': added.headers['session-token']! } });
  const list = vi.spyOn(store, 'list');
  for (const headers of [added, erased].map((reply) => ({ 'session-token': reply.headers['session-token']! })))
    await ask('GET', `${ANN}/favorites`, { headers });
  const [before, after] = list.mock.calls.filter(([{ table }]) => table === 'favorites').map(([{ seen }]) => seen);
  expect(after).toBeDefined();
  expect(after).not.toEqual(before);
});

it('rejects a retry token from before the erasure', async () => {
  const { ask, store } = await open();
  store.loseNextReply(false);
  const headers = { 'retry-token': (await ask('PUT', `${ANN}/favorites/alien`)).headers['retry-token']! };
  await ask('POST', `${ANN}/erase`);
  expect((await ask('PUT', `${ANN}/favorites/alien`, { headers })).body).toMatchObject({ code: 'RETRY_TOKEN_INVALID' });
  expect((await ask('GET', `${ANN}/favorites`)).body.items).toEqual([]);
});

it.each(['export', 'erase'])('the %s of a group covers a shared list that only an earlier release declared', async (action) => {
  const { app, store } = await open();
  const key = { table: 'user-sets', row: 'smith@retired' };
  await lastValueFrom(store.addAll({ ...key, items: [{ item: 'emma', value: new Uint8Array(0) }] }, CALL));
  Object.assign(app.get(StoreConnection), { servingEngine: () => store });
  const scan = vi.spyOn(store, 'scan').mockImplementationOnce(noQuorum);
  const users = app.get(UserData);
  const result$: Observable<unknown> =
    action === 'erase'
      ? users.eraseGroup('smith', AS_SERVICE).pipe(concatMap(() => store.list({ ...key, limit: 1 }, CALL)))
      : users.exportGroup('smith', AS_SERVICE).pipe(
          concatMap((pieces) => pieces),
          toArray(),
        );
  await expect(lastValueFrom(result$)).rejects.toThrow('no quorum');
  expect(JSON.stringify(await lastValueFrom(result$)).includes('emma')).toBe(action === 'export');
  scan.mockClear();
  await lastValueFrom(result$);
  expect(scan).not.toHaveBeenCalled();
});
