/** The REST routes of a built-in service that is hosted in another process. */
import { NEVER, Observable } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { SimClock } from '@app/time';
import { type Reply, testGateway, type TestGateway } from '../testing/test-gateway.js';
import { until } from '../testing/until.js';
import { ServiceLayer } from './service-layer.js';

const FILM = '/v1/users/ann/favorites/heat-1995';
const CALLS = 10;

let gateway: TestGateway;
let hosted: TestGateway;
let delayMs: number;
let calls: number;
let inFlight: number;

beforeEach(async () => {
  [delayMs, calls, inFlight] = [Infinity, 0, 0];
  const clock = new SimClock();
  hosted = await testGateway({ clock });
  const call = (method: 'add' | 'lookup') => (request: never, context: never) =>
    new Observable((subscriber) => {
      calls++;
      inFlight++;
      const reply$: Observable<unknown> = delayMs === Infinity ? NEVER : hosted.services.favorites[method](request, context);
      const cancel = clock.after(Math.min(delayMs, 60_000), () => reply$.subscribe(subscriber));
      return () => (inFlight--, cancel());
    });
  const service = new Proxy({}, { get: (_, method: 'add' | 'lookup') => call(method) });
  const favorites = { transport: 'wire', connect: () => ({ service, close() {} }) };
  gateway = await testGateway({ clock, circuitMachine: 'own', replacements: { favorites: favorites as never } });
});
afterEach(() => Promise.all([gateway.close(), hosted.close()]));

/** Sends requests, and lets `waitMs` pass once the service has received them. */
async function send(method: string, waitMs: number, headers = {}, count = CALLS): Promise<Promise<Reply>[]> {
  const expected = calls + count;
  const replies = Array.from({ length: count }, () => gateway.ask(method, FILM, { headers }));
  await until(() => calls === expected);
  gateway.clock.advance(waitMs);
  return replies;
}

const statusesOf = async (replies: Promise<Reply>[]): Promise<Set<number>> =>
  new Set((await Promise.all(replies)).map(({ status }) => status));
const circuitOf = (name: string): string | undefined =>
  gateway.app
    .get(ServiceLayer)
    .registry.statistics()
    .circuits.find(({ circuit }) => circuit === name)?.state;

it.each(['GET', 'PUT'])('fail at once after %s requests have hung, and recover with the service', async (method) => {
  // Devices give up after a second.
  void Promise.all(await send(method, 990));
  expect(circuitOf('favorites.direct')).toBe('open');
  for (const other of ['GET', 'PUT']) {
    const { status, body, headers } = await gateway.ask(other, FILM);
    expect([status, body.code, headers['retry-after'], calls]).toEqual([503, 'CIRCUIT_OPEN', '1', CALLS]);
  }
  delayMs = 1;
  gateway.clock.advance(1_000);
  for (let probe = 0; probe < 3; probe++) expect(await statusesOf(await send('PUT', 1, {}, 1))).toEqual(new Set([200]));
  expect(circuitOf('favorites.direct')).toBe('closed');
});

it('still wait for a late reply, so that no write is cut short', async () => {
  delayMs = 1_500;
  expect(await statusesOf(await send('PUT', delayMs))).toEqual(new Set([200]));
  expect(inFlight).toBe(0);
});

it('keep working if the service is only too slow for a page', async () => {
  delayMs = 500;
  for (let round = 0; round < 2; round++) expect(await statusesOf(await send('PUT', delayMs))).toEqual(new Set([200]));
});

it('keep working if only requests that wait for every zone are slow', async () => {
  delayMs = 1_500;
  await Promise.all(await send('PUT', delayMs, { consistency: 'all' }));
  delayMs = 1;
  expect(await statusesOf(await send('PUT', delayMs))).toEqual(new Set([200]));
});

it('cancel the call when the device hangs up, even after the circuit has counted it', async () => {
  const device = new AbortController();
  const reply = fetch((await gateway.listen()) + FILM, { signal: device.signal }).catch(() => {});
  await until(() => inFlight === 1);
  gateway.clock.advance(1_500);
  device.abort();
  await reply;
  await until(() => inFlight === 0);
  expect(calls).toBe(1);
});
