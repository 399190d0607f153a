/** Compares the clocks of a cluster's processes with each other. The clock of the machine that runs the command cancels out. */
import type { ClockOffset, Survey } from './survey.js';

/** The alert TriptychClockOffset has the same threshold. */
const OFFSET_MAX_MS = 5_000;

/** Describes a process's offset from the median clock. Returns null unless the offset is certain to exceed the threshold. */
export function clockProblem({ clocks = new Map<string, ClockOffset>() }: Pick<Survey, 'clocks'>, name: string): string | null {
  const own = clocks.get(name);
  if (own === undefined) return null;
  const median = [...clocks.values()].sort((a, b) => a.mostMs - b.mostMs)[Math.floor((clocks.size - 1) / 2)]!;
  const [aheadMs, behindMs] = [own.leastMs - median.mostMs, median.leastMs - own.mostMs];
  const offsetMs = Math.max(aheadMs, behindMs);
  if (offsetMs <= OFFSET_MAX_MS) return null;
  const offset = `${Math.round(offsetMs / 1_000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  return `its clock is ${offset} the other hosts, so dates and the order of new items can be wrong. Synchronize the clock with NTP`;
}

/** Returns how far the fastest clock is certain to be ahead of the slowest, in ms. */
export function clockSpreadMs({ clocks = new Map<string, ClockOffset>() }: Pick<Survey, 'clocks'>): number {
  const all = [...clocks.values()];
  return Math.max(0, Math.max(...all.map(({ leastMs }) => leastMs)) - Math.min(...all.map(({ mostMs }) => mostMs)));
}
