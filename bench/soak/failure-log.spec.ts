import { expect, it } from 'vitest';
import type { Period, Stall } from '../../test/support/stall-monitor.js';
import { FailureLog } from './failure-log.js';

it('every failure counts, and names its time, the fault and any stall of the machine', async () => {
  const stallsIn = async ({ fromMs }: Period): Promise<Stall[]> =>
    fromMs < 500 ? [{ cause: 'disk', fromMs: 0, toMs: 500 }] : [];
  const lines: string[] = [];
  const failures = new FailureLog({ stallsIn }, (line) => lines.push(line));
  failures.add('504', { what: 'PUT /x at a', sentMs: 100, fault: null }, 400);
  failures.add('503', { what: 'GET /x at c', sentMs: 1_000, fault: 'kill b, down' }, 1_020);
  expect(await failures.reasons()).toEqual(['504 [no fault; disk stall]', '503 [kill b, down; no stall]']);
  expect(lines[1]).toBe('1970-01-01T00:00:01.000Z GET /x at c failed after 20 ms: 503 [kill b, down; no stall]');
});
