import { connect, type Socket } from 'node:net';
import { PROBLEM_JSON } from '@app/http';
import { gatewayAdmission, gatewayLimit } from '@app/circuit';
import { defer, NEVER } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineEndpoint, type Endpoint } from '../../../../apps/gateway/src/endpoint-api/endpoint.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { type GatewayAdmissionPolicy, isPrefetch, defaultAdmission } from './admission.js';
import { EVENT_STREAM_POLICY } from '../events/event-stream.js';

let gateway: TestGateway;
let port: number;
let questionsBegun = 0;
const devices: Socket[] = [];
afterEach(async () => {
  for (const device of devices.splice(0)) device.destroy();
  await gateway.close();
});

const line = { length: 2, standingLength: 2, burstWaitMs: 100, standingWaitMs: 100 };
/** A policy that serves one request at a time, and queues two per priority. */
const NARROW: GatewayAdmissionPolicy = {
  ...defaultAdmission,
  queue: {
    limit: { ...gatewayLimit, initial: 1, min: 1, max: 1 },
    lines: { write: line, read: line, prefetch: line },
    lowerEvery: 10,
  },
};

async function open(policy: Partial<GatewayAdmissionPolicy> = {}, endpoints?: readonly Endpoint[]): Promise<void> {
  gateway = await testGateway({ admission: { ...NARROW, ...policy }, endpoints });
  gateway.store.delayMs = 1_000;
  questionsBegun = 0;
  port = Number(new URL(await listening()).port);
}
const listening = async (): Promise<string> => {
  await gateway.app.listen(0, '127.0.0.1');
  return gateway.app.getUrl();
};

/** Sends a request. `text` is what has been received so far. */
function device(head: string, headers = '', body = ''): { readonly socket: Socket; text: string } {
  const socket = connect(port, '127.0.0.1');
  const answer = { socket, text: '' };
  socket.setEncoding('utf8').on('data', (text) => (answer.text += text));
  socket.on('error', () => {});
  socket.write(`${head} HTTP/1.1\r\nHost: x\r\n${headers}\r\n${body}`);
  devices.push(socket);
  return answer;
}
const READ = 'GET /v1/users/ada/favorites';
const WRITE = 'PUT /v1/users/ada/favorites/alien-1979';
const EVENTS = 'GET /v1/users/ada/favorites/events';
const QUESTION = 'POST /v1/question';
/** An endpoint that never responds. Its deadline is 50 ms. */
const question = defineEndpoint({
  method: 'POST',
  path: 'v1/question',
  tag: 'test',
  summary: 'For a test',
  inputs: {},
  output: z.strictObject({}),
  deadlineMs: 50,
  respond: () => defer(() => (questionsBegun++, NEVER)),
});
const state = () => gateway.admission.state();
const waiting = () => Object.values(state().lines).map((of) => of.waiting);
const status = (answer: { text: string }) => Number(answer.text.slice(9, 12));

