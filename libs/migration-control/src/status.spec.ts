import { NOT_MIGRATING } from '@app/migration';
import { expect, it } from 'vitest';
import { laggingLines, type Standing, standingLines } from './status.js';

const nowMs = Date.parse('2026-12-24T18:00:10Z');
const at = (standing: Partial<Standing>): string[] =>
  standingLines(
    { plan: NOT_MIGRATING, names: { old: 'cassandra', new: 'triptych' }, coveredMs: null, isCopying: false, nowMs, ...standing },
    (...words) => ['migrate', ...words].join(' '),
  );

it('leads from step to step', () => {
  const next = (standing: Partial<Standing>): string => at(standing).at(-1)!;
  const coveredMs = nowMs - 4_000;
  expect(next({})).toBe('next: migrate copy, and leave it running');
  expect(next({ coveredMs })).toBe('next: migrate copy, and leave it running');
  expect(next({ coveredMs, isCopying: true })).toMatch(/^next: migrate shadow --writes 100%/);
  const plan = { ...NOT_MIGRATING, shadowWrites: 1 };
  expect(next({ coveredMs, isCopying: true, plan })).toBe('next: migrate both on');
  expect(next({ plan: { ...plan, writesBoth: true } })).toMatch(/^next: migrate serve new is safe/);
  expect(next({ plan: { ...plan, writesBoth: true, serving: 'new' } })).toMatch(
    /^next: migrate serve old is safe; migrate both off/,
  );
});

it('ends with the new store alone, and leads on only those who copy back', () => {
  const plan = { ...NOT_MIGRATING, serving: 'new' } as const;
  expect(at({ plan })).toEqual([
    'devices are served by triptych (new)',
    'next: start the gateways with triptych alone, or go back to cassandra, which begins with migrate copy',
  ]);
  expect(at({ plan, isCopying: true, coveredMs: nowMs }).at(-1)).toMatch(/^next: migrate shadow --writes 100%/);
});

it('says who serves, and how old the copy is', () => {
  expect(at({ coveredMs: nowMs - 4_000, isCopying: true, plan: { ...NOT_MIGRATING, shadowWrites: 0.05 } }).slice(0, 3)).toEqual([
    'devices are served by cassandra (old), and lists move to triptych (new)',
    'copy: has everything from before 2026-12-24T18:00:06.000Z (4 s ago), and copying goes on',
    'repeated at triptych: the writes of 5% and the reads of 0% of the users',
  ]);
});

it('names gateways that lag', () => {
  const report = { at: 'cassandra', isSettled: true, beat: 1 } as const;
  expect(
    laggingLines(
      [
        { gateway: 'gateway-a', version: 3, ...report },
        { gateway: 'gateway-b', version: 4, ...report },
      ],
      4,
    ),
  ).toEqual(['gateway-a last reported version 3 of the settings, not 4: it has ended, or is cut off']);
  // After `both off`, one of the stores still has what both had.
  expect(
    laggingLines(
      [
        { gateway: 'gateway-a', version: 3, ...report },
        { gateway: 'gateway-a', version: 4, ...report, at: 'triptych' },
      ],
      4,
    ),
  ).toEqual([]);
});
