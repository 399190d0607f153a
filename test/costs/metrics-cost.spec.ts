/**
 * What metrics add to a request, in CPU-microseconds: counting it at the gateway, and its calls at the store nodes. To print the figures of
 * docs/PERFORMANCE.md: `TRIPTYCH_PRINT=1 npx vitest run test/costs/metrics-cost`.
 */
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { nodeId } from '@app/contracts';
import { systemClock } from '@app/time';
import { expect, it } from 'vitest';
import { AchievedLevels } from '../../apps/gateway/src/admin/achieved-levels.js';
import { RequestCounters } from '../../apps/gateway/src/admin/request-counters.js';
import { PatternCalls } from '../../libs/wire/src/wire-calls.js';

const ROUNDS = 20;
const TIMES = process.env['TRIPTYCH_PRINT'] ? 100_000 : 1_000;
/** A list asks one store node, which asks another; an add makes two calls, and one of them two more. */
const CALLS_PER_REQUEST = 3;

class Response extends EventEmitter {
  readonly closed = false;
  readonly writableFinished = true;
  readonly statusCode = 200;
  getHeader(): string {
    return 'application/json';
  }
}

const counters = new RequestCounters(systemClock);
const route = counters.routeOf('GET', '/v1/users/:userId/favorites');
const levels = new AchievedLevels();
const calls = new PatternCalls();
const achieved = {
  level: 'QUORUM',
  fallback: false,
  replicas: [nodeId('a1'), nodeId('b1')],
  repaired: false,
  hedged: false,
} as const;

function countRequest(): void {
  const response = new Response();
  counters.follow(response as unknown as ServerResponse).route = route;
  levels.count(achieved);
  response.emit('close');
}

function countCall(): void {
  const beganMs = systemClock.monotonicMs();
  calls.ended('answered', systemClock.monotonicMs() - beganMs);
}

/** The lowest of all rounds, since anything above it is other load on the machine. */
function cpuMicrosOf(step: () => void): number {
  const taken = Array.from({ length: ROUNDS }, () => {
    const began = process.cpuUsage();
    for (let i = 0; i < TIMES; i++) step();
    const { user, system } = process.cpuUsage(began);
    return (user + system) / TIMES;
  });
  return Math.min(...taken);
}

it('counts every request and call that it measures', () => {
  const [request, call] = [cpuMicrosOf(countRequest), cpuMicrosOf(countCall)];
  if (process.env['TRIPTYCH_PRINT']) console.table({ request, call, together: request + CALLS_PER_REQUEST * call });
  expect(route.answered(200).latencies.count).toBe(ROUNDS * TIMES);
  expect(levels.byLevel.get('QUORUM')?.direct[2]).toBe(ROUNDS * TIMES);
  expect(calls.latencies.count).toBe(ROUNDS * TIMES);
});