describe('an overloaded gateway', () => {
  it('queues a few requests and refuses the rest with 503, a code and Retry-After', async () => {
    await open();
    device(READ);
    await until(() => state().inFlight === 1);
    for (let i = 0; i < 2; i++) device(READ);
    await until(() => state().lines.read.waiting === 2);
    const refused = device(READ);
    await until(() => refused.text.includes('}'));
    const [head = '', body = ''] = refused.text.split('\r\n\r\n');
    expect(head).toContain('503 Service Unavailable');
    expect(head.toLowerCase()).toContain(`content-type: ${PROBLEM_JSON}`);
    expect(Number(/retry-after: (\d)\r/i.exec(head)?.[1])).toBeOneOf([1, 2, 3]);
    expect(head.toLowerCase()).toContain('trace-id:');
    expect(head.toLowerCase()).toContain('cache-control: no-store');
    expect(JSON.parse(body)).toMatchObject({ code: 'GATEWAY_OVERLOADED', status: 503, priority: 'read', why: 'line-full' });
    expect(gateway.logged).toEqual([]);
  });

  it('refuses requests that waited too long before they reach the store', async () => {
    await open();
    device(READ);
    await until(() => state().inFlight === 1);
    const late = device(READ);
    await until(() => state().lines.read.waiting === 1);
    gateway.clock.advance(100);
    await until(() => status(late) === 503);
    expect(late.text).toContain('"why":"waited"');
    expect([state().inFlight, gateway.clock.pending]).toEqual([1, 1]);
  });

  it('serves writes before reads, and reads before prefetches', async () => {
    await open();
    device(READ);
    await until(() => state().inFlight === 1);
    const prefetch = device(READ, 'Priority: u=5, i\r\n');
    await until(() => waiting().join() === '0,0,1');
    const read = device(READ);
    await until(() => waiting().join() === '0,1,1');
    const write = device(WRITE, 'Priority: u=7\r\nContent-Length: 0\r\n');
    await until(() => waiting().join() === '1,1,1');
    gateway.store.delayMs = 0;
    // The store's one-second delay now affects only the request in flight, not the queued requests. Cancel that request.
    const [first] = devices;
    first!.destroy();
    await until(() => status(write) > 0 && status(read) > 0 && status(prefetch) > 0);
    expect([status(write), status(read), status(prefetch)]).toEqual([200, 200, 200]);
    expect(Object.values(state().lines).map(({ admitted }) => admitted)).toEqual([1, 2, 1]);
  });

  it('releases the permit however the response ends', async () => {
    await open({ queue: { ...NARROW.queue, limit: { ...NARROW.queue.limit, initial: 8, min: 8, max: 8 } } });
    const left = device(READ);
    const refused = [
      device('GET /v1/users/ada/favorites?limit=nonsense'),
      device(WRITE, 'Content-Type: application/json\r\nContent-Length: 3\r\n', 'no!'),
    ];
    const unknown = device('GET /v1/films/no-such-film');
    await until(() => state().inFlight === 2 && refused.every((answer) => status(answer) === 400));
    left.socket.destroy();
    await until(() => state().inFlight === 1);
    gateway.clock.advance(1_000);
    await until(() => status(unknown) === 404);
    await until(() => state().inFlight === 0 && gateway.counters.counts().inFlight === 0);
    expect(waiting()).toEqual([0, 0, 0]);
  });

  it('gives no permit to a request still being received', async () => {
    await open();
    const slow = device(WRITE, 'Content-Type: application/json\r\nContent-Length: 20\r\n', '{');
    await until(() => gateway.counters.counts().inFlight === 1);
    gateway.store.delayMs = 0;
    const quick = device(READ);
    await until(() => status(quick) === 200);
    slow.socket.write('"position":"first"}');
    await until(() => status(slow) === 200);
    expect(state().inFlight).toBe(0);
  });

  it('does not start a queued request if its connection closes', async () => {
    await open();
    const both = device(READ);
    await until(() => state().inFlight === 1);
    both.socket.write(`${READ}/events HTTP/1.1\r\nHost: x\r\n\r\n`);
    await until(() => state().lines.read.waiting === 1);
    both.socket.destroy();
    await until(() => gateway.counters.counts().inFlight === 0);
    expect([state().inFlight, waiting(), state().streams.open, gateway.store.watchers]).toEqual([0, [0, 0, 0], 0, 0]);
  });

  it('returns the retry token of a refused write, whether refused at once or after waiting', async () => {
    await open({
      queue: { ...NARROW.queue, lines: { write: { ...line, length: 1, standingLength: 1 }, read: line, prefetch: line } },
    });
    device(READ);
    await until(() => state().inFlight === 1);
    const waits = device(WRITE, 'Retry-Token: one\r\nContent-Length: 0\r\n');
    await until(() => state().lines.write.waiting === 1);
    const refused = device(WRITE, 'Retry-Token: two\r\nContent-Length: 0\r\n');
    await until(() => status(refused) === 503);
    gateway.clock.advance(line.burstWaitMs);
    await until(() => status(waits) === 503);
    expect([waits, refused].map(({ text }) => /retry-token: (\w+)/i.exec(text)?.[1])).toEqual(['one', 'two']);
  });

  it('answers an EventSource with 200 and an event that says when to reconnect', async () => {
    await open();
    device(READ);
    await until(() => state().inFlight === 1);
    const accept = 'Accept: text/event-stream\r\n';
    const waits = device(EVENTS, accept);
    device(READ);
    await until(() => state().lines.read.waiting === 2);
    const [refused, other] = [device(EVENTS, accept), device(EVENTS)];
    await until(() => refused.text.includes('}') && status(other) === 503);
    gateway.clock.advance(line.burstWaitMs);
    await until(() => waits.text.includes('}'));
    for (const [{ text }, why] of [
      [refused, 'line-full'],
      [waits, 'waited'],
    ] as const) {
      const [head = '', body = ''] = text.split('\r\n\r\n');
      expect(head).toContain('200 OK');
      expect(head.toLowerCase()).toContain('content-type: text/event-stream\r');
      const [, seconds, problem = ''] = /^retry: (\d)000\n\nevent: unavailable\ndata: (.+)\n\n$/.exec(body) ?? [];
      expect(Number(seconds)).toBeOneOf([1, 2, 3]);
      expect(JSON.parse(problem)).toMatchObject({ code: 'GATEWAY_OVERLOADED', status: 503, why });
    }
  });

  it('treats POST routes as reads', async () => {
    await open({}, [question]);
    device(QUESTION, 'Content-Length: 0\r\n');
    await until(() => state().inFlight === 1);
    expect(Object.values(state().lines).map(({ admitted }) => admitted)).toEqual([0, 1, 0]);
  });

  it.each([
    ["does not lower its limit because of devices with deadlines shorter than the route's", 20, 20],
    ['lowers its limit when routes exceed their own deadline', 1_000, 18],
  ])('%s', async (_, patienceMs, limit) => {
    await open({ queue: { ...NARROW.queue, limit: { ...gatewayLimit, initial: 20, min: 1, max: 20 } } }, [question]);
    gateway.clock.advance(gatewayLimit.windowMs);
    const asked = Array.from({ length: 20 }, () => device(QUESTION, `Deadline-Ms: ${patienceMs}\r\nContent-Length: 0\r\n`));
    // Wait for the handlers. An admitted POST gets 503 instead of 504 if its deadline passes before its handler starts.
    await until(() => questionsBegun === 20);
    gateway.clock.advance(50);
    await until(() => asked.every((answer) => status(answer) > 0) && state().inFlight === 0);
    expect([new Set(asked.map(status)), state().limit]).toEqual([new Set([504]), limit]);
  });

  it('does not adjust its limit to the start of event streams', async () => {
    await open({ queue: { ...NARROW.queue, limit: { ...gatewayLimit, initial: 20, min: 1, max: 20 } } });
    gateway.clock.advance(gatewayLimit.windowMs);
    for (let i = 0; i < 20; i++) device(EVENTS);
    await until(() => state().inFlight === 20);
    gateway.clock.advance(EVENT_STREAM_POLICY.headDelayMs);
    await until(() => state().inFlight === 0);
    expect([state().limit, state().streams.open]).toEqual([20, 20]);
  });

  it('does not limit health checks and docs', async () => {
    await open();
    device(READ);
    await until(() => state().inFlight === 1);
    for (let i = 0; i < 2; i++) device(READ);
    await until(() => state().lines.read.waiting === 2);
    const others = [device('GET /health/live'), device('GET /docs/json'), device('GET /health/unknown')];
    await until(() => others.every((other) => status(other) > 0));
    expect(others.map(status)).toEqual([200, 200, 404]);
  });

  it('refuses prefetches first, then reads, then writes as event loop lag grows', async () => {
    await open({ maxLagMs: { write: 200, read: 100, prefetch: 50 } });
    gateway.store.delayMs = 0;
    const bounds = new Set<number>();
    let lateMs = 150;
    gateway.admission.eventLoopLag.sheds = (boundMs) => bounds.add(boundMs) && lateMs > boundMs;
    const asked = [device(WRITE, 'Content-Length: 0\r\n'), device(READ), device(READ, 'Priority: u=5\r\n')];
    await until(() => asked.every((answer) => status(answer) > 0));
    expect(asked.map(status)).toEqual([200, 503, 503]);
    expect(asked[1]!.text).toContain('"why":"late"');
    lateMs = 80;
    const again = [device(READ), device(READ, 'Priority: u=5\r\n')];
    await until(() => again.every((answer) => status(answer) > 0));
    expect(again.map(status)).toEqual([200, 503]);
    expect(bounds).toEqual(new Set([50, 100, 200]));
    expect(state().refusedLate).toEqual({ write: 0, read: 1, prefetch: 2 });
  });

  it('refuses before the body is read', async () => {
    await open();
    gateway.admission.eventLoopLag.sheds = () => true;
    const answer = device(WRITE, 'Content-Type: application/json\r\nContent-Length: 5000\r\n', '{"position":');
    await until(() => status(answer) > 0);
    expect(status(answer)).toBe(503);
  });
});

it('counts the time in the queue towards the deadline', async () => {
  await open();
  const deadlines: number[] = [];
  const list = gateway.store.list.bind(gateway.store);
  gateway.store.list = function (request, context) {
    deadlines.push(context.deadlineMs);
    return list(request, context);
  };
  const first = device(READ);
  await until(() => state().inFlight === 1);
  device(READ);
  await until(() => state().lines.read.waiting === 1);
  gateway.clock.advance(60);
  first.socket.destroy();
  await until(() => deadlines.length === 2);
  expect(deadlines).toEqual([2_000, 2_000]);
});

it.each([
  ['u=0', false],
  ['u=3, i', false],
  ['u=5', true],
  // Firefox sends this with an ordinary fetch().
  ['u=4', false],
  ['i, u=7', true],
  ['u=71', false],
  ['menu=7', false],
  ['', false],
  [undefined, false],
])('Priority %s marks a prefetch: %s', (priority, expected) => {
  expect(isPrefetch({ headers: { ...(priority !== undefined && { priority }) } })).toBe(expected);
});

it('the default policy is valid', async () => {
  await open(defaultAdmission);
  expect(state()).toMatchObject({ limit: gatewayAdmission.limit.initial, streams: { open: 0, refused: 0 } });
});
