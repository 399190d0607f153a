import { Controller, Injectable, Module, Param, Put } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { firstValueFrom, map, NEVER, type Observable, Subject } from 'rxjs';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Principal, TriptychError } from '@app/contracts';
import { AS_SERVICE, clientOf, defineList } from '@app/services';
import { FakeServices } from '@app/films/testing';
import { systemClock } from '@app/time';
import { createTestGateway } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import type { SharedListPolicy } from '../access/shared-lists.js';
import { GatewayModule } from '../../../../apps/gateway/src/gateway.module.js';
import { Context } from '../request/context.decorator.js';
import type { RequestContext } from '../request/request-context.js';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { ListsModule } from './lists.module.js';

class Shelf extends clientOf(defineList('shelf', { kind: 'set', shared: true })) {}

@Injectable()
class Families implements SharedListPolicy {
  readonly rights = new Map([
    ['smith ann', ['read', 'write']],
    ['smith bob', ['read', 'write']],
    ['smith kid', ['read']],
    ['ann bob', ['read', 'write']],
  ]);

  mayAccess({ name }: Principal, action: 'read' | 'write', group: string): ReturnType<SharedListPolicy['mayAccess']> {
    return Promise.resolve(this.rights.get(`${group} ${name}`)?.includes(action) === true);
  }
}

@Module({ providers: [Families], exports: [Families] })
class FamiliesModule {}

@Controller('families/:family')
class GiftsController {
  constructor(private readonly shelf: Shelf) {}

  @Put('gifts/:item')
  give(@Param('family') user: string, @Param('item') item: string, @Context() context: RequestContext): Observable<unknown> {
    return this.shelf.add({ user, item }, context).pipe(map(({ entry }) => entry));
  }
}

const SHELF = '/v1/users/smith/shelf';

async function start(accessControl = true) {
  const fakes = new FakeServices(systemClock);
  const lists = ListsModule.forFeature({ service: Shelf, policy: Families, imports: [FamiliesModule] });
  const builder = Test.createTestingModule({ imports: [GatewayModule.forRoot(), lists], controllers: [GiftsController] });
  const app = await createTestGateway(builder, { fakes, accessControl });
  onTestFinished(() => {
    app.getHttpServer().closeAllConnections();
    return app.close();
  });
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  const as = (user: string) => supertest.agent(url).auth(user, { type: 'bearer' });
  const idsIn = async (path: string): Promise<string[]> =>
    (await as('service:test').get(path).expect(200)).body.items.map(({ itemId }: { itemId: string }) => itemId);
  return { app, url, as, idsIn, store: fakes.store, families: app.get(Families) };
}

