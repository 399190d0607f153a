/** What does not depend on the kind of list. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import type { ArgumentsHost, HttpException } from '@nestjs/common';
import supertest from 'supertest';
import { ReadinessChecks } from '@triptych-queue/triptych/nest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createClient } from '@app/client';
import { Readiness } from '@app/nest/health/readiness';
import { EventListener } from '../../../apps/gateway/src/testing/event-listener.js';
import { until } from '../../../apps/gateway/src/testing/until.js';
import { type Conventions, engine, HOSTS, startHost } from './list-hosts.js';

const [GENERATED, OWN] = ['/v1/users/ann/wishes', '/own/ann/wishes'];
const authorization = 'Bearer ann';
const newItems = (count: number) => Array.from({ length: count }, (_, at) => ({ itemId: hash('md5', `${at}`) }));
const ownFilter = {
  catch: (error: HttpException, host: ArgumentsHost) => host.getArgByIndex(1).status(error.getStatus()).send({}),
};

describe.each(HOSTS)('on %s', (kind) => {
  async function start(configure?: Conventions['configure']) {
    const host = await startHost(kind, { configure });
    onTestFinished(host.close);
    return { ...host, http: supertest.agent(host.url).set({ authorization }) };
  }

  it('the generated routes sort, sign their cursors, and explain invalid requests', async () => {
    const { http } = await start();
    for (const item of 'abc') await http.put(`${GENERATED}/${item}`).expect(200);
    const { nextCursor } = (await http.get(`${GENERATED}?order=desc&limit=2&cursor=&_=1`).expect(200)).body;
    expect((await http.get(`${GENERATED}?order=desc&cursor=${nextCursor}`)).body).toMatchObject({
      items: [{ itemId: 'a' }],
      total: 3,
    });
    expect((await http.get(`${GENERATED}?cursor=${nextCursor}`)).body.code).toBe('CURSOR_INVALID');
    expect((await http.put(`${GENERATED}/a`).send({ position: 7 }).expect(400)).body.detail).toMatch(/^position: must be/);
    await http.get(GENERATED).unset('authorization').expect(401);
    await http.post(`${GENERATED}?itemId=a`).send({ clear: true }).expect(400);
  });

  it("a batch keeps its token despite the application's filter: in the header if short, and else in the body", async () => {
    const { http, store } = await start((app) => app.useGlobalFilters(ownFilter));
    // Distinct values make the token long on either engine.
    const notes = (count: number) => newItems(count).map(({ itemId }) => ({ itemId, value: { text: itemId, page: 1 } }));
    for (const path of ['/v1/users/ann/notes', '/own/ann/notes'])
      for (const add of [notes(2), notes(200)]) {
        store.loseNextReply(true);
        const { headers, body } = await http.post(path).send({ add }).expect(503);
        expect(['retry-token' in headers, 'retryToken' in body]).toEqual([add.length === 2, add.length > 2]);
        await http.post(path).send({ clear: true }).expect(200);
        await http
          .post(path)
          .set('retry-token', headers['retry-token'] ?? '')
          .send({ add, retryToken: body.retryToken })
          .expect(200);
        expect((await http.get(path)).body.items).toEqual([]);
      }
  });

  it("the device client resumes a long batch of a team's route", async () => {
    const { url, store, fakes } = await start();
    const client = createClient({ gateways: [url], user: 'ann', token: () => 'ann' });
    onTestFinished(() => client.close());
    store.loseNextReply(true);
    await client.request('POST', OWN, { body: { add: newItems(300) } }).catch((error) => error.resume());
    expect(fakes.calls('wishes.writeAll').requests).toMatchObject([
      { pending: undefined },
      { pending: { state: expect.anything() } },
    ]);
  });

  it("a retry that fails at an earlier write keeps its batch's token", async () => {
    const { http, store } = await start();
    const attempt = (token: string, first?: string) =>
      http
        .post(OWN)
        .set('retry-token', token)
        .send({ first, add: newItems(1) });
    store.loseNextReply(true);
    const { headers } = await attempt('').expect(503);
    await http.post(OWN).send({ clear: true }).expect(200);
    store.loseNextReply(true);
    await attempt((await attempt(headers['retry-token']!, 'a').expect(503)).headers['retry-token']!, 'a').expect(200);
    expect((await http.get(OWN)).body.items).toEqual([{ itemId: 'a' }]);
  });

  it('the retry of a route that clears a list and then fills it leaves it filled', async () => {
    const { http, store } = await start();
    const replacement = { clear: true, add: newItems(2) };
    store.loseNextReply(true);
    const { retryToken } = (await http.post(OWN).send(replacement).expect(503)).body;
    await http
      .post(OWN)
      .send({ ...replacement, retryToken })
      .expect(200);
    expect((await http.get(OWN)).body.items).toEqual(replacement.add);
  });

  it('a stream resumes after its last event, and ends when the host shuts down', async () => {
    const { http, url, app, overTime } = await start();
    const first = new EventListener(`${url}${GENERATED}/events`, { authorization });
    await until(() => first.lastId !== undefined);
    first.disconnect();
    await http.put(`${GENERATED}/a`).expect(200);
    const second = new EventListener(`${url}${GENERATED}/events`, { authorization, lastId: first.lastId });
    await until(() => second.events.length > 0);
    await overTime(app.close());
    await until(() => second.ending !== null);
    // Cassandra resumes with the whole list.
    expect([second.events.map(({ event }) => event), second.ending]).toEqual([[engine.attach ? 'list' : 'added'], 'end']);
  });

  it("readiness includes the application's checks", async () => {
    const { http, app } = await start();
    await http.get('/health/ready').expect(200);
    app.get(ReadinessChecks).register('database', () => false);
    expect((await http.get('/health/ready').expect(503)).body.code).toBe('SERVICE_UNREACHABLE');
  });

  // A gateway accepts only JSON.
  if (kind === 'a gateway') return;

  it('a revoked replica says so', async () => {
    const { http, app } = await start();
    Object.assign(app.get(Readiness), { agent: { isRemoved: true, state: { get() {} } } });
    expect((await http.get(GENERATED).expect(503)).body.detail).toContain('revoked');
    expect((await http.get('/health/ready').expect(503)).body.code).toBe('WIRE_HANDSHAKE_REFUSED');
  });

  it('the deadline begins after an upload that the route reads itself', async () => {
    const { url, server, clock } = await start();
    const upload = request(`${url}${OWN}/a/upload`, {
      method: 'POST',
      headers: { authorization, 'content-type': 'multipart/form-data' },
    });
    upload.write('first part');
    const [incoming] = await once(server, 'request');
    await until(() => incoming.readableFlowing === true);
    clock.advance(2_500);
    const [response] = await once(upload.end('last part'), 'response');
    expect(response.resume().statusCode).toBe(201);
  });
});
