/**
 * Loads several systems at the same time, with the same requests, so that the machine's noise hits them alike. They run in lockstep,
 * because a system that is ahead would batch more and pull further ahead.
 *
 * Source: Bulej et al., Duet Benchmarking (ICPE 2020).
 */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { type LoadOptions, send } from '../../test/support/load/timed-load.js';
import { sumOfCpu, withDescendants } from '../system-counters.js';
import type { Server } from '../targets.js';

/** A look must outlast a disk sync, during which a checkpoint uses no CPU. */
const QUIET = { forMs: 1_500, coreShare: 0.3, looksMax: 200 };

export interface Side {
  readonly server: Server;
  readonly next: LoadOptions['next'];
}

export interface Pace {
  /** The number of requests that each side gets in one step. */
  readonly atOnce: number;
  /** The shortest duration of a step. */
  readonly stepMs: number;
}

export interface Costs {
  /** The CPU time per request of each round, in µs. */
  readonly rounds: number[];
  readonly failures: string[];
}

/**
 * The sides swap places at every step, because the first one finds the CPU's caches and clock in another state.
 * @param rounds their number, or a function that returns whether the latest one was the last
 */
export async function inLockstep(
  sides: readonly Side[],
  { atOnce, stepMs }: Pace,
  rounds: number | (() => boolean),
  seconds: number,
): Promise<Costs[]> {
  const agent = new Agent({ keepAlive: true });
  const costs = sides.map((): Costs => ({ rounds: [], failures: [] }));
  const order = [...sides.keys()];
  const ask = async (side: number, index: number): Promise<void> => {
    const { failure } = await send(agent, sides[side]!.next(index));
    if (failure !== null) costs[side]!.failures.push(failure);
  };
  const pids = sides.map(({ server }) => Object.values(server.pids()).flat());
  const cpuUs = (): number[] => pids.map((own) => sumOfCpu(withDescendants(own)));
  let before = cpuUs();
  let total = 0;
  for (let round = 0; typeof rounds === 'number' ? round < rounds : !rounds(); round++) {
    let count = 0;
    for (const endMs = performance.now() + 1_000 * seconds; performance.now() < endMs; count += atOnce) {
      order.push(order.shift()!);
      const requests = Array.from({ length: atOnce }, (_, at) => order.map((side) => ask(side, count + at))).flat();
      await Promise.all(stepMs === 0 ? requests : [...requests, delay(stepMs)]);
    }
    const after = cpuUs();
    costs.forEach((cost, side) => cost.rounds.push((after[side]! - before[side]!) / count));
    before = after;
    total += count;
  }
  agent.destroy();
  await untilQuiet(cpuUs);
  // All requests share the work that they left behind.
  const laterUs = cpuUs().map((us, side) => (us - before[side]!) / total);
  return costs.map((cost, side) => ({ ...cost, rounds: cost.rounds.map((us) => us + laterUs[side]!) }));
}

/**
 * Waits for background work, so that it counts towards the rounds that caused it. Otherwise, a checkpoint could fall into the
 * warm-up of one build, and into the measurement of a build that paces it.
 * @throws Error if the work does not end
 */
export async function untilQuiet(cpuUs: () => number[]): Promise<void> {
  for (let look = 0; look < QUIET.looksMax; look++) {
    const before = cpuUs();
    await delay(QUIET.forMs);
    if (cpuUs().every((us, side) => us - before[side]! < 1_000 * QUIET.forMs * QUIET.coreShare)) return;
  }
  throw new Error(`a system is still busy after ${(QUIET.looksMax * QUIET.forMs) / 1_000} s without requests`);
}

export const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value) / values.length;

/** Returns the ratio of the mean costs, and twice its standard error. A mean of ratios would overrate a round with a checkpoint. */
export function ratioOf(
  ours: Pick<Costs, 'rounds'>,
  theirs: Pick<Costs, 'rounds'>,
): { readonly ratio: number; readonly error: number } {
  const ratio = mean(ours.rounds) / mean(theirs.rounds);
  const squares = ours.rounds.map((us, round) => (us - ratio * theirs.rounds[round]!) ** 2);
  return { ratio, error: (2 * Math.sqrt(mean(squares) / (squares.length - 1))) / mean(theirs.rounds) };
}