describe('a shared list', () => {
  it('is read and written as its policy decides, on generated and custom routes', async () => {
    const { url, as, idsIn } = await start();
    await as('ann').put(`${SHELF}/a`).expect(200);
    await as('bob').put('/families/smith/gifts/b').expect(200).expect('session-token', /./);
    await as('kid').get(`${SHELF}/a`).expect(200);
    await as('kid').delete(`${SHELF}/a`).expect(403);
    await as('kid').put('/families/smith/gifts/c').expect(403);
    await supertest(url).get(SHELF).expect(401);
    await as('ann').get('/v1/users/smith/favorites').expect(403);
    expect(await idsIn(SHELF)).toEqual(['a', 'b']);
  });

  it.each(['eve', 'smith'])('denies every route to %s, who is not a member', async (user) => {
    const { as } = await start();
    await as('ann').put(`${SHELF}/a`).expect(200);
    const { paths } = (await as('ann').get('/docs/json')).body as { paths: Record<string, object> };
    const routes = Object.entries(paths).filter(([path]) => path.includes('/shelf'));
    expect(routes.length).toBeGreaterThanOrEqual(3);
    for (const [pattern, item] of routes) {
      const path = pattern.replace('{userId}', 'smith').replace('{itemId}', 'a');
      for (const method of Object.keys(item) as 'get'[]) {
        const body = { patch: { position: 'first' }, post: { remove: ['a'] } }[method as string];
        expect([method, path, (await as(user)[method](path).send(body)).status]).toEqual([method, path, 403]);
      }
      if ('get' in item) await as(user).head(path).expect(403);
    }
  });

  it('keeps sessions and retries for each member', async () => {
    const { as, store, idsIn } = await start();
    store.loseNextReply(true);
    const { headers } = await as('ann').put('/families/smith/gifts/a').expect(503);
    const tokens = { 'retry-token': headers['retry-token']!, 'session-token': headers['session-token']! };
    await as('bob').put(`${SHELF}/a`).set('retry-token', tokens['retry-token']).expect(400);
    await as('bob').delete(`${SHELF}/a`).expect(204);
    await as('ann').put('/families/smith/gifts/a').set(tokens).expect(200);
    expect(await idsIn(SHELF)).toEqual([]);
  });

  it('ends the stream of a removed member before the next change, and denies the reconnect', async () => {
    const { url, as, families } = await start();
    const [bob, kid] = ['bob', 'kid'].map(
      (user) => new EventListener(`${url}${SHELF}/events`, { authorization: `Bearer ${user}` }),
    );
    await until(() => bob!.events.length === 1 && kid!.events.length === 1);
    families.rights.delete('smith bob');
    await as('ann').put(`${SHELF}/secret`).expect(200);
    await until(() => bob!.ending === 'end' && kid!.events.length === 2);
    expect(bob!.events.map(({ event }) => event)).toEqual(['list']);
    await as('bob').get(`${SHELF}/events`).set({ accept: 'text/event-stream', 'last-event-id': bob!.lastId! }).expect(403);
  });

  it('is not revealed to a removed member by a cache or a condition', async () => {
    const { as, families } = await start();
    await as('bob').put(`${SHELF}/a`).expect(200);
    const { headers } = await as('bob').get(`${SHELF}/a`).expect('cache-control', 'private, no-cache');
    await as('bob').get(`${SHELF}/a`).set('if-none-match', headers['etag']!).expect(304);
    families.rights.delete('smith bob');
    const denied = await as('bob').get(`${SHELF}/a`).set('if-none-match', headers['etag']!).expect(403);
    expect(denied.headers['etag']).toBeUndefined();
    await as('bob').delete(`${SHELF}/a`).set('if-match', '"another"').expect(403);
  });

  it('is neither exported nor erased with a user, even one who has the id of the group', async () => {
    const { as, idsIn } = await start();
    await as('bob').put('/v1/users/ann/shelf/ours').expect(200);
    for (const user of ['ann', 'bob']) {
      expect((await as(user).get(`/v1/users/${user}/export`).expect(200)).body.lists).toEqual({});
      await as(user).post(`/v1/users/${user}/erase`).expect(200);
    }
    expect(await idsIn('/v1/users/ann/shelf')).toEqual(['ours']);
  });

  it.each([
    ['returns a value other than true', () => 'yes', 403],
    ['throws', () => Promise.reject(new Error('a bug')), 500],
    ['is unavailable', () => Promise.reject(new TriptychError('SERVICE_UNREACHABLE', 'down')), 503],
  ])('is not written if the policy %s', async (_, verdict, status) => {
    const { as, families, idsIn } = await start();
    vi.spyOn(families, 'mayAccess').mockImplementation(verdict as never);
    await as('ann').put(`${SHELF}/a`).expect(status);
    expect(await idsIn(SHELF)).toEqual([]);
  });

  it('gives up on the policy at the deadline, and checks again whether the write was abandoned', async () => {
    const { app, families, idsIn } = await start();
    const context = { traceId: 't', priority: 'write', principal: { kind: 'device', name: 'ann' } } as const;
    const add = (more: { deadlineMs: number }) =>
      firstValueFrom(app.get(Shelf).add({ user: 'smith', item: 'a' }, { ...context, ...more }));
    const verdict$ = new Subject<boolean>();
    vi.spyOn(families, 'mayAccess').mockReturnValueOnce(NEVER).mockReturnValueOnce(verdict$);
    await expect(add({ deadlineMs: systemClock.monotonicMs() + 5 })).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' });
    const scope = { valueFor: () => new Set(), checkWrite: vi.fn<() => void>() };
    const late = add({ deadlineMs: Infinity, ...{ scope } });
    scope.checkWrite.mockImplementation(() => {
      throw new TriptychError('WRITE_EXPIRED', 'the client has disconnected');
    });
    verdict$.next(true);
    await expect(late).rejects.toMatchObject({ code: 'WRITE_EXPIRED' });
    expect(await idsIn(SHELF)).toEqual([]);
  });

  it("answers a policy's lookup of a member, although a concurrent lookup has an invalid name", async () => {
    const { app, as } = await start();
    await as('ann').put(`${SHELF}/bob`).expect(200);
    const lookUp = (name: string) => firstValueFrom(app.get(Shelf).lookup({ user: 'smith', items: [name] }, AS_SERVICE));
    expect(await Promise.allSettled(['bob', 'an anonymous caller'].map(lookUp))).toMatchObject([
      { value: { found: [{ item: 'bob' }] } },
      { reason: { code: 'REQUEST_INVALID' } },
    ]);
  });

  it('is open in a gateway without access control, like every list', async () => {
    const { url, idsIn } = await start(false);
    await supertest(url).put(`${SHELF}/a`).expect(200);
    expect(await idsIn(SHELF)).toEqual(['a']);
  });

  it('needs a policy, which no other list accepts', () => {
    expect(() => ListsModule.forFeature(Shelf)).toThrow('the shared list shelf needs a policy');
    const service = defineList('own', { kind: 'set' });
    expect(() => ListsModule.forFeature({ service, policy: Families })).toThrow('shared: true');
  });
});
