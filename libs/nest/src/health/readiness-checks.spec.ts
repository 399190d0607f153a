import { NEVER, of, throwError } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { SimClock } from '@app/time';
import type { Log } from '../tokens.js';
import { ReadinessChecks } from './readiness-checks.js';

it.each([
  ['returns false', () => false],
  ['fails', () => throwError(() => new Error('down'))],
  ['throws', () => JSON.parse('')],
  ['hangs', () => NEVER],
])('a readiness check that %s fails until it passes again, and is logged once', (_, failing) => {
  const clock = new SimClock();
  const warn = vi.fn<Log['warn']>();
  const checks = new ReadinessChecks(clock, { debug() {}, info() {}, error() {}, warn });
  const check = vi.fn<() => unknown>(() => of({}));
  checks.register('stock', check);
  expect(checks.obstacle()?.message).toBe('the readiness check stock is pending');
  checks.onApplicationBootstrap();
  expect(checks.obstacle()).toBeNull();
  check.mockImplementation(failing);
  clock.advance(10_000);
  expect(checks.obstacle()?.message).toBe('the readiness check stock is failing');
  expect(warn).toHaveBeenCalledOnce();
  check.mockImplementation(() => undefined);
  clock.advance(3_000);
  expect(checks.obstacle()).toBeNull();
  checks.onModuleDestroy();
  check.mockClear();
  clock.advance(10_000);
  expect(check).not.toHaveBeenCalled();
});
