import { expect, it, vi } from 'vitest';
import { Pauses } from './pauses.js';
import { SimClock } from './sim-clock.js';

const ALL = ['monotonic', 'wall', 'uptime'] as const;

/** `advance` moves some of the machine's clocks, and returns the corrected time. */
function machine() {
  const times = { monotonic: 0, wall: 1_800_000_000_000, uptime: 777_000 };
  const uptimeMs = vi.fn<() => number>(() => times.uptime);
  const pauses = new Pauses({ monotonicMs: () => times.monotonic, wallMs: () => times.wall, uptimeMs });
  const advance = (ms: number, ...clocks: (keyof typeof times)[]) => {
    for (const clock of clocks) times[clock] += ms;
    return pauses.corrected(times.monotonic);
  };
  return { pauses, advance, uptimeMs };
}

it('the time includes suspensions', () => {
  const { advance } = machine();
  expect([advance(10_000, 'wall', 'uptime'), advance(5, ...ALL), advance(300, 'wall', 'uptime')]).toEqual([
    10_000, 10_005, 10_305,
  ]);
});

it('setting the wall clock is no suspension, and does not hide one', () => {
  const { advance } = machine();
  expect([advance(3_600_000, 'wall'), advance(-7_200_000, 'wall'), advance(2_000, 'wall', 'uptime')]).toEqual([0, 0, 2_000]);
});

it('the uptime is not read while the clocks agree', () => {
  const { advance, uptimeMs } = machine();
  uptimeMs.mockClear();
  for (let i = 0; i < 100; i++) advance(1_000, ...ALL);
  expect(uptimeMs).not.toHaveBeenCalled();
});

it('a hidden pause takes no time, even after the fault has ended', () => {
  const { pauses, advance } = machine();
  const end = pauses.hide(new SimClock());
  expect([advance(50, ...ALL), advance(10_000, ...ALL), advance(50, ...ALL)]).toEqual([50, 50, 100]);
  end();
  expect(advance(10_000, ...ALL)).toBe(10_100);
});
