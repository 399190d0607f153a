import {
  All,
  Controller,
  type ControllerOptions,
  Delete,
  Module,
  type ModuleMetadata,
  Post,
  Put,
  type Type,
} from '@nestjs/common';
import { RouterModule } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { firstValueFrom, map, throwError } from 'rxjs';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { AdmissionQueue } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { AS_SERVICE, clientOf, defineList } from '@app/services';
import { SimClock } from '@app/time';
import { defineEndpoint } from '../../../../apps/gateway/src/endpoint-api/endpoint.js';
import { TriptychModule } from '../triptych.module.js';
import { memoryConnection } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { ownLists } from '../access/policy.js';
import { isEventStream } from '../http/refusal.js';
import { UserPath } from '../http/schemas.js';
import { ProtectedServices } from '../services/protected-services.js';
import { StoreConnection } from '../store/store-connection.js';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { testGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { ListsModule } from './lists.module.js';

const notInterested = defineList('not-interested', { kind: 'set', value: z.object({ reason: z.string() }) });
class NotInterestedService extends clientOf(notInterested) {}
const notes = defineList('notes', { kind: 'map', value: z.string() });
const seen = defineList('seen', { kind: 'set' });

const SET = '/v1/users/ann/not-interested';
const MAP = '/v1/users/ann/notes';
const value = { reason: 'seen it' };

async function start(options: TestGatewayOptions = {}) {
  const imports = [ListsModule.forFeature(NotInterestedService, notes), ListsModule.forFeature(seen)];
  const gateway = await testGateway({ imports, ...options });
  onTestFinished(() => gateway.close());
  const url = await gateway.listen();
  const http = supertest(url);
  const idsIn = async (path: string): Promise<string[]> =>
    (await http.get(path).expect(200)).body.items.map(({ itemId }: { itemId: string }) => itemId);
  return { ...gateway, url, http, idsIn };
}

describe('the routes of a list', () => {
  it('add, move, page through and remove the items of a set', async () => {
    const { http, idsIn } = await start();
    const { body: entry } = await http.put(`${SET}/a`).send({ value }).expect(200);
    expect(entry).toEqual({ itemId: 'a', value, writtenAt: expect.stringMatching(/Z$/) });
    await http.put(`${SET}/b`).send({ value }).expect(200);
    await http.put(`${SET}/c`).send({ value, position: 'first' }).expect(200);
    await http
      .patch(`${SET}/a`)
      .send({ position: { after: 'b' } })
      .expect(200, entry);
    const { body: first } = await http.get(`${SET}?limit=2`).expect(200);
    expect([first.items.length, await idsIn(`${SET}?cursor=${first.nextCursor}`)]).toEqual([2, ['a']]);
    await http.get(`${MAP}?cursor=${first.nextCursor}`).expect(400);
    await http.get(`${SET}/a`).expect(200, entry);
    await http.delete(`${SET}/a`).expect(204);
    await http.get(`${SET}/a`).expect(404);
    await http.patch(`${SET}/a`).send({ position: 'first' }).expect(404);
    expect(await idsIn(SET)).toEqual(['c', 'b']);
  });

  it('replace the values of a map, and move its items', async () => {
    const { http } = await start();
    for (const note of ['one', 'two']) await http.put(`${MAP}/a`).send({ value: note }).expect(200);
    expect((await http.get(`${MAP}/a`)).body.value).toBe('two');
    await http.put(`${MAP}/a`).send({ value: 'three', position: 'first' }).expect(200);
    await http.patch(`${MAP}/a`).send({ position: 'first' }).expect(200);
  });

  it('need no body for a set without values', async () => {
    const { http } = await start();
    expect(Object.keys((await http.put('/v1/users/ann/seen/a').expect(200)).body)).toEqual(['itemId', 'writtenAt']);
    await http.put('/v1/users/ann/seen/a').send({ value }).expect(400);
  });

  it('reject invalid input', async () => {
    const { http, idsIn } = await start();
    expect(
      (
        await http
          .put(`${SET}/a`)
          .send({ value: { reason: 7 } })
          .expect(400)
      ).text,
    ).toContain('value.reason');
    await http.put(`${SET}/a`).expect(400);
    await http
      .put(`${SET}/a`)
      .send({ value, position: { before: 'a' } })
      .expect(400);
    await http.put('/v1/users/ann:x/not-interested/a').send({ value }).expect(400);
    expect(
      (
        await http
          .put(`${SET}/a`)
          .send({ value: { reason: 'x'.repeat(2_000) } })
          .expect(413)
      ).text,
    ).toContain('limit is 1024');
    expect(await idsIn(SET)).toEqual([]);
  });

  it('write a batch, in which a set keeps an existing value and a map replaces it', async () => {
    const { http, idsIn } = await start();
    const post = async (path: string, body: object) => (await http.post(path).send(body).expect(200)).body;
    await post(SET, { add: ['a', 'b'].map((itemId) => ({ itemId, value })) });
    const other = { reason: 'too long' };
    const add = ['c', 'a'].map((itemId) => ({ itemId, value: other }));
    expect((await post(SET, { add, remove: ['b', 'b', 'x'] })).results).toMatchObject([
      { itemId: 'c', result: 'added', entry: { itemId: 'c', value: other } },
      { itemId: 'a', result: 'present', entry: { value } },
      { itemId: 'b', result: 'removed', entry: { value } },
      { itemId: 'b', result: 'absent' },
      { itemId: 'x', result: 'absent' },
    ]);
    for (const note of ['one', 'two']) await post(MAP, { add: [{ itemId: 'a', value: note }] });
    expect(await post(SET, { clear: true })).toEqual({ removed: 2 });
    expect([await idsIn(SET), (await http.get(`${MAP}/a`)).body.value]).toEqual([[], 'two']);
    const full = Array.from({ length: 500 }, (_, at) => ({ itemId: `${at}`.padEnd(128, 'x'), value: 'x'.repeat(1_022) }));
    expect((await post(MAP, { add: full })).results).toHaveLength(500);
  });

  it('reject a whole batch that has one invalid item', async () => {
    const { http, idsIn } = await start();
    for (const [second, status, cause] of [
      [{ itemId: 'b', value: 7 }, 400, 'add.1.value'],
      [{ itemId: 'a', value: 'two' }, 400, 'has a twice'],
      [{ itemId: 'b', value: 'x'.repeat(2_000) }, 413, 'limit is 1024'],
    ] as const) {
      const response = await http.post(MAP).send({ add: [{ itemId: 'a', value: 'one' }, second] });
      expect([response.status, response.text]).toEqual([status, expect.stringContaining(cause)]);
    }
    await http.post(`${MAP}/`).send({ clear: true }).expect(400);
    expect(await idsIn(MAP)).toEqual([]);
  });

  it('give a batch the priority of a write', async () => {
    const { http, store } = await start();
    const [clear, enter] = [vi.spyOn(store, 'clear'), vi.spyOn(AdmissionQueue.prototype, 'enter')];
    onTestFinished(() => enter.mockRestore());
    await http.post(SET).send({ clear: true }).expect(200);
    expect([enter.mock.lastCall![0], clear.mock.lastCall![1].priority]).toEqual(['write', 'write']);
  });

  it('resume a batch with its retry token, only in its own list', async () => {
    const { http, store, idsIn } = await start();
    const add = [{ itemId: 'a', value }];
    store.loseNextReply(true);
    const { retryToken } = (await http.post(SET).send({ add })).body;
    await http.delete(`${SET}/a`).expect(204);
    await http
      .post('/v1/users/ann/seen')
      .send({ add: [{ itemId: 'a' }], retryToken })
      .expect(400);
    expect((await http.post(SET).send({ add, retryToken }).expect(200)).body.results[0].result).toBe('added');
    expect(await idsIn(SET)).toEqual([]);
  });

  it('use session and retry tokens', async () => {
    const { http, store, idsIn } = await start();
    store.loseNextReply(true);
    const { status, headers } = await http.put(`${SET}/a`).send({ value });
    expect(status).toBeGreaterThan(500);
    const removed = await http.delete(`${SET}/a`).set('Session-Token', headers['session-token']!).expect(204);
    await http.put(`${MAP}/a`).set('Retry-Token', headers['retry-token']!).send({ value: 'x' }).expect(400);
    await http.put(`${SET}/a`).set('Retry-Token', headers['retry-token']!).send({ value }).expect(200);
    expect(await idsIn(SET)).toEqual([]);
    const list = vi.spyOn(store, 'list');
    await http.get(SET).set({ 'Session-Token': removed.headers['session-token']!, Consistency: 'session' }).expect(200);
    expect(list.mock.lastCall![0]).toMatchObject({ row: 'ann:not-interested', level: 'SESSION', seen: expect.any(Uint8Array) });
  });

  it("deny access to another user's list", async () => {
    const { http } = await start({
      accessPolicy: { mayAccess: (_, ...access) => ownLists.mayAccess({ kind: 'device', name: 'bob' }, ...access) },
    });
    for (const path of [SET, `${SET}/a`, `${SET}/events`]) expect((await http.get(path)).body.code).toBe('ACCESS_DENIED');
    await http.put(`${SET}/a`).send({ value }).expect(403);
    await http.patch(`${SET}/a`).send({ position: 'first' }).expect(403);
    await http.delete(`${SET}/a`).expect(403);
    for (const body of [{ remove: ['a'] }, { clear: true }]) await http.post(SET).send(body).expect(403);
    await http.put('/v1/users/bob/not-interested/a').send({ value }).expect(200);
  });

  it('stream changes, count as a stream, and resume after the last event', async () => {
    const { http, url, store, admission } = await start();
    await http.put(`${SET}/a`).send({ value });
    const first = new EventListener(`${url}${SET}/events`);
    await until(() => first.events.length === 1);
    await http.put(`${SET}/b`).send({ value });
    await until(() => first.events.length === 2);
    expect(admission.state().streams.open).toBe(1);
    first.disconnect();
    await http.delete(`${SET}/a`);
    const second = new EventListener(`${url}${SET}/events`, { lastId: first.lastId });
    await until(() => second.events.length === 1);
    second.disconnect();
    await until(() => store.watchers === 0);
    expect([...first.events, ...second.events]).toMatchObject([
      { event: 'list', data: { items: [{ itemId: 'a', value, position: expect.any(String) }] } },
      { event: 'added', data: { itemId: 'b', value } },
      { event: 'removed', data: { itemId: 'a' } },
    ]);
    expect(isEventStream({ method: 'GET', url: '/v1/users/ann/ratings/events' })).toBe(false);
  });

  it('are described from the value schema, beside the routes of favorites', async () => {
    const { paths, components } = (await (await start()).http.get('/docs/json').expect(200)).body;
    const { schemas } = components;
    expect(Object.keys(paths['/v1/users/{userId}/not-interested/{itemId}']).sort()).toEqual(['delete', 'get', 'patch', 'put']);
    expect(Object.keys(paths['/v1/users/{userId}/notes/{itemId}']).sort()).toEqual(['delete', 'get', 'patch', 'put']);
    expect(schemas.NotInterestedEntryBody).toMatchObject({
      required: ['value'],
      properties: { value: { required: ['reason'] } },
    });
    expect(paths['/v1/users/{userId}/notes'].post.operationId).toBe('changeNotesEntries');
    expect(schemas.NotesNewEntry.required).toEqual(['itemId', 'value']);
    expect(schemas.NotesEntry.properties.value).toMatchObject({ type: 'string', nullable: true });
    expect(schemas.WatchNotesEntriesAddedEvent.properties.data.$ref).toMatch(/NotesPlacedEntry$/);
    expect(schemas.AddedEvent.properties.data.$ref).toMatch(/ChangedFavorite$/);
  });
});

describe("an application's own route", () => {
  const moduleWith = (route: MethodDecorator, options: ControllerOptions = { path: 'v1/users' }): Type => {
    @Controller(options)
    class OwnController {
      @route
      write(): string {
        return 'mine';
      }
    }
    @Module({ controllers: [OwnController] })
    class OwnModule {}
    return OwnModule;
  };

  it.each([
    ['POST /v1/users/:userId/notes', Post(':id/notes/')],
    ['POST /v1/users/:userId/notes', Post('me/notes')],
    ['POST /v1/users/:userId/notes', All(':id/notes')],
    ['PUT /v1/users/:userId/notes/:itemId', Put(':id/notes/:note')],
    ['DELETE /v1/users/:userId/notes/:itemId', Delete(':id/notes/:note')],
  ])('prevents the start if it would receive %s', async (named, route) => {
    await expect(start({ imports: [ListsModule.forFeature(notes, seen), moduleWith(route)] })).rejects.toThrow(
      new RegExp(`OwnController has the route ${named},.*another path.*routes: false`),
    );
  });

  it('may be below a list, below another prefix, or at a list without routes', async () => {
    const prefixed = moduleWith(Post(':userId/notes'));
    const own = [moduleWith(Post(':userId/notes/print')), moduleWith(Post(':userId/seen')), prefixed];
    const router = RouterModule.register([{ path: 'old', module: prefixed }]);
    const { http } = await start({ imports: [ListsModule.forFeature(notes, { service: seen, routes: false }), ...own, router] });
    for (const path of [`${MAP}/print`, '/v1/users/ann/seen', `/old${MAP}`]) await http.post(path).expect(201, 'mine');
    expect((await http.post(MAP).send({ clear: true })).body).toEqual({ removed: 0 });
  });
});

it('an endpoint writes to a list that has no routes', async () => {
  const endpoint = defineEndpoint({
    method: 'POST',
    path: 'v1/users/:userId/watch',
    tag: 'seen',
    summary: 'Marks a film as seen',
    inputs: { path: UserPath },
    output: z.string(),
    deadlineMs: 300,
    respond: (services, { path }) =>
      services
        .of(seen)
        .add({ user: path.userId, item: 'a' })
        .pipe(map(({ entry }) => entry.item)),
  });
  const { http } = await start({ imports: [ListsModule.forFeature({ service: seen, routes: false })], endpoints: [endpoint] });
  expect((await http.post('/v1/users/ann/watch').expect(200)).headers).toHaveProperty('session-token');
  await http.get('/v1/users/ann/seen').expect(404);
});

it('requests the tables at startup until the store has them, and warns once if that takes long', async () => {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const list = vi.spyOn(store, 'list').mockReturnValue(throwError(() => new TriptychError('STORE_TABLE_UNKNOWN', 'not active')));
  const { logged } = await start({ clock, store });
  clock.advance(30_000);
  expect(logged.filter(({ msg }) => msg.includes('declared lists'))).toHaveLength(1);
  list.mockReset();
  clock.advance(30_000);
  expect(list.mock.calls).toMatchObject([[{ table: 'user-sets' }, {}]]);
});

it('leaves the tables inactive if no list is declared', async () => {
  const store = new MemoryListStore(new SimClock());
  const list = vi.spyOn(store, 'list');
  await start({ store, imports: [ListsModule.forFeature()] });
  expect(list).not.toHaveBeenCalled();
});

describe('without a gateway', () => {
  const compile = (...imports: NonNullable<ModuleMetadata['imports']>) =>
    Test.createTestingModule({ imports: [TriptychModule.forRoot({ seeds: [], clusterId: 'test', zone: 'zone-a' }), ...imports] })
      .overrideProvider(StoreConnection)
      .useValue(memoryConnection({ store: new MemoryListStore(new SimClock()), replacements: {} }))
      .compile();

  it('provides the client to every module', async () => {
    @Module({ providers: [{ provide: 'client', inject: [NotInterestedService], useFactory: (client: unknown) => client }] })
    class OtherModule {}
    const app = await compile(ListsModule.forFeature({ service: NotInterestedService, routes: false }), OtherModule);
    onTestFinished(() => app.close());
    const { entry } = await firstValueFrom(
      app.get<NotInterestedService>('client').add({ user: 'ann', item: 'a', value }, AS_SERVICE),
    );
    expect(entry).toMatchObject({ item: 'a', value });
  });

  it('explains that routes must know their caller', async () => {
    const app = (await compile(ListsModule.forFeature(notes))).createNestApplication({ logger: false });
    onTestFinished(() => app.close());
    await expect(app.init()).rejects.toThrow(/principalOf.*routes: false/);
  });

  it('rejects two lists with one name', async () => {
    const lists = [notes, defineList('notes', { kind: 'set' })].map((service) => ({ service, routes: false }));
    await expect(compile(ListsModule.forFeature(...lists))).rejects.toThrow('two services are named "notes"');
  });
});

describe('an updatable map', () => {
  const cart = defineList('cart', { kind: 'map', updatable: true, value: z.object({ count: z.int(), done: z.boolean() }) });
  const RICE = '/v1/users/ann/cart/rice';

  it('resumes an update with its retry token, exports it, and does not restore it after an erasure', async () => {
    const store = new MemoryListStore(new SimClock());
    const { http } = await start({ store, imports: [ListsModule.forFeature(cart)] });
    await http
      .put(RICE)
      .send({ value: { count: 1, done: false } })
      .expect(200);
    const update = () => http.patch(RICE).send({ fields: { count: 2, done: true } });
    store.loseNextReply(false);
    const token = (await update().expect(503)).headers['retry-token']!;
    await http
      .patch(RICE)
      .send({ fields: { count: 3 } })
      .expect(200);
    await update().set('Retry-Token', token).expect(200);
    expect((await http.get('/v1/users/ann/export').expect(200)).text).toContain('{"count":3,"done":true}');
    await http.post('/v1/users/ann/erase').expect(200);
    await update().set('Retry-Token', token);
    await http.get(RICE).expect(404);
  });

  it('counts the values that do not fit the schema, and logs the first', async () => {
    const store = new MemoryListStore(new SimClock());
    const older = await start({ store, imports: [ListsModule.forFeature(defineList('cart', { kind: 'map', value: z.int() }))] });
    await older.http.put(RICE).send({ value: 1 }).expect(200);
    const { http, app, logged } = await start({ store, imports: [ListsModule.forFeature(cart)] });
    for (const _ of [1, 2]) expect((await http.get(RICE)).body.value).toBeNull();
    expect(logged.filter(({ msg }) => msg.includes('does not fit'))).toMatchObject([{ list: 'cart' }]);
    const { services } = app.get(ProtectedServices).registry.statistics();
    expect(services.find(({ service }) => service === 'cart')).toMatchObject({ unreadableValues: 2 });
  });
});
