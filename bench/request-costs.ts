/** Measures what each kind of request costs three hosts, in interleaved rounds. */
import { failuresText } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { startHosts } from './hosts.js';
import { measureLoad, requireFewFailures } from './measure-load.js';
import { type Finding, type GoalFigure, type Measurement, median, prose } from './report.js';
import { add, fillLong, fillShort, list, type Load, LONG_LIST, longList, SHORT_LIST } from './targets.js';

const SHORT = `Read ${SHORT_LIST} films`;
const MIXED = 'Half adds, half reads';
const SESSION = `Read ${SHORT_LIST} films at SESSION`;
const LONG = `Read ${LONG_LIST} films`;

export async function requestCosts(bench: Bench): Promise<Finding> {
  const { users, seconds, rounds, warmSeconds, inFlight } = bench.size;
  const server = await startHosts(bench, 'request-costs');
  const results = new Map<string, Measurement[]>();
  try {
    const filled = await fillShort(server, users);
    await fillLong(server, users);
    const [adds, reads] = [add(server, users), list(server, users, filled)];
    const loads = Object.entries<Load['next']>({
      'Add a film': adds,
      [SHORT]: reads,
      [MIXED]: (index) => (index % 2 === 0 ? adds : reads)(index >> 1),
      [SESSION]: list(server, users, filled, 'SESSION'),
      [LONG]: longList(server, users),
    });
    for (const [name, next] of loads) {
      await measureLoad({ server, next }, inFlight, warmSeconds / loads.length);
      results.set(name, []);
    }
    for (let round = 1; round <= rounds; round++) {
      bench.log(`round ${round} of ${rounds}`);
      for (const [name, next] of loads) results.get(name)!.push(await measureLoad({ server, next }, inFlight, seconds));
    }
  } finally {
    await server.stop();
  }
  for (const [name, measured] of results) requireFewFailures(name, measured);
  const medianOf = (name: string, figure: 'cpuUsPerRequest' | 'requestsPerSecond' = 'cpuUsPerRequest'): number =>
    median(results.get(name)!.map((round) => round[figure]));
  const goal = (name: string, atMost: number): GoalFigure => ({
    what: `CPU of "${name}", relative to "${SHORT}"`,
    value: medianOf(name) / medianOf(SHORT),
    atMost,
    unit: '',
  });
  return {
    name: 'Kinds of request',
    summary: prose`On three saturated hosts with ${users} users, an add costs ${medianOf('Add a film')} µs of CPU. Reading ${SHORT_LIST} films
      costs ${medianOf(SHORT)} µs, or ${medianOf(SESSION)} µs at \`session\`. Reading ${LONG_LIST} costs ${medianOf(LONG)} µs.
      In the same rounds, a mixed request costs ${medianOf(MIXED)} µs.`,
    how: `Three hosts serve ${users} users, in ${rounds} interleaved rounds of ${seconds} s with ${inFlight} requests in flight.`,
    goals: [goal(SESSION, 0.85), goal(LONG, 6)],
    table: [
      ['request', 'CPU us per request', 'requests per second', 'failed'],
      ...[...results].map(([name, measured]) => [
        name,
        medianOf(name),
        medianOf(name, 'requestsPerSecond'),
        failuresText(measured.flatMap(({ failures }) => failures)),
      ]),
    ],
  };
}
