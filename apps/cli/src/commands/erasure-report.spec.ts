import { expect, it } from 'vitest';
import { erasureReport, requireMemory } from './erasure-report.js';

const erasure = (user: string, isOpen = false) => ({ user, erasedAtMs: 1_000, isOpen });
const sweep = (user: string, sweptAtMs: number, keptItems = 0) => ({ user, erasedAtMs: 1_000, sweptAtMs, keptItems });

it('shows an erasure as purged only after a purge that began after its sweep', () => {
  const erasures = [erasure('ann'), erasure('bob'), erasure('cay', true)];
  const purge = { purgedBeforeMs: 5_000, withinMs: 60_000, obstacles: [] };
  const { views, lines } = erasureReport(erasures, [sweep('ann', 4_000), sweep('bob', 6_000, 2)], purge);
  expect(views).toMatchObject([
    { purged: true, purgeDueAt: null },
    { purged: false, purgeDueAt: '1970-01-01T00:01:06.000Z', keptItems: 2 },
    { purged: false, purgeDueAt: null, state: 'sweeping' },
  ]);
  expect(lines.slice(1).join('\n')).toMatch(/complete +purged\n.*purge due by 1970.*\n.*not purged\nbob still has 2 items/);
});

it("uses a user's latest sweep, although two rows hold one", () => {
  const earlier = { ...sweep('ann', 900), erasedAtMs: 800 };
  expect(erasureReport([erasure('ann')], [sweep('ann', 4_000, 2), earlier], null).views).toMatchObject([{ keptItems: 2 }]);
});

it('fails clearly instead of running out of memory', () => {
  expect(() => requireMemory('file', 2_000_000, 2 ** 31)).not.toThrow();
  expect(() => requireMemory('report', 2_000_000, 2 ** 31)).toThrow('set NODE_OPTIONS=--max-old-space-size=2289');
  expect(() => requireMemory('file', 30_000_000, Infinity)).toThrow('a file holds at most');
});

it('says why a purge cannot be confirmed, and claims none without store nodes', () => {
  const blocked = { purgedBeforeMs: 0, withinMs: 60_000, obstacles: ['c1 does not respond.'] };
  expect(erasureReport([erasure('ann')], [], blocked).lines.join()).toMatch(/not purged,No purge can be confirmed: c1/);
  expect(erasureReport([erasure('ann')], [], null).views).toMatchObject([{ purged: null }]);
});
