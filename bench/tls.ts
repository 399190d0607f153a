/** Compares the cost per request with and without TLS between processes, using two clusters in interleaved rounds. */
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { type Finding, median } from './report.js';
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
    const loads = servers.map((server) => ({ server, next: halfAndHalfOf(server, users) }));
    const us: [number[], number[]] = [[], []];
    const failures: [string[], string[]] = [[], []];
    const turnSeconds = seconds / 2;
    for (let round = -TURNS; round < rounds * TURNS; round++) {
      // Alternate the order, so that each cluster goes first equally often.
      const order = round % 2 === 0 ? [0, 1] : [1, 0];
      for (const index of order) {
        const measured = await measureLoad(loads[index]!, inFlight, round < 0 ? warmSeconds / TURNS : turnSeconds);
        const when = round < 0 ? 'warming up' : `round ${round + 1} of ${rounds * TURNS}`;
        log(`${when}: ${servers[index]!.name}: ${measured.cpuUsPerRequest.toFixed(0)} us`);
        if (round < 0) continue;
        us[index]!.push(measured.cpuUsPerRequest);
        failures[index]!.push(...measured.failures);
      }
    }
    const ratios = us[1].map((withTls, round) => withTls / us[0][round]!).toSorted((a, b) => a - b);
    const quarter = Math.floor(ratios.length / 4);
    return {
      name: 'TLS between processes',
      how: [
        `Two clusters differ only in TLS. The mixed workload runs for ${users} users with ${inFlight} requests in flight,`,
        `in ${ratios.length} interleaved rounds of ${turnSeconds} s. The table shows the median cost of each cluster. The goal uses the median of the`,
        `per-round ratios, whose interquartile range is ${ratios[quarter]!.toFixed(2)} to ${ratios.at(-1 - quarter)!.toFixed(2)}.`,
      ].join('\n'),
      goals: [
        { what: 'CPU per request with TLS between processes, relative to no TLS', value: median(ratios), atMost: 1.05, unit: '' },
      ],
      table: [
        ['TLS', 'CPU us per request', 'failed'],
        ['off', median(us[0]), failuresText(failures[0])],
        ['required', median(us[1]), failuresText(failures[1])],
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
  }
}
