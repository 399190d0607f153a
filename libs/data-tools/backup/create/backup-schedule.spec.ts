import { expect } from 'vitest';
import { FOREVER_MS } from '@app/cluster-agent';
import { durationText, readDuration } from '@app/terminal';
import { it } from '../testing/cluster-test.js';
import { requireExistingBackup, scheduleLines } from './backup-schedule.js';

it('asks for a retention only if a schedule has none', () => {
  const linesWith = (keepMs: number | null): string => {
    const schedule = { to: '/backup', everyMs: 900_000, keepMs, bytesPerSecond: 1, sinceMs: 0, isEncrypted: false };
    return scheduleLines({ schedule, lastRun: null, problem: null }).join('\n');
  };
  expect(linesWith(null)).toMatch(/keeping everything.*no retention.*schedule --to \/backup --every 15m with --keep 30d/s);
  expect(linesWith(FOREVER_MS)).toContain('keeping everything');
  expect(linesWith(FOREVER_MS) + linesWith(60_000)).not.toContain('no retention');
});

it('a store node can pass "forever" to its backup as a duration', () => {
  expect(readDuration('--keep', durationText(FOREVER_MS))).toBe(FOREVER_MS);
});

it('a continuous backup without a retention may continue an existing backup, but not start one', async ({ cluster }) => {
  await expect(requireExistingBackup(cluster.in('backup'), cluster.output)).rejects.toThrow('--keep forever');
  await cluster.add('alien');
  const atMs = await cluster.backUp();
  for (const _ of [1, 2]) await cluster.backUp({ keepMs: FOREVER_MS });
  expect(await cluster.films({ atMs })).toEqual(['alien']);
  await requireExistingBackup(cluster.in('backup'), cluster.output);
});
