import { expect, it } from 'vitest';
import type { DrillOptions } from './drill-options.js';
import { ErrorRateLimit } from './error-rate-limit.js';
import type { FaultSpan } from './faults/fault-injector.js';
import type { TestedCluster } from './target/tested-cluster.js';
import { kill, span, START_MS } from './testing/made-up-run.js';

/** The operations that were done and that failed in one second, by population. */
type Second = Readonly<Record<string, readonly [done: number, failed: number]>>;

interface Scene extends Pick<DrillOptions, 'maxErrorRate'> {
  readonly kind?: TestedCluster['kind'];
  readonly spans?: readonly FaultSpan[];
  readonly atMs?: number;
}

const ACTIVE = { ...span(kill, 0, 0), what: 'b is gone', healMs: NaN, endMs: NaN };

function reasonAfter(seconds: readonly Second[], { kind = 'deployment', spans = [ACTIVE], atMs = 0, ...options }: Scene = {}) {
  const limit = new ErrorRateLimit({ kind, zones: ['zone-a', 'zone-b'] }, options, 5_000);
  for (const second of seconds) {
    const figures = Object.entries(second).map(([population, [done, failed]]) => ({
      population,
      done,
      failed,
      p50Ms: 1,
      p99Ms: 1,
      p999Ms: 1,
    }));
    limit.add(figures, spans, START_MS + atMs);
  }
  return limit.signal.reason as string | undefined;
}

it('stops a drill of a deployment above 5%, and names the rate and the fault', () => {
  expect(reasonAfter([{ devices: [50, 0], 0: [50, 5] }])).toBeUndefined();
  expect(reasonAfter([{ devices: [50, 1], 0: [50, 5] }])).toBe(
    'the error rate reached 6% (6 of 100 operations) during "b is gone", which exceeds --max-error-rate 5%',
  );
  expect(reasonAfter([{ devices: [9, 9] }], { kind: 'urls', spans: [] })).toContain('before any fault');
});

it('has no default for a local cluster, and follows the flag', () => {
  const outage: Second[] = [{ devices: [100, 30] }];
  expect(reasonAfter(outage, { kind: 'local' })).toBeUndefined();
  expect(reasonAfter(outage, { maxErrorRate: 'off' })).toBeUndefined();
  expect(reasonAfter(outage, { maxErrorRate: 0.3 })).toBeUndefined();
  expect(reasonAfter(outage, { kind: 'local', maxErrorRate: 0.29 })).toContain('30%');
});

it('is not diluted by a long healthy run, and not triggered by two failures at a low rate', () => {
  expect(
    reasonAfter([...Array.from({ length: 600 }, (): Second => ({ devices: [100, 0] })), { devices: [100, 26] }]),
  ).toBeDefined();
  expect(reasonAfter([{ devices: [1, 1] }, { devices: [1, 1] }])).toBeUndefined();
});

it("ignores the faulty zone's clients until their last operations have timed out", () => {
  const second: Second[] = [{ devices: [50, 0], 1: [20, 20] }];
  const spans = [span(kill, 0, 10_000)];
  expect(reasonAfter(second)).toBeUndefined();
  expect(reasonAfter(second, { spans, atMs: 16_000 })).toBeUndefined();
  expect(reasonAfter(second, { spans, atMs: 18_000 })).toContain('after "kill"');
});
