/** Compares the cost per request of two clusters that differ in one respect, in interleaved rounds. */
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { interquartileRange, pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, type Measurement, median, prose } from './report.js';
import { measureLoad } from './side-by-side.js';
import type { Server } from './targets.js';
import { halfAndHalfOf } from './users.js';

interface Side {
  readonly label: string;
  readonly start: () => Promise<Server>;
}

export interface Comparison {
  readonly name: string;
  /** Completes the sentence "Two clusters differ only in ...". */
  readonly difference: string;
  /** The goal limits the cost of the second side, relative to the first. */
  readonly goal: { readonly what: string; readonly atMost: number };
  /** The heading of the column with the labels. */
  readonly column: string;
  readonly sides: readonly [Side, Side];
}

/** Multiplies the number of rounds. Many short rounds cancel out drift in the machine's speed. */
const TURNS = 4;

export async function compareClusters(
  { log, size }: Bench,
  { name, difference, goal, column, sides }: Comparison,
): Promise<Finding> {
  const { seconds, rounds, warmSeconds, inFlight, users } = size;
  const servers: Server[] = [];
  try {
    for (const { label, start } of sides) {
      log(`starting a cluster with ${column} ${label}`);
      servers.push(await start());
    }
    const loadOf = (server: Server) => ({ server, next: halfAndHalfOf(server, users) });
    const loads = [loadOf(servers[0]!), loadOf(servers[1]!)] as const;
    log('warming up');
    await pairedRounds(loads, TURNS, (load) => measureLoad(load, inFlight, warmSeconds / TURNS));
    const turnSeconds = seconds / 2;
    const [first, second] = await pairedRounds(loads, rounds * TURNS, async (load, round) => {
      const measured = await measureLoad(load, inFlight, turnSeconds);
      log(`round ${round} of ${rounds * TURNS}: ${load.server.name}: ${measured.cpuUsPerRequest.toFixed(0)} us`);
      return measured;
    });
    const ratios = ratiosByRound([usOf(first), usOf(second)]);
    return {
      name,
      summary: prose`${goal.what}, is ${median(ratios)} (interquartile range ${interquartileRange(ratios)} over ${ratios.length}
        rounds of the mixed workload).`,
      how: [
        `Two clusters differ only in ${difference}. The mixed workload runs for ${users} users with ${inFlight} requests in flight,`,
        `in ${ratios.length} interleaved rounds of ${turnSeconds} s. The table shows the median cost of each cluster. The goal uses the median of the`,
        `per-round ratios, whose interquartile range is ${interquartileRange(ratios)}.`,
      ].join('\n'),
      goals: [{ ...goal, value: median(ratios), unit: '' }],
      table: [
        [column, 'CPU us per request', 'failed'],
        [sides[0].label, median(usOf(first)), failuresOf(first)],
        [sides[1].label, median(usOf(second)), failuresOf(second)],
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

const usOf = (rounds: readonly Measurement[]): number[] => rounds.map(({ cpuUsPerRequest }) => cpuUsPerRequest);
const failuresOf = (rounds: readonly Measurement[]): string => failuresText(rounds.flatMap(({ failures }) => failures));
