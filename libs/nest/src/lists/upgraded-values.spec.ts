import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { AS_SERVICE, clientOf, defineList, describeList, followableList } from '@app/services';
import { systemClock } from '@app/time';
import { listApplication } from '../../../../apps/gateway/src/testing/list-application.js';
import { ListsModule } from './lists.module.js';

const map = { kind: 'map', updatable: true, storedAs: 'cart' } as const;
const Line = z.strictObject({ quantity: z.int(), unit: z.string(), note: z.string().optional() });
const upgrade = { quantity: 'count', note: 'text', unit: ({ quantity }: any) => (quantity.toFixed() === '12' ? 'box' : 'piece') };
/** What an old replica declares. */
class Old extends clientOf(defineList('old', { ...map, value: z.object({ count: z.int(), text: z.string().optional() }) })) {}
class Cart extends clientOf(defineList('cart', { ...map, value: Line, upgrade })) {}
class Both extends clientOf(defineList('both', { ...map, value: Line.extend({ count: z.int().optional() }), upgrade })) {}
const user = 'ann';

async function start() {
  const started = await listApplication(ListsModule.forFeature(Old, Cart, Both));
  const [old, cart] = [started.app.get(Old), started.app.get(Cart)];
  const { entry } = await firstValueFrom(old.set({ user, item: 'a', value: { count: 12, text: 'old' } }, AS_SERVICE));
  const valueIn = async (list: string, item = 'a') => (await started.device.list<Record<string, unknown>>(list).get(item))?.value;
  return { ...started, cart, entry, valueIn };
}

it('pages, lookups, streams and followers get an old value upgraded, with its date', async () => {
  const { cart, entry, fakes, device } = await start();
  const upgraded = { ...entry, value: { quantity: 12, unit: 'box', note: 'old' } };
  const follow = followableList(Cart.declaration).readerOf(fakes.store, systemClock, false);
  expect((await firstValueFrom(cart.all({ user }, AS_SERVICE))).items).toEqual([upgraded]);
  expect((await firstValueFrom(cart.lookup({ user, items: ['a'] }, AS_SERVICE))).found).toEqual([upgraded]);
  expect(await firstValueFrom(cart.watch({ user }, AS_SERVICE))).toMatchObject({ entries: [upgraded] });
  expect(
    await firstValueFrom(
      follow(
        user,
        () => fakes.context(),
        () => expect.unreachable(),
      ),
    ),
  ).toEqual([upgraded]);
  expect((await device.list<Record<string, unknown>>('both').all())[0]!.value).toEqual({
    ...upgraded.value,
    count: 12,
    _asRead: { count: 12 },
  });
});

it("old and new replicas see each other's sets and updates", async () => {
  const { device, valueIn } = await start();
  await device.list<Record<string, unknown>>('cart').update('a', { quantity: 2, note: null });
  expect([await valueIn('old'), await valueIn('cart')]).toEqual([{ count: 2 }, { quantity: 2, unit: 'piece' }]);
  await device.list<Record<string, unknown>>('cart').set('a', { quantity: 3, unit: 'kg' });
  expect(await valueIn('old')).toEqual({ count: 3 });
  await device.list<Record<string, unknown>>('old').update('a', { count: 4 });
  expect(await valueIn('cart')).toEqual({ quantity: 4, unit: 'kg' });
});

it.each(['cart', 'both'])('an old device writes its own values to %s, and its updates keep the new field', async (name) => {
  const { device, offline, queued, valueIn } = await start();
  const list = device.list<Record<string, unknown>>(name);
  await list.update('a', { unit: 'kg' });
  await list.update('a', { count: 5 });
  await list.update('a', { count: 6 }, { upsert: true });
  await list.update('b', { count: 12 }, { upsert: true });
  await list.batch({ add: [{ itemId: 'c', value: { count: 3 } }] });
  await offline.list<Record<string, unknown>>(name).all();
  await queued(() => offline.list<Record<string, unknown>>(name).set('d', { count: 4 }));
  expect(await Promise.all(['a', 'b', 'c', 'd'].map((item) => valueIn('cart', item)))).toEqual([
    { quantity: 6, unit: 'kg', note: 'old' },
    { quantity: 12, unit: 'box' },
    { quantity: 3, unit: 'piece' },
    { quantity: 4, unit: 'piece' },
  ]);
});

it.each(['quantity', 'count'])('a value with both names can be sent back with another %s', async (name) => {
  const { app, device, offline, queued, valueIn } = await start();
  const quantity = async () => (await valueIn('cart'))!['quantity'];
  const [entry] = (await firstValueFrom(app.get(Both).all({ user }, AS_SERVICE))).items;
  await firstValueFrom(app.get(Both).set({ user, ...entry!, value: { ...entry!.value!, [name]: 1 } }, AS_SERVICE));
  expect(await quantity()).toBe(1);
  const edited = { ...(await valueIn('both')), [name]: 2 };
  // The second write finds an item that no longer shows which name was edited.
  for (const unit of ['kg', 'g']) await device.list<object>('both').set('a', { ...edited, unit });
  expect(await valueIn('cart')).toEqual({ quantity: 2, unit: 'g', note: 'old' });
  await device.list<object>('both').update('a', { ...(await valueIn('both')), [name]: 3 });
  expect(await quantity()).toBe(3);
  const [copy] = await offline.list<object>('both').all();
  await queued(() => offline.list<object>('both').set('a', { ...copy!.value, [name]: 4 }));
  expect(await quantity()).toBe(4);
});

it.each(['quantity', 'count'])('a value that is sent back without %s gets the field from the other name', async (name) => {
  const { device, valueIn } = await start();
  await device.list<object>('both').set('b', { ...(await valueIn('both')), [name]: undefined });
  expect(await valueIn('cart', 'b')).toEqual({ quantity: 12, unit: 'box', note: 'old' });
});

it('rejects a value that is invalid, or whose two names disagree', async () => {
  const { http } = await start();
  const put = (value: unknown) => http.put('/v1/users/ann/both/a').send({ value });
  for (const value of [{}, null, [], { count: 'x' }, { count: 1, unit: 5 }, { count: 1, other: 1 }, { count: 1, quantity: 2 }])
    await put(value).expect(400);
  const agreeing = { count: 2, quantity: 2, unit: 'kg' };
  expect((await put(agreeing)).body.value).toMatchObject(agreeing);
});

it('reads a value as null if its upgrade fails', async () => {
  const { fakes, valueIn } = await start();
  fakes.list(defineList('other', { kind: 'map', storedAs: 'cart', value: z.object({}) }), { user, item: 'a', value: {} });
  expect(await valueIn('cart')).toBeNull();
});

it('followers and imports notice an upgrade', () => {
  const without = defineList('cart', { ...map, value: Line });
  expect(followableList(Cart.declaration).schema).not.toBe(followableList(without).schema);
  expect(describeList(Cart.declaration).schema).toHaveProperty('x-partial', true);
});

it.each([
  [{ other: 'count' }, 'not in the schema'],
  [{ quantity: 1 }, 'a former name or a function'],
  [{ quantity: 'unit' }, 'must be optional'],
  [{ quantity: 'count', note: 'count' }, 'only one field'],
  [(value: unknown) => value, 'an entry for each field'],
])('defineList rejects the upgrade %o', (invalid, message) => {
  expect(() => defineList('cart', { ...map, value: Line, upgrade: invalid as never })).toThrow(message);
});
