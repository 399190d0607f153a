import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type ErrorCode, TriptychError, type WatchRequest } from '@app/contracts';
import { SessionToken } from '@app/list-store';
import { countingSessionMemory } from '@app/list-store/testing';
import { systemClock } from '@app/time';
import { TEST_SECRETS as SECRETS } from '../testing/create-test-gateway.js';
import { Drain } from '@app/nest/http/drain';
import { openEventId, sealEventId } from '@app/nest/events/event-id';
import { EventListener } from '../testing/event-listener.js';
import { testGateway, type TestGateway } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';

let gateway: TestGateway;
let url: string;
const listeners: EventListener[] = [];
beforeEach(async () => {
  gateway = await testGateway();
  url = await gateway.listen();
});
afterEach(async () => {
  for (const listener of listeners.splice(0)) listener.disconnect();
  await until(() => gateway.store.watchers === 0);
  await gateway.close();
});

const EVENTS = '/v1/users/ada/favorites/events';
function listen(options: ConstructorParameters<typeof EventListener>[1] & { path?: string } = {}): EventListener {
  const listener = new EventListener(url + (options.path ?? EVENTS), options);
  listeners.push(listener);
  return listener;
}
const favorite = (film: string): string => `/v1/users/ada/favorites/${film}`;
const add = (film: string, body?: unknown) => gateway.ask('PUT', favorite(film), body === undefined ? {} : { body });
async function films(cursor = ''): Promise<string[]> {
  const { body } = await gateway.ask('GET', `/v1/users/ada/favorites?limit=500${cursor && `&cursor=${cursor}`}`);
  const page = body.items.map(({ filmId }: { filmId: string }) => filmId);
  return body.nextCursor === null ? page : [...page, ...(await films(body.nextCursor))];
}

