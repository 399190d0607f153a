import { firstValueFrom, lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { FakeServices } from '@app/films/testing';
import type { PendingBatch } from '@app/list-store';
import { eraseUser } from '@app/privacy';
import { AS_SERVICE, clientOf, defineList, storedList } from '@app/services';
import { systemClock, systemRandom } from '@app/time';
import { listApplication } from '../../../../apps/gateway/src/testing/list-application.js';
import { StoreConnection } from '../store/store-connection.js';
import { ServicesModule } from '../services/services.module.js';
import { ListsModule } from './lists.module.js';
import type { RouteWrite, WriteHook } from './write-hook.js';

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2027, 0, 1);
const day = (count: number): string => new Date(START_MS + count * DAY_MS).toISOString();
const value = { isRead: false };
const user = 'ann';

class KeepDates implements WriteHook {
  beforeWrite(write: RouteWrite): RouteWrite {
    return write.kind === 'update' ? { ...write, date: 'keep' } : write;
  }
}

/** Starts on day 0, with a date that stands still. The monotonic clock must stop too, because the agreed time advances with it. */
async function start(limits: { keepNewest?: number; expireAfterMs?: number }) {
  vi.useFakeTimers({ toFake: ['Date', 'performance'], now: START_MS });
  onTestFinished(() => void vi.useRealTimers());
  const Note = z.object({ isRead: z.boolean() });
  class Inbox extends clientOf(defineList('inbox', { kind: 'map', value: Note, updatable: true, ...limits })) {}
  const started = await listApplication(ListsModule.forFeature({ service: Inbox, hook: KeepDates }));
  const inbox = started.app.get(Inbox);
  const dates = async () =>
    Object.fromEntries((await firstValueFrom(inbox.all({ user }, AS_SERVICE))).items.map((one) => [one.item, one.writtenAt]));
  const set = (item: string, date?: string) => firstValueFrom(inbox.set({ user, item, value, date }, AS_SERVICE));
  const merge = (items: Record<string, string | undefined>) =>
    firstValueFrom(
      inbox.writeAll({ user, add: Object.entries(items).map(([item, date]) => ({ item, value, date })) }, AS_SERVICE),
    );
  return { ...started, inbox, dates, set, merge };
}

