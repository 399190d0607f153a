import type { IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { TriptychError } from '@app/contracts';
import { EMPTY, NEVER, Observable, of, throwError } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { Id } from '@app/nest/http/schemas';
import { defineEndpoint } from './endpoint.js';
import { type AskOptions, testGateway, type TestGateway } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';

const answers = {
  plain: () => of({ said: 'this' }),
  several: () => of(1, 2, { said: 'the last one' }),
  nothing: () => of(null),
  empty: () => EMPTY,
  refused: () => throwError(() => new TriptychError('ITEM_NOT_FOUND', 'not here', { id: 'x' })),
  broken: () => throwError(() => new Error('a bug')),
  thrown: (): never => {
    throw new TriptychError('LEVEL_UNKNOWN', 'no such level');
  },
  'value-and-error': () =>
    new Observable((subscriber) => (subscriber.next(1), subscriber.error(new TriptychError('LIST_FULL', 'full')))),
  'no-json': () => of({ number: 1n }),
} as const satisfies Record<string, () => Observable<unknown>>;

const common = { tag: 'test', summary: 'For a test', output: z.any(), deadlineMs: 300 } as const;
const answering = defineEndpoint({
  ...common,
  method: 'GET',
  path: 'v1/answers/:id',
  inputs: { path: z.strictObject({ id: Id }) },
  respond: (_services, { path: { id } }) => answers[id as keyof typeof answers](),
});
const repeating = defineEndpoint({
  ...common,
  method: 'POST',
  path: 'v1/things/:id',
  inputs: {
    path: z.strictObject({ id: Id }),
    query: z.strictObject({ times: z.coerce.number().int().min(1).default(2) }),
    body: z.strictObject({ words: z.array(z.string().max(5)) }).default({ words: [] }),
  },
  respond: (_services, { path, query, body }) => of({ ...path, ...query, ...body }),
});

let gateway: TestGateway;
afterEach(() => gateway.close());

describe('a route', () => {
  it.each<[string, string, AskOptions, number, unknown]>([
    ['GET', 'answers/plain', {}, 200, { said: 'this' }],
    ['GET', 'answers/several', {}, 200, { said: 'the last one' }],
    ['GET', 'answers/nothing', {}, 200, null],
    ['GET', 'answers/empty', {}, 500, 'INTERNAL'],
    ['GET', 'answers/refused', {}, 404, 'ITEM_NOT_FOUND'],
    ['GET', 'answers/broken', {}, 500, 'INTERNAL'],
    ['GET', 'answers/thrown', {}, 400, 'LEVEL_UNKNOWN'],
    ['GET', 'answers/value-and-error', {}, 409, 'LIST_FULL'],
    ['GET', 'answers/no-json', {}, 500, 'INTERNAL'],
    ['HEAD', 'answers/plain', {}, 200, undefined],
    ['HEAD', 'answers/refused', {}, 404, undefined],
    ['DELETE', 'answers/plain', {}, 405, 'METHOD_NOT_ALLOWED'],
    ['GET', 'answers/', {}, 404, 'ROUTE_UNKNOWN'],
    ['GET', 'answers/a%20b', {}, 400, 'REQUEST_INVALID'],
    ['GET', 'answers/%', {}, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a', {}, 200, { id: 'a', times: 2, words: [] }],
    ['POST', 'things/', {}, 404, 'ROUTE_UNKNOWN'],
    ['POST', 'things/a?times=3', { body: { words: ['b'] } }, 200, { id: 'a', times: 3, words: ['b'] }],
    ['POST', 'things/a?times=0', {}, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a?times=1&more=2', {}, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a', { body: { words: ['too long'] } }, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a', { body: '{"__proto__": {"words": []}}' }, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a', { body: '{' }, 400, 'REQUEST_INVALID'],
    ['POST', 'things/a', { body: 'x'.repeat(10_000) }, 413, 'BODY_TOO_LARGE'],
  ])('answers %s %s %j with %i', async (method, url, options, status, expected) => {
    gateway = await testGateway({ endpoints: [answering, repeating] });
    const reply = await gateway.ask(method, `/v1/${url}`, options);
    expect([reply.status, typeof expected === 'string' ? reply.body?.code : reply.body]).toEqual([status, expected]);
    expect(reply.headers['trace-id']).toMatch(/^[0-9a-f]{32}$/);
    expect(gateway.logged).toHaveLength(status === 500 ? 1 : 0);
    expect(gateway.counters.counts().inFlight).toBe(0);
  });
});

describe('a device that hangs up', () => {
  /** Counts the subscribers of the endpoint below, which never responds. */
  const waiting = { now: 0, ever: 0 };
  const silent = defineEndpoint({
    ...common,
    method: 'GET',
    path: 'v1/waits',
    inputs: {},
    respond: () =>
      new Observable((subscriber) => {
        waiting.now++;
        waiting.ever++;
        subscriber.add(() => {
          waiting.now--;
        });
        return NEVER.subscribe(subscriber);
      }),
  });

  async function device(requests: string): Promise<Socket> {
    Object.assign(waiting, { now: 0, ever: 0 });
    gateway = await testGateway({ endpoints: [silent, answering] });
    const socket = connect(Number(new URL(await gateway.listen()).port), '127.0.0.1');
    socket.write(requests);
    return socket;
  }
  const get = (url: string): string => `GET /v1/${url} HTTP/1.1\r\nHost: x\r\n\r\n`;

  it('cancels its request; nothing is sent, logged or left behind', async () => {
    const socket = await device(get('waits'));
    await until(() => waiting.now === 1);
    socket.destroy();
    await until(() => waiting.now === 0);
    await until(() => gateway.counters.counts().inFlight === 0);
    expect(gateway.counters.counts()).toEqual({ inFlight: 0, answered: {}, abandoned: 1 });
    expect(gateway.logged).toEqual([]);
  });

  it('cancels all pipelined requests of its connection', async () => {
    const socket = await device(get('waits') + get('waits') + get('waits'));
    await until(() => waiting.now === 3);
    socket.destroy();
    await until(() => waiting.now === 0);
    expect(waiting.ever).toBe(3);
  });

  it('adds one listener per connection, not per request', async () => {
    const socket = await device('');
    const listeners: number[] = [];
    gateway.app
      .getHttpServer()
      .on('request', (request: IncomingMessage) => listeners.push(request.socket.listenerCount('close')));
    for (let count = 1; count <= 5; count++) {
      socket.write(get('answers/plain'));
      await until(() => gateway.counters.counts().answered['2xx'] === count);
    }
    socket.destroy();
    expect(listeners.slice(1)).toEqual(Array(4).fill(listeners[1]));
  });
});
