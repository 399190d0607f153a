/** Compares the cost per request with and without TLS between processes, using two clusters in interleaved rounds. */
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { interquartileRange, pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, type Measurement, median } from './report.js';
import { measureLoad } from './side-by-side.js';
import { startTriptych, type TriptychServer } from './targets.js';
import { halfAndHalfOf } from './users.js';

/** Multiplies the number of rounds. Many short rounds cancel out drift in the machine's speed. */
const TURNS = 4;

export async function tls(bench: Bench): Promise<Finding> {
  const { programs, directory, log, size } = bench;
  const { seconds, rounds, warmSeconds, inFlight, ownZones: zones, nodesPerZone, users } = size;
  const servers: TriptychServer[] = [];
  try {
    for (const mode of ['off', 'required'] as const) {
      log(`starting a cluster with TLS ${mode}`);
      servers.push(await startTriptych({ programs, directory, name: `TLS ${mode}`, zones, nodesPerZone, tls: mode }));
    }
    const loadOf = (server: TriptychServer) => ({ server, next: halfAndHalfOf(server, users) });
    const loads = [loadOf(servers[0]!), loadOf(servers[1]!)] as const;
    log('warming up');
    await pairedRounds(loads, TURNS, (load) => measureLoad(load, inFlight, warmSeconds / TURNS));
    const turnSeconds = seconds / 2;
    const [off, required] = await pairedRounds(loads, rounds * TURNS, async (load, round) => {
      const measured = await measureLoad(load, inFlight, turnSeconds);
      log(`round ${round} of ${rounds * TURNS}: ${load.server.name}: ${measured.cpuUsPerRequest.toFixed(0)} us`);
      return measured;
    });
    const ratios = ratiosByRound([usOf(off), usOf(required)]);
    return {
      name: 'TLS between processes',
      how: [
        `Two clusters differ only in TLS. The mixed workload runs for ${users} users with ${inFlight} requests in flight,`,
        `in ${ratios.length} interleaved rounds of ${turnSeconds} s. The table shows the median cost of each cluster. The goal uses the median of the`,
        `per-round ratios, whose interquartile range is ${interquartileRange(ratios)}.`,
      ].join('\n'),
      goals: [
        { what: 'CPU per request with TLS between processes, relative to no TLS', value: median(ratios), atMost: 1.05, unit: '' },
      ],
      table: [
        ['TLS', 'CPU us per request', 'failed'],
        ['off', median(usOf(off)), failuresOf(off)],
        ['required', median(usOf(required)), failuresOf(required)],
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}

const usOf = (rounds: readonly Measurement[]): number[] => rounds.map(({ cpuUsPerRequest }) => cpuUsPerRequest);
const failuresOf = (rounds: readonly Measurement[]): string => failuresText(rounds.flatMap(({ failures }) => failures));
