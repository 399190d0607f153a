import { expect, it } from 'vitest';
import { ownPartIn, type Stall, type Usage } from './stall-monitor.js';

/** Cores, and MB per second. */
type Rates = Partial<Record<'own' | 'foreign' | 'ownMb' | 'foreignMb' | 'diskMb', number>>;

/** Returns whether a slowdown in the last half second of 20 seconds is a stall. */
function isStall(cause: Stall['cause'], before: Rates, during: Rates): boolean {
  const history: Usage[] = [{ atMs: 0, ownCpuMs: 0, foreignCpuMs: 0, ownBytes: 0, foreignBytes: 0, diskBytes: 0 }];
  for (let atMs = 100; atMs <= 20_000; atMs += 100) {
    const { own = 0, foreign = 0, ownMb = 0, foreignMb = 0, diskMb = ownMb + foreignMb } = atMs > 19_500 ? during : before;
    const last = history.at(-1)!;
    history.push({
      atMs,
      ownCpuMs: last.ownCpuMs + 100 * own,
      foreignCpuMs: last.foreignCpuMs + 100 * foreign,
      ownBytes: last.ownBytes + 1e5 * ownMb,
      foreignBytes: last.foreignBytes + 1e5 * foreignMb,
      diskBytes: last.diskBytes + 1e5 * diskMb,
    });
  }
  return ownPartIn({ cause, fromMs: 19_500, toMs: 20_000 }, history) === null;
}

it.each<[string, Stall['cause'], Rates, Rates]>([
  ['steal time, whatever the test does', 'steal', { own: 1 }, { own: 1 }],
  ['a neighbor that takes the cores', 'cpu', { own: 0.6 }, { own: 0.3, foreign: 1.7 }],
  ['a pause of the machine', 'pause', { own: 1 }, {}],
  ['a slow disk that has little to do', 'disk', { ownMb: 3 }, {}],
  ['a neighbor that floods the disk', 'read', { ownMb: 1, foreignMb: 50 }, { foreignMb: 200 }],
])('a stall: %s', (_, ...slowdown) => {
  expect(isStall(...slowdown)).toBe(true);
});

it.each<[string, Stall['cause'], Rates, Rates]>([
  ['a storm', 'cpu', { own: 0.2 }, { own: 2 }],
  ['a storm that has gone on for long beside a neighbor', 'cpu', { own: 1, foreign: 1 }, { own: 1, foreign: 1 }],
  ['a storm to which a neighbor leaves little', 'cpu', { own: 0.1, foreign: 1.9 }, { own: 0.4, foreign: 1.6 }],
  ['a storm that delays the probe of the disk', 'disk', { own: 0.2 }, { own: 2 }],
  ['a storm that delays the timer', 'pause', { own: 0.2 }, { own: 2 }],
  ['a CPU quota of the test', 'cpu', { own: 0.2 }, { own: 0.2 }],
  ["the test's own writes", 'disk', {}, { ownMb: 100 }],
  ["the test's own writes beside those of a neighbor", 'disk', {}, { ownMb: 100, foreignMb: 100 }],
  ["the write-back of the test's earlier writes", 'read', { ownMb: 10, diskMb: 0 }, { diskMb: 400 }],
  ["the test's own writes while a neighbor takes the cores", 'cpu', {}, { ownMb: 100, foreign: 2 }],
])('no stall: %s', (_, ...slowdown) => {
  expect(isStall(...slowdown)).toBe(false);
});
