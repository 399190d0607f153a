import { NOT_MIGRATING } from '@app/migration';
import { expect, it } from 'vitest';
import { laggingGateways, type MigrationStatus, statusLines } from './status.js';

const nowMs = Date.parse('2026-12-24T18:00:10Z');
const at = (status: Partial<MigrationStatus>): string[] =>
  statusLines(
    {
      ...NOT_MIGRATING,
      engines: { old: 'cassandra', new: 'triptych' },
      copiedUpToMs: null,
      unreachable: null,
      isCopying: false,
      settingsVersion: 4,
      laggingGateways: [],
      ...status,
    },
    nowMs,
  ).map((line) => line.replaceAll('npx triptych ', ''));

it('leads from step to step', () => {
  const next = (status: Partial<MigrationStatus>): string => at(status).at(-1)!;
  const copiedUpToMs = nowMs - 4_000;
  expect(next({})).toBe('next: migrate copy, and leave it running');
  expect(next({ copiedUpToMs })).toBe('next: migrate copy, and leave it running');
  expect(next({ copiedUpToMs, isCopying: true })).toMatch(/^next: migrate shadow --writes 100%/);
  const plan = { ...NOT_MIGRATING, shadowWrites: 1 };
  expect(next({ copiedUpToMs, isCopying: true, ...plan })).toBe('next: migrate both on');
  expect(next({ ...plan, writesBoth: true })).toMatch(/^next: migrate serve new is safe/);
  expect(next({ ...plan, writesBoth: true, serving: 'new' })).toMatch(/^next: migrate serve old is safe; migrate both off/);
});

it('ends with the new store alone, and leads on only those who copy back', () => {
  const plan = { ...NOT_MIGRATING, serving: 'new' } as const;
  expect(at(plan)).toEqual([
    'devices are served by triptych (new)',
    'next: restart the gateways with only triptych, or begin a rollback to cassandra with migrate copy',
  ]);
  expect(at({ ...plan, isCopying: true, copiedUpToMs: nowMs }).at(-1)).toMatch(/^next: migrate shadow --writes 100%/);
});

it('says who serves, and how old the copy is', () => {
  expect(at({ copiedUpToMs: nowMs - 4_000, isCopying: true, ...NOT_MIGRATING, shadowWrites: 0.05 }).slice(0, 3)).toEqual([
    'devices are served by cassandra (old); migrating to triptych (new)',
    'copy: complete up to 2026-12-24T18:00:06.000Z (4 s ago), still running',
    'shadow traffic to triptych: writes of 5% of users, reads of 0%',
  ]);
});

it('names gateways that lag', () => {
  const report = (gateway: string, version: number, store: 'cassandra' | 'triptych' = 'cassandra') => ({
    gateway,
    version,
    at: store,
    isSettled: true,
    beat: 1,
  });
  expect(at({ laggingGateways: laggingGateways([report('gateway-a', 3), report('gateway-b', 4)], 4) }).slice(3)).toEqual([
    'gateway-a last reported settings version 3, not 4: it has stopped or is unreachable',
  ]);
  // After `both off`, one store keeps the last report that both received.
  expect(laggingGateways([report('gateway-a', 3), report('gateway-a', 4, 'triptych')], 4)).toEqual([]);
});
