import { SimClock } from '@app/time';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Call, gatewayOrder, type HttpResult, newGateway, runCall } from './index.js';

const POLICY = {
  readPatienceMs: 500,
  writePatienceMs: 1_000,
  patienceGrowth: 2,
  pauseMs: 200,
  pauseMaxMs: 3_000,
  tries: Infinity,
  avoidMs: 5_000,
  avoidMaxMs: 60_000,
};
const DEADLINE_MS = 10_000;

const answer = (status: number, body: object | string, headers = {}): HttpResult => ({
  kind: 'answer',
  status,
  headers,
  body: typeof body === 'string' ? body : JSON.stringify(body),
});
const RESULTS: readonly HttpResult[] = [
  answer(200, {}),
  answer(204, ''),
  answer(200, '<html>'),
  answer(404, 'no'),
  answer(502, ''),
  { kind: 'lost' },
  { kind: 'not-sent' },
  answer(409, { code: 'LIST_FULL' }),
  answer(400, { code: 'SESSION_TOKEN_INVALID' }),
  answer(503, { code: 'GATEWAY_OVERLOADED' }, { 'retry-after': '2' }),
  answer(504, { code: 'STORE_WRITE_TIMEOUT' }, { 'retry-token': 'r' }),
  answer(503, { code: 'STORE_QUORUM_UNAVAILABLE' }),
];
const scripts = fc.array(
  fc.record({ result: fc.constantFrom(...RESULTS), afterMs: fc.constantFrom(1, 20, 400, 1_500, 5_000, Infinity) }),
  { minLength: 1, maxLength: 8 },
);

it('whatever the gateways do, a call ends once and in time, repeats no write too early, and leaves nothing behind', async () => {
  await fc.assert(
    fc.property(
      scripts,
      fc.boolean(),
      fc.integer({ min: 1, max: 4 }),
      fc.double({ min: 0, max: 0.99, noNaN: true }),
      (script, isWrite, count, draw) => {
        const clock = new SimClock();
        const gateways = Array.from({ length: count }, newGateway);
        const call = new Call(
          { isWrite, order: gatewayOrder(gateways, 0, 0), deadlineMs: DEADLINE_MS, canRenewSession: true, draw },
          gateways,
          POLICY,
        );
        let [sent, underway, ends, mayHaveApplied] = [0, 0, 0, false];
        const http = {
          send(_gateway: number, _request: object, done: (result: HttpResult) => void) {
            const { result, afterMs } = script[sent++ % script.length]!;
            expect(++underway).toBeLessThanOrEqual(isWrite ? 1 : 2);
            const cancelTimer = clock.after(afterMs, () => {
              underway--;
              if (result.kind === 'lost') mayHaveApplied = true;
              done(result);
            });
            return () => {
              cancelTimer();
              underway--;
              mayHaveApplied = true;
            };
          },
        };
        runCall(call, http, clock, {
          request: () => ({ method: isWrite ? 'PUT' : 'GET', path: '/', headers: {} }),
          ended: () => ends++,
        });
        clock.runUntil(() => ends > 0, DEADLINE_MS);
        expect([ends, underway, clock.pending]).toEqual([1, 0, 0]);
        expect(sent).toBeLessThan(60);
        // What may have arrived is never called certainly not applied.
        if (isWrite && mayHaveApplied && call.answer === null) expect(call.mayHaveApplied).toBe(true);
        if (!isWrite) expect(call.mayHaveApplied).toBe(false);
      },
    ),
    { seed: 7, numRuns: 2_000 },
  );
});
