import { expect, it } from 'vitest';
import { difference } from '../target/volumes.js';
import { evidence, quietSamples, span } from '../testing/made-up-run.js';
import { FIGURE_NAMES } from './figure-names.js';
import { readGoals } from './goals-file.js';
import { judge } from './verdict.js';

const GOAL = { drills: ['zone-kill'], figure: 'device.failed', atMost: 0 };
const read = (content: object, script?: string, warn = (line: string): unknown => expect.fail(line)) =>
  readGoals(Buffer.from(JSON.stringify(content)), 'slo.json', { scripts: script ? [script] : [], warn });

it.each<[object, string]>([
  [{ drills: ['*', 'zone-kil'] }, 'slo.json: goals.0.drills: unknown drill "zone-kil": did you mean "zone-kill"?'],
  [{ drills: ['Zone_Kill'] }, 'did you mean "zone-kill"?'],
  [{ except: ['overlaod'] }, 'goals.0.except: unknown drill "overlaod": did you mean "overload"?'],
  [{ figure: 'device.slowest' }, 'goals.0.figure: unknown measurement "device.slowest": did you mean "device.slowestMs"?'],
  [{ figure: 'p99.9' }, 'did you mean "overall.p999Ms"?'],
  [{ figure: 'p99' }, 'did you mean "overall.p99Ms"?'],
  [{ atmost: 1 }, 'goals.0: unknown key "atmost": did you mean "atMost"?'],
  [{ atMost: undefined }, 'goals.0: needs atMost or atLeast'],
  [{ atLeast: 1 }, 'atLeast is greater than atMost'],
  [{ figure: 'overall.errorRate', atMost: 1 }, 'write 0.01 for 1%'],
])('rejects a goal with %j', (mistake, error) => expect(() => read({ goals: [{ ...GOAL, ...mistake }] })).toThrow(error));

it('rejects a file without goals', () => {
  expect(() => read({ goal: [GOAL] })).toThrow('unknown key "goal": did you mean "goals"?');
  expect(() => read({ goals: [] })).toThrow(/^slo\.json: goals: /);
  expect(() => readGoals(Buffer.from('{'), 'slo.json')).toThrow(/^slo\.json is not valid JSON/);
});

it('accepts the name of the running script, and of the scripts that the file lists', () => {
  const goals = [{ ...GOAL, drills: ['mine', 'theirs', 'capacity'] }];
  expect(read({ scripts: ['theirs'], goals }, 'mine')).toHaveLength(1);
  expect(() => read({ scripts: [], goals }, 'mine')).toThrow('unknown drill "theirs": expected one of zone-kill, ');
});

it.each(['theirs', 'cut-c', 'zone-loss', 'zone-kill-b'])('only warns about %s, which may be another script', (other) => {
  const warnings: string[] = [];
  expect(read({ goals: [{ ...GOAL, drills: [other] }] }, 'cut-b', (line) => warnings.push(line))).toHaveLength(1);
  expect(warnings).toEqual([expect.stringContaining(`slo.json: goals.0.drills: unknown drill "${other}"`)]);
});

const TEXT = `${JSON.stringify({ goals: [GOAL] })}\r\n`;
it.each([
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
])('reads %s', (_, content) => expect(readGoals(content, 'slo.json')).toEqual([{ ...GOAL, except: [] }]));

it('knows exactly the measurements that a verdict can have', () => {
  const { figures } = judge(
    evidence({
      samples: quietSamples().map((sample) => ({ ...sample, cache: 'hit' })),
      spans: [span({ kind: 'load', factor: 5 }, 10_000, 14_000, [])],
      more: { peakPerS: 900, repeatsWrites: false, watermarks: [], volumes: difference(new Map(), new Map()) },
      run: { watchers: { listeners: 1, events: 1, reconnects: 0 } },
    }),
  );
  expect(Object.keys(figures).sort()).toEqual(FIGURE_NAMES.toSorted());
});
