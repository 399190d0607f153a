/** What every list guarantees, on every host, through the generated routes and through a team's own. Ratings have no batches or stream. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { firstValueFrom } from 'rxjs';
import supertest from 'supertest';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { AS_SERVICE, type LIST_NAMES, type ListCalls } from '@app/services';
import { EventListener } from '../../../apps/gateway/src/testing/event-listener.js';
import { until } from '../../../apps/gateway/src/testing/until.js';
import { expelled, HOSTS, type ListHost, startHost } from './list-hosts.js';
import { LISTS } from './tested-lists.js';

const CELLS = LISTS.flatMap((list) => ['v1/users', 'own'].map((routes) => ({ ...list, routes })));
let userCount = 0;

describe.each(HOSTS)('on %s', (kind) => {
  let host: ListHost;
  beforeAll(async () => void (host = await startHost(kind)));
  afterAll(() => host.close());

  describe.each(CELLS)('$name under $routes', ({ name, routes, service, item, write, body }) => {
    let user: string;
    let path: string;
    beforeEach(() => {
      user = `user-${++userCount}`;
      path = `/${routes}/${name === 'shelf' ? `family-of-${user}` : user}/${name}`;
      host.fakes.healed().store.delayMs = 0;
    });

    const ask = (method: 'get' | 'put' | 'patch' | 'post' | 'delete', rest = '', headers = {}, sent?: object) =>
      host.overTime(
        supertest(host.url)
          [method](path + rest)
          .set({ authorization: `Bearer ${user}`, ...headers })
          .send(sent),
      );
    const put = (id: string, headers = {}) => ask('put', `/${id}`, headers, body);
    const ids = async () => (await ask('get')).body.items.map((entry: any) => entry[`${item}Id`]);
    const adding = (...all: string[]) => ({ add: all.map((id) => (item === 'film' ? id : { itemId: id, ...body })) });
    async function listen(as = user) {
      const listener = new EventListener(`${host.url}${path}/events`, { authorization: `Bearer ${as}` });
      onTestFinished(() => listener.disconnect());
      await until(() => listener.events.length > 0 || listener.ending !== null);
      return listener;
    }

    it('the retry of an uncertain write does not bring back a removed item', async () => {
      host.store.loseNextReply(true);
      const { status, headers } = await put('a');
      expect([status, await ids()]).toEqual([503, ['a']]);
      await ask('delete', '/a');
      expect([(await put('a', { 'retry-token': headers['retry-token'] })).status, await ids()]).toEqual([200, []]);
    });

    it("a session passes what it has seen to the store, and is its caller's alone", async () => {
      const session = { 'session-token': (await put('a')).headers['session-token'] };
      expect((await ask('get', '', { ...session, consistency: 'session' })).status).toBe(200);
      expect(host.fakes.calls(`${name}.page`).requests.at(-1)).toMatchObject({ level: 'SESSION', seen: expect.any(Uint8Array) });
      expect((await ask('get', '', { ...session, authorization: 'Bearer service:other' })).body.code).toBe(
        'SESSION_TOKEN_INVALID',
      );
    });

    it('an abandoned or expired write does not begin', async () => {
      const before = host.fakes.calls(`${name}.${write}`).made;
      const json = JSON.stringify(body);
      const head = `HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${user}\r\nContent-Type: application/json`;
      const socket = connect(host.port, '127.0.0.1');
      socket.write(`GET ${path} ${head}\r\n\r\n`);
      await once(socket, 'data');
      socket.write(`PUT ${path}/a ${head}\r\nContent-Length: ${json.length}\r\n\r\n${json}`);
      socket.destroy();
      expect((await put('b', { 'write-expires': host.clock.wallMs() })).body.code).toBe('WRITE_EXPIRED');
      await put('c');
      expect([await ids(), host.fakes.calls(`${name}.${write}`).made - before]).toEqual([['c'], 1]);
    });

    it('obeys conditions', async () => {
      expect([(await put('a', { 'if-match': '*' })).status, await ids()]).toEqual([412, []]);
      expect((await put('a', { 'if-none-match': '*' })).status).toBe(200);
      const { etag } = (await ask('get', '/a')).headers;
      expect((await ask('get', '/a', { 'if-none-match': etag })).status).toBe(304);
      expect((await ask('delete', '/a', { 'if-match': '"other"' })).body.code).toBe('PRECONDITION_FAILED');
      expect([(await ask('delete', '/a', { 'if-match': etag })).status, await ids()]).toEqual([204, []]);
    });

    it.runIf(routes !== 'own')('gives a write no tag, which no condition would match', async () => {
      expect((await put('a')).headers['etag']).toBeUndefined();
    });

    it.runIf(routes !== 'own')('does not mistake the item Events for the stream', async () => {
      await put('Events');
      expect((await ask('get', '/Events')).body[`${item}Id`]).toBe('Events');
    });

    it.runIf(routes !== 'own')('rejects a body that is not declared as JSON', async () => {
      for (const type of ['text/plain', 'application/merge-patch+json']) {
        const sending = supertest(host.url).put(`${path}/a`).auth(user, { type: 'bearer' }).type(type).send(JSON.stringify(body));
        expect([(await sending).status, await ids()]).toEqual([415, []]);
      }
    });

    it.runIf(routes !== 'own')('serves the longest ids', async () => {
      path = path.replace(user, (user = user.padEnd(118, 'u')));
      const id = 'i'.repeat(128);
      expect([(await put(id)).status, await ids()]).toEqual([200, [id]]);
      expect((await put(id, { 'if-none-match': '*' })).status).toBe(412);
      expect((await put(id, { authorization: 'Bearer eve' })).status).toBe(403);
    });

    it.runIf(name === 'notes')('rejects a value with a field that the schema would drop', async () => {
      const value = { text: 'first', page: 1, color: 'red' };
      for (const { status, text } of [
        await ask('put', '/a', {}, { value }),
        await ask('post', '', {}, { add: [{ itemId: 'a', value }] }),
      ])
        expect([status, text, await ids()]).toEqual([400, expect.stringContaining('color'), []]);
    });

    it('denies other callers', async () => {
      const eve = { authorization: 'Bearer eve' };
      const responses = [await ask('get', '', eve), await put('a', eve), await put('a', { ...eve, 'if-match': '*' })];
      expect([responses.map(({ status }) => status), await ids()]).toEqual([[403, 403, 403], []]);
    });

    it('waits for a slow store', async () => {
      host.store.delayMs = 150;
      expect([(await put('a')).status, await ids(), (await ask('get', '/a')).status]).toEqual([200, ['a'], 200]);
    });

    it('fails when a test makes its fake fail', async () => {
      host.fakes.failing(name);
      expect((await put('a')).status).toBe(503);
    });

    it.runIf('update' in service.declaration.methods)('the retry of an uncertain update does not undo a later one', async () => {
      const first = { fields: { text: 'second', page: 2 } };
      await put('a');
      host.store.loseNextReply(true);
      const { headers } = await ask('patch', '/a', {}, first);
      await ask('patch', '/a', {}, { fields: { page: 3 } });
      expect((await ask('patch', '/a', { 'retry-token': headers['retry-token'] }, first)).status).toBe(200);
      expect((await ask('get', '/a')).body.value).toEqual({ text: 'second', page: 3 });
    });

    if (!('watch' in service.declaration.methods)) return;

    it('treats a null member of a position as absent', async () => {
      await put('a');
      await ask('put', '/b', {}, { ...body, position: { before: 'a', after: null } });
      expect(await ids()).toEqual(['b', 'a']);
      await ask('put', '/b', {}, { ...body, position: { before: null, after: 'a' } });
      expect(await ids()).toEqual(['a', 'b']);
      if (routes === 'own') return;
      expect((await ask('patch', '/b', {}, { position: { before: null, after: null } })).status).toBe(400);
    });

    it('the retry of an uncertain batch does not bring back a removed item', async () => {
      host.store.loseNextReply(true);
      const { retryToken } = (await ask('post', '', {}, adding('a', 'b'))).body;
      await ask('delete', '/a');
      expect([(await ask('post', '', {}, { ...adding('a', 'b'), retryToken })).status, await ids()]).toEqual([200, ['b']]);
    });

    it('the retry of an uncertain clear does not remove a newer item', async () => {
      await put('a');
      host.store.loseNextReply(true);
      const { retryToken } = (await ask('post', '', {}, { clear: true })).body;
      await put('b');
      expect([(await ask('post', '', {}, { clear: true, retryToken })).status, await ids()]).toEqual([200, ['b']]);
    });

    it("a stream outlives its request's deadline, and a denied caller gets 403", async () => {
      const { events } = await listen();
      host.clock.advance(2_500);
      await put('a');
      await until(() => events.length > 1);
      expect([events.map(({ event }) => event), (await listen('eve')).status]).toEqual([['list', 'added'], 403]);
    });

    if (name !== 'shelf') return;

    it("a removed member's stream ends without the next event", async () => {
      const listener = await listen();
      expelled.add(user);
      await firstValueFrom(
        host.app.get<ListCalls<object, typeof LIST_NAMES>>(service).add({ user: `family-of-${user}`, item: 'a' }, AS_SERVICE),
      );
      await until(() => listener.ending !== null);
      expect(listener.events.map(({ event }) => event)).toEqual(['list']);
    });
  });
});