/** Adds items of the maximum size until the sockets to the device are full. */
async function fillSockets(): Promise<void> {
  const value = Buffer.from(`\u0001${JSON.stringify({ zone: null, device: 'd'.repeat(8_000) })}`);
  for (let film = 0; gateway.store.watchers === 1; film++) {
    expect(film).toBeLessThan(4_000);
    const request = { table: 'favorites', row: 'ada', item: `large-${film}`, operation: { kind: 'add', value } } as const;
    const context = {
      deadlineMs: Infinity,
      traceId: 't',
      priority: 'write',
      principal: { kind: 'device', name: 'test' },
    } as const;
    gateway.store.write(request, context).subscribe();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

describe('the event stream of a list', () => {
  it('starts with the list, then sends each add, move and remove', async () => {
    await add('heat-1995', { device: 'tv' });
    const device = listen();
    await until(() => device.events.length === 1);
    expect([device.status, device.contentType]).toEqual([200, 'text/event-stream']);
    // Without these headers, a compressing proxy would buffer the events.
    expect(device.headers).toMatchObject({ 'cache-control': 'no-store, no-transform', 'x-accel-buffering': 'no' });
    expect(device.retryMs).toBeGreaterThanOrEqual(500);
    await add('alien-1979');
    await gateway.ask('PATCH', favorite('alien-1979'), { body: { position: 'first' } });
    await gateway.ask('DELETE', favorite('heat-1995'));
    await until(() => device.events.length === 4);
    expect(device.received).toEqual(['list heat-1995', 'added alien-1979', 'moved alien-1979', 'removed heat-1995']);
    const listed = (await gateway.ask('GET', '/v1/users/ada/favorites')).body.items;
    expect(device.events[2]!.data).toEqual({ ...listed[0], position: expect.any(String) });
    expect(device.events[0]!.data.items).toEqual([
      {
        filmId: 'heat-1995',
        addedAt: expect.any(String),
        addedFrom: { zone: 'zone-a', device: 'tv' },
        position: expect.any(String),
      },
    ]);
    expect(device.events.every(({ id }) => id !== null && id.length > 20)).toBe(true);
    expect(device.films).toEqual(['alien-1979']);
  });

  it.each(['header', 'query'] as const)('resumes from the last id in the %s, also through another gateway', async (by) => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    first.disconnect();
    await until(() => gateway.store.watchers === 0);
    await add('b');
    await gateway.ask('DELETE', favorite('a'));
    const other = await testGateway({ store: gateway.store, services: gateway.services });
    const otherUrl = await other.listen();
    const second = new EventListener(
      otherUrl + EVENTS + (by === 'query' ? `?lastEventId=${first.lastId}` : ''),
      by === 'header' ? { lastId: first.lastId } : {},
    );
    await until(() => second.events.length >= 2);
    expect(second.received.sort()).toEqual(['added b', 'removed a']);
    second.disconnect();
    await until(() => gateway.store.watchers === 0);
    await other.close();
  });

  it('resumes immediately if nothing was missed', async () => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    first.disconnect();
    // The clock does not advance here, so the headers must arrive without waiting for an event or a timer.
    const second = listen({ lastId: first.lastId });
    await until(() => second.status !== null);
    await add('b');
    await until(() => second.events.length > 0);
    expect([second.status, second.received]).toEqual([200, ['added b']]);
  });

  it('starts again after a disconnect in the middle of a step, as films shown may be gone by then', async () => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    first.disconnect();
    await until(() => gateway.store.watchers === 0);
    for (const film of ['b', 'c']) await add(film);
    const second = listen({ lastId: first.lastId });
    await until(() => second.events.length === 2);
    second.disconnect();
    const [shown] = second.events;
    await gateway.ask('DELETE', favorite(shown!.data.filmId));
    const third = listen({ lastId: shown!.id ?? first.lastId });
    await until(() => third.events.length > 0);
    expect([second.received, third.received]).toEqual([['added b', 'added c'], ['list a c']]);
  });

  it('sends the whole list if the missed changes are no longer known', async () => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    first.disconnect();
    await add('b');
    gateway.store.forgetSteps();
    const second = listen({ lastId: first.lastId });
    await until(() => second.events.length === 1);
    expect(second.received).toEqual(['list a b']);
  });

  it('sends the whole list for an invalid id or one of another list', async () => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    for (const [path, lastId] of [
      ['/v1/users/bob/favorites/events', first.lastId],
      [EVENTS, 'made-by-hand'],
      [EVENTS, `${first.lastId!.slice(0, -2)}AA`],
    ] as const) {
      const device = listen({ path, lastId });
      await until(() => device.events.length === 1);
      expect(device.events[0]!.event).toBe('list');
    }
  });

  it('prepares long lists one at a time, so that other requests are served in between', async () => {
    for (let film = 0; film < 600; film++) {
      const request = {
        table: 'favorites',
        row: 'ada',
        item: `film-${film}`,
        operation: { kind: 'add', value: Buffer.of(1) },
      } as const;
      gateway.store
        .write(request, { deadlineMs: Infinity, traceId: 't', priority: 'write', principal: { kind: 'device', name: 'test' } })
        .subscribe();
    }
    const devices = [listen(), listen(), listen()];
    await until(() => gateway.store.watchers === 3);
    const served = () => devices.filter(({ events }) => events.length > 0).length;
    for (let turn = 1; turn <= 3; turn++) {
      expect(gateway.clock.step(gateway.clock.monotonicMs())).toBe(true);
      await until(() => served() >= turn);
      expect(served()).toBe(turn);
    }
    expect(devices.map(({ films }) => films.length)).toEqual([600, 600, 600]);
  });

  it('has no time limit without access control', async () => {
    const device = listen();
    await until(() => device.events.length === 1);
    gateway.clock.advance(3_600_000);
    await add('a');
    await until(() => device.events.length === 2);
    expect(device.ending).toBeNull();
  });

  it('sends keep-alive comments while nothing changes', async () => {
    const device = listen();
    await until(() => device.events.length === 1);
    for (let beat = 1; beat <= 3; beat++) {
      gateway.clock.advance(15_000);
      await until(() => device.comments === beat);
    }
    expect(device.events).toHaveLength(1);
  });

  it('checks access and query like every route, and answers HEAD without a stream', async () => {
    expect((await gateway.ask('GET', `${EVENTS}?cursor=x`)).body.code).toBe('REQUEST_INVALID');
    expect((await gateway.ask('HEAD', EVENTS)).headers['content-type']).toBe('text/event-stream');
    const closed = await testGateway({ accessPolicy: { mayAccess: () => false } });
    expect((await closed.ask('GET', EVENTS)).status).toBe(403);
    await closed.close();
  });

  it('reports a temporary failure as an event, after which an EventSource reconnects and resumes', async () => {
    await add('a');
    const first = listen();
    await until(() => first.events.length === 1);
    first.disconnect();
    const refusal = new TriptychError('WATCH_LIMIT', 'too many listen already', { atNode: 1 });
    gateway.store.failNext(refusal);
    const device = listen({ lastId: first.lastId });
    await until(() => device.ending !== null);
    expect([device.status, device.received, device.ending]).toEqual([200, ['unavailable WATCH_LIMIT'], 'end']);
    expect([device.events[0]!.data, device.lastId]).toMatchObject([{ status: 503, atNode: 1 }, first.lastId]);
    expect(device.retryMs).toBeGreaterThanOrEqual(500);
    gateway.store.failNext(refusal);
    expect((await gateway.ask('GET', EVENTS)).status).toBe(503);
    gateway.store.failNext(new TriptychError('REQUEST_INVALID', 'no such row'));
    const lasting = listen();
    await until(() => lasting.status !== null);
    expect(lasting.status).toBe(400);
  });

  it('makes a device wait 30 seconds if a store node of 0.4.0 has rejected its list as too large', async () => {
    gateway.store.failNext(new TriptychError('WATCH_LIMIT', 'the row is too large to watch', { bytes: 8_500_000 }));
    const device = listen();
    await until(() => device.ending !== null);
    expect([device.received, device.retryMs]).toEqual([['unavailable WATCH_LIMIT'], 30_000]);
  });

  it.each<ErrorCode>(['INTERNAL', 'STORE_READ_TIMEOUT'])(
    'reports a server error at the start as an event too: %s',
    async (code) => {
      gateway.store.failNext(new TriptychError(code, 'whatever'));
      const device = listen();
      await until(() => device.ending !== null);
      expect([device.status, device.received]).toEqual([200, [`unavailable ${code}`]]);
      expect(gateway.logged.map(({ err }) => err.code)).toEqual(code === 'INTERNAL' ? ['INTERNAL'] : []);
    },
  );

  it('is refused immediately if the gateway reaches no quorum, so that the device tries another', async () => {
    const cutOff = await testGateway({
      obstacle: () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few', { needed: 2, alive: 1 }),
    });
    const device = new EventListener((await cutOff.listen()) + EVENTS);
    await until(() => device.events.length > 0);
    device.disconnect();
    expect([device.status, device.received]).toEqual([200, ['unavailable STORE_QUORUM_UNAVAILABLE']]);
    expect((await cutOff.ask('GET', EVENTS)).status).toBe(503);
    await cutOff.close();
  });

  it("starts with at least what the device's session has seen, if a quorum has it", async () => {
    const token = (await add('a')).headers['session-token']!;
    const asked: WatchRequest[] = [];
    const watch = gateway.store.watch.bind(gateway.store);
    gateway.store.watch = (request, context) => {
      asked.push(request);
      return watch(request, context);
    };
    const device = listen({ session: token });
    await until(() => device.events.length === 1);
    const row = { table: 'favorites', row: 'ada' };
    expect(asked).toEqual([
      { ...row, atLeast: SessionToken.open(token, 'anonymous', SECRETS, countingSessionMemory).seenOf(row) },
    ]);
  });

  it('leaves nothing behind when the device disconnects', async () => {
    const before = gateway.clock.pending;
    const device = listen();
    await until(() => device.events.length === 1);
    expect(gateway.store.watchers).toBe(1);
    device.disconnect();
    await until(() => gateway.store.watchers === 0);
    expect(gateway.clock.pending).toBe(before);
    await add('a');
    expect(gateway.logged).toEqual([]);
  });

  it('does not buffer without limit for a device that stops reading, and sends what it missed later', async () => {
    const before = gateway.clock.pending;
    const device = listen({ reads: false });
    await until(() => gateway.store.watchers === 1);
    await fillSockets();
    for (let film = 0; film < 10; film++) await gateway.ask('DELETE', favorite(`large-${film}`));
    await add('late');
    expect(gateway.store.watchers).toBe(0);
    device.read();
    await until(() => gateway.store.watchers === 1 && device.films.includes('late'));
    expect(device.films).toEqual(await films());
    device.disconnect();
    await until(() => gateway.store.watchers === 0);
    expect(gateway.clock.pending).toBe(before);
  });

  it('ends cleanly when the gateway stops, and immediately for new requests', async () => {
    const drain = new Drain(systemClock, { graceMs: 50, timeoutMs: 2_000 });
    const { app } = await testGateway({ store: gateway.store, drain });
    await app.listen(0, '127.0.0.1');
    const own = `http://127.0.0.1:${(app.getHttpServer().address() as AddressInfo).port}`;
    const device = new EventListener(own + EVENTS);
    await until(() => device.events.length === 1);
    let isDrained = false;
    const beganMs = performance.now();
    drain.begin(app.getHttpServer(), () => (isDrained = true));
    await until(() => device.ending !== null && isDrained);
    expect(device.ending).toBe('end');
    expect(performance.now() - beganMs).toBeLessThan(1_500);
    expect(gateway.store.watchers).toBe(0);
    await app.close();
  });
});

describe('an event id', () => {
  const row = { table: 'favorites', row: 'ada' };
  const secrets = [{ id: 'k', key: Buffer.alloc(32, 1) }];

  it('is valid only for its list and principal', () => {
    const id = sealEventId(Buffer.from('seen'), row, 'anonymous', secrets)!;
    expect(openEventId(id, row, 'anonymous', secrets)).toEqual(Buffer.from('seen'));
    expect(openEventId(id, { ...row, row: 'bob' }, 'anonymous', secrets)).toBeUndefined();
    expect(openEventId(id, row, 'mallory', secrets)).toBeUndefined();
    expect(openEventId(id, row, 'anonymous', [{ id: 'k', key: Buffer.alloc(32, 2) }])).toBeUndefined();
  });

  it('is omitted if it would be too long for a header', () => {
    expect(sealEventId(Buffer.alloc(3_000), row, 'anonymous', secrets)).not.toBeNull();
    expect(sealEventId(Buffer.alloc(3_100), row, 'anonymous', secrets)).toBeNull();
  });
});
