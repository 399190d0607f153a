/** Compares the cost of a request with Fastify over Cassandra: each with one API process in front of three copies, under the same load, in turns. */
import { lacks } from '../test/support/capability.js';
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { type Finding, median, type Measurement } from './report.js';
import { measureLoad } from './side-by-side.js';
import {
  add,
  fillShort,
  halfAndHalf,
  list,
  type Load,
  type Server,
  startCassandraApp,
  startTriptych,
  throughOneGateway,
} from './targets.js';

/** The just-in-time compiler of Java needs some 200,000 requests, five times as long as that of Node. */
const JAVA_WARMS_LONGER = 5;
/** Syncs writes together before they are acknowledged. With the default, those of the last 10 s can be lost. */
const SYNCED_BY_GROUP = { commitlog_sync: 'group', commitlog_sync_period: undefined, commitlog_sync_group_window: '10ms' };

/** @returns null without Java 17 or Maven */
export async function cassandraPeer({ programs, directory, log, size }: Bench): Promise<Finding | null> {
  const { seconds, settleSeconds, rounds, warmSeconds, inFlight, ownZones: copies, users } = size;
  // Fetches Cassandra when it is loaded.
  const { NO_CASSANDRA, runCassandra } = await import('../test/support/cassandra.js');
  if (lacks('cassandra', NO_CASSANDRA)) return null;
  log(`starting ${copies} nodes of Cassandra`);
  const cassandra = await runCassandra({ nodeCount: copies, isLean: copies === 1, settings: SYNCED_BY_GROUP });
  const servers: Server[] = [];
  try {
    servers.push({
      ...throughOneGateway(
        await startTriptych({ programs, directory, name: 'beside-cassandra', zones: copies, nodesPerZone: 1 }),
      ),
      name: 'Triptych',
    });
    servers.push(await startCassandraApp(programs, cassandra));
    const loads: Omit<Load, 'name'>[] = [];
    for (const server of servers)
      loads.push({ server, next: halfAndHalf(add(server, users), list(server, users, await fillShort(server, users))) });
    // Triptych last: while Java warms up, it would be idle for long enough to drop its compiled code.
    for (const [index, { server, next }] of [...loads.entries()].reverse()) {
      log(`warming up: ${server.name}`);
      await measureLoad({ server, next }, inFlight, warmSeconds * (index === 0 ? 1 : JAVA_WARMS_LONGER));
    }
    const measured = loads.map((): Measurement[] => []);
    for (let round = 0; round < rounds; round++) {
      for (const [index, load] of loads.entries()) {
        await measureLoad(load, inFlight, settleSeconds);
        const found = await measureLoad(load, inFlight, seconds);
        log(`round ${round + 1} of ${rounds}: ${load.server.name}: ${found.cpuUsPerRequest.toFixed(0)} us`);
        measured[index]!.push(found);
      }
    }
    const [own, other] = measured as [Measurement[], Measurement[]];
    const ofAll = (all: readonly Measurement[], figure: 'cpuUsPerRequest' | 'requestsPerSecond' | 'p99Ms'): number =>
      median(all.map((one) => one[figure]));
    return {
      name: 'Beside Cassandra',
      how: [
        `One API process in front of ${copies} copies, each in a process of its own. Fastify asks Cassandra 5 with its driver at LOCAL_QUORUM, and Cassandra`,
        `syncs its log before it acknowledges (\`commitlog_sync: group\`). Half of the requests add a film, half read a list of 20, for ${users} users;`,
        `${inFlight} in flight, ${rounds} rounds of ${seconds} s in turn.`,
      ].join('\n'),
      goals: [
        {
          what: 'CPU per mixed request, relative to Cassandra',
          value: ofAll(own, 'cpuUsPerRequest') / ofAll(other, 'cpuUsPerRequest'),
          atMost: 0.15,
          unit: '',
        },
      ],
      table: [
        ['server', 'CPU us per request', 'requests/s', 'p99 ms', 'failed'],
        ...measured.map((all, index) => [
          servers[index]!.name,
          ofAll(all, 'cpuUsPerRequest'),
          ofAll(all, 'requestsPerSecond'),
          ofAll(all, 'p99Ms'),
          failuresText(all.flatMap(({ failures }) => failures)),
        ]),
      ],
    };
  } finally {
    for (const server of servers.reverse()) await server.stop();
    await cassandra.end();
  }
}
