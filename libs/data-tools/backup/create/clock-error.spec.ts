import fs from 'node:fs';
import { afterEach, expect, vi } from 'vitest';
import { systemClock } from '@app/time';
import { it } from '../testing/cluster-test.js';
import { memberOf } from '../testing/members.js';
import { clockCorrectionMs } from './clock-error.js';

const DAY_MS = 86_400_000;
afterEach(() => vi.restoreAllMocks());

it('a machine whose clock is 40 days ahead deletes nothing that is kept for 30', async ({ cluster }) => {
  for (let run = 0; run < 3; run++) await cluster.backUp();
  const now = Date.now.bind(Date);
  vi.spyOn(systemClock, 'wallMs').mockImplementation(now);
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 40 * DAY_MS);
  for (let run = 0; run < 2; run++) expect(await cluster.backUp({ keepMs: 30 * DAY_MS })).toBeLessThan(now() + 60_000);
  expect(fs.readdirSync(cluster.in('backup')).filter((name) => name.startsWith('moment-'))).toHaveLength(5);
  expect(cluster.printed).toContainEqual(expect.stringMatching(/^the clock of this machine is wrong/));
});

it.for<[string, Record<string, number>, number]>([
  ['one zone cannot move the time, however many nodes it has', { a1: 9, a2: 9, a3: 9, b1: 0, c1: 0 }, 0],
  ['two zones outvote this machine and its own node', { a1: 0, b1: -9, c1: -9 }, -9],
  ['of two zones, the earlier counts', { a1: 0, b1: -9 }, -9],
  ['a single node does not move the time forward', { a1: 9 }, 0],
  ['nodes of an earlier release leave the time as it is', {}, 0],
])('%s', ([, days, expected]) => {
  const members = ['a1', 'a2', 'a3', 'b1', 'c1'].map((node, at) => memberOf(node, node[0]!, at + 1));
  const offsets = new Map(Object.entries(days).map(([node, count]) => [node, count * DAY_MS]));
  expect(clockCorrectionMs(members, offsets)).toBe(expected * DAY_MS);
});
