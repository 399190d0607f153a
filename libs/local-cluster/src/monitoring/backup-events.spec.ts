import { expect, it } from 'vitest';
import { backupEvents } from './backup-events.js';

it('a backup that falls behind or fails is told of once, and so is its recovery', () => {
  const state = { coveredMs: 0, withinMs: 60_000, failure: null };
  const at = (atMs: number, more = {}) => ({ report: { '/a': { ...state, ...more } }, atMs });
  expect(backupEvents(at(0), at(60_000))).toEqual([]);
  expect(backupEvents(at(60_000), at(100_000, { failure: 'no space' }))).toEqual([
    'BACKUP BEHIND: /a is complete up to 1970-01-01T00:00:00.000Z: no space',
  ]);
  expect(backupEvents(at(100_000), at(110_000))).toEqual([]);
  expect(backupEvents(at(110_000), at(120_000, { coveredMs: 119_000 }))).toEqual([
    'backup /a is complete up to 1970-01-01T00:01:59.000Z',
  ]);
  expect(backupEvents({ report: {}, atMs: 0 }, at(5, { withinMs: null, failure: 'no space' }))).toHaveLength(1);
});
