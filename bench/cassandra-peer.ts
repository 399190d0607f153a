/** Compares the cost per request with Fastify and Cassandra. Each system has one API process and three replicas. */
import { lacks } from '../test/support/capability.js';
import type { Bench } from './bench.js';
import { failuresText } from './load.js';
import { type Finding, median, type Measurement, prose } from './report.js';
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

/** Java's JIT compiler needs about 200,000 requests to warm up, which takes five times as long as for Node. */
const JAVA_WARMS_LONGER = 5;
/** Syncs writes in groups before acknowledging them. The default mode can lose the last 10 s of writes. */
const SYNCED_BY_GROUP = { commitlog_sync: 'group', commitlog_sync_period: undefined, commitlog_sync_group_window: '10ms' };

/** Returns null if Java 17 or Maven is not installed. */
export async function cassandraPeer({ programs, directory, log, size }: Bench): Promise<Finding | null> {
  const { seconds, settleSeconds, rounds, warmSeconds, inFlight, ownZones: copies, users } = size;
  // Importing this module downloads Cassandra.
  const { NO_CASSANDRA, runCassandra } = await import('../test/support/cassandra.js');
  if (lacks('cassandra', NO_CASSANDRA)) return null;
  log(`starting ${copies} Cassandra nodes`);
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
    // Warm up Triptych last, or it would be idle long enough to discard its compiled code.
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
      name: 'Comparison with Cassandra',
      summary: prose`One gateway and ${copies} store nodes use ${ofAll(own, 'cpuUsPerRequest')} µs of CPU per mixed request. One
        Fastify process and ${copies} Cassandra 5 nodes use ${ofAll(other, 'cpuUsPerRequest')} µs, at \`LOCAL_QUORUM\`
        with \`commitlog_sync: group\`. They serve ${ofAll(own, 'requestsPerSecond')} and
        ${ofAll(other, 'requestsPerSecond')} requests per second respectively.`,
      how: [
        `Each system has one API process and ${copies} replica processes. Fastify queries Cassandra 5 through its driver at LOCAL_QUORUM,`,
        'and Cassandra syncs its log before it acknowledges a write (`commitlog_sync: group`).',
        `The mixed workload runs for ${users} users with lists of 20, and ${inFlight} requests in flight, in ${rounds} interleaved rounds of ${seconds} s.`,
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