describe.each([{}, { expireAfterMs: 30 * DAY_MS }])('in a list with the limits %j', (limits) => {
  it('a write has its date, unless the item has a later one or the date is in the future', async () => {
    const { inbox, dates, set, merge } = await start(limits);
    await set('a', day(-25));
    await set('b', day(5));
    await merge({ a: day(-28), c: day(-20), d: day(-3) });
    await firstValueFrom(inbox.update({ user, item: 'c', fields: value, date: day(-10) }, AS_SERVICE));
    expect(await dates()).toEqual({ a: day(-25), b: day(0), c: day(-10), d: day(-3) });
  });

  it('a write skips an item with a later date, also when a batch is retried', async () => {
    const { inbox, fakes, set } = await start(limits);
    await set('new', day(-1));
    await set('old', day(-9));
    const [read, date] = [{ isRead: true }, day(-5)];
    const newer = { item: 'new', value, writtenAt: day(-1) };
    for (const write$ of [
      inbox.set({ user, item: 'new', value: read, date, position: 'last' }, AS_SERVICE),
      inbox.update({ user, item: 'new', fields: read, date }, AS_SERVICE),
    ])
      expect((await firstValueFrom(write$)).entry).toEqual(newer);
    await expect(firstValueFrom(inbox.set({ user, item: 'new', value, date, expected: null }, AS_SERVICE))).rejects.toMatchObject(
      { code: 'PRECONDITION_FAILED' },
    );
    const add = ['new', 'old', 'absent'].map((item) => ({ item, value: read, date }));
    const merge = (pending?: PendingBatch) =>
      firstValueFrom(inbox.writeAll({ user, add, ...(pending && { pending }) }, AS_SERVICE));
    fakes.store.loseNextReply(true);
    const { pending } = await merge().then(
      () => expect.unreachable(),
      (error: { pending: PendingBatch }) => error,
    );
    const merged = [newer, ...['old', 'absent'].map((item) => ({ item, value: read, writtenAt: date }))];
    expect((await merge(pending)).results).toEqual(
      merged.map((entry, at) => ({ item: entry.item, result: at < 2 ? 'present' : 'added', entry })),
    );
    expect((await firstValueFrom(inbox.all({ user }, AS_SERVICE))).items).toEqual(merged);
  });

  it('the retry of a batch skips the same items, although the list has changed', async () => {
    const { inbox, fakes, set, dates } = await start(limits);
    await set('gone', day(-1));
    const add = [...'abcdefgh'.split(''), 'gone'].map((item) => ({ item, value, date: day(-5) }));
    fakes.store.loseNextReply(true);
    const { pending } = await firstValueFrom(inbox.writeAll({ user, add }, AS_SERVICE)).then(
      () => expect.unreachable(),
      (error: { pending: PendingBatch }) => error,
    );
    await set('a');
    await firstValueFrom(inbox.remove({ user, item: 'gone' }, AS_SERVICE));
    const { results } = await firstValueFrom(inbox.writeAll({ user, add, pending }, AS_SERVICE));
    expect(results.slice(-2)).toMatchObject([{ result: 'added' }, { item: 'gone', result: 'rejected' }]);
    expect(await dates()).toEqual({ a: day(0), ...Object.fromEntries(add.slice(1, -1).map(({ item }) => [item, day(-5)])) });
  });

  it('a slow clock of the application does not take a date for one in the future', async () => {
    const fakes = new FakeServices(systemClock);
    const slow = Object.assign(Object.create(systemClock), { wallMs: () => Date.now() - DAY_MS });
    const list = storedList(defineList('seen', { kind: 'set', ...limits }), fakes.store, slow);
    const date = new Date(Date.now() - 60_000).toISOString();
    expect((await firstValueFrom(list.add({ user, item: 'a', date }, fakes.context()))).entry.writtenAt).toBe(date);
  });

  it('an update keeps the date if the code or the hook says so', async () => {
    const { inbox, http, fakes, dates, merge } = await start(limits);
    await merge({ a: day(-2), b: day(-1) });
    const update = { user, item: 'a', fields: { isRead: true }, date: 'keep' };
    const { entry } = await firstValueFrom(inbox.update(update, AS_SERVICE));
    expect(entry).toEqual({ item: 'a', value: { isRead: true }, writtenAt: day(-2) });
    const patch = () =>
      http
        .patch('/v1/users/ann/inbox/b')
        .set('write-age', '5000')
        .send({ fields: { isRead: true } });
    fakes.store.loseNextReply(false);
    await patch()
      .set('retry-token', (await patch().expect(503)).headers['retry-token']!)
      .expect(200);
    expect([(await http.get('/v1/users/ann/inbox/b')).body.value, await dates()]).toEqual([
      { isRead: true },
      { a: day(-2), b: day(-1) },
    ]);
    await expect(firstValueFrom(inbox.update({ ...update, upsert: true }, AS_SERVICE))).rejects.toMatchObject({
      code: 'REQUEST_INVALID',
    });
  });

  it('a write is rejected if its date is invalid, or is before an erasure', async () => {
    const { app, fakes, dates, set, merge } = await start(limits);
    for (const write of [
      () => set('a', 'yesterday'),
      () => set('a', '1969-01-01T00:00:00Z'),
      () => merge({ a: day(-1), b: undefined }),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
    const ports = { store: app.get(StoreConnection).store, clock: systemClock, random: systemRandom };
    await lastValueFrom(eraseUser(ports, user, () => fakes.context()));
    vi.setSystemTime(day(2));
    for (const write of [() => set('a', day(-1)), () => merge({ a: day(1), b: day(-1) })])
      await expect(write()).rejects.toMatchObject({ code: 'REQUEST_CONFLICT' });
    await set('c', day(1));
    expect(await dates()).toEqual({ c: day(1) });
  });
});

it('dated items neither evict newer ones nor live longer, and a device cannot give a date', async () => {
  const { http, dates, set, merge } = await start({ keepNewest: 2, expireAfterMs: 30 * DAY_MS });
  await set('new');
  await merge({ expired: day(-31), older: day(-29), old: day(-28) });
  expect(Object.keys(await dates())).toEqual(['new', 'old']);
  vi.setSystemTime(day(3));
  expect(Object.keys(await dates())).toEqual(['new']);
  await http
    .put('/v1/users/ann/inbox/a')
    .send({ value, date: day(0) })
    .expect(400);
});

it('a custom implementation gets no dated write', async () => {
  class Seen extends clientOf(defineList('seen', { kind: 'set' })) {}
  const useValue = { ...storedList(Seen.declaration, new FakeServices(systemClock).store, systemClock) };
  const seen = (await listApplication(ServicesModule.forFeature({ service: Seen, useValue }))).app.get(Seen);
  const item = { item: 'a', date: day(-1) };
  for (const write$ of [seen.add({ user, ...item }, AS_SERVICE), seen.writeAll({ user, add: [item] }, AS_SERVICE)])
    await expect(firstValueFrom<unknown>(write$)).rejects.toMatchObject({ code: 'REQUEST_INVALID' });
  await firstValueFrom(seen.add({ user, item: 'b' }, AS_SERVICE));
  expect((await firstValueFrom(seen.all({ user }, AS_SERVICE))).items).toMatchObject([{ item: 'b' }]);
});

it('a backfill renews nothing: the same items are evicted, and expire', async () => {
  const { inbox, dates, set, merge } = await start({ keepNewest: 3, expireAfterMs: 30 * DAY_MS });
  await merge({ c: day(-1), b: day(-28), a: day(-29) });
  for (const expected of (await firstValueFrom(inbox.all({ user }, AS_SERVICE))).items)
    await firstValueFrom(
      inbox.update({ user, item: expected.item, fields: { isRead: true }, date: 'keep', expected }, AS_SERVICE),
    );
  await set('d');
  expect(Object.keys(await dates())).toEqual(['c', 'b', 'd']);
  vi.setSystemTime(day(3));
  expect(await dates()).toEqual({ c: day(-1), d: day(0) });
});
