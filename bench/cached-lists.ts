/** Compares the CPU of a session read from Cassandra with that of a cache hit and a cache miss. */
import { firstValueFrom } from 'rxjs';
import { connectCache } from '@app/cache';
import { connectCassandraStore, ListCache } from '@app/cassandra-store';
import type { CallContext } from '@app/contracts';
import { openCassandra } from '@app/engines';
import { whenReady } from '@app/store-client';
import { DATACENTER } from '../libs/local-cluster/src/cassandra/node-settings.js';
import { lacks } from '../test/support/capability.js';
import { lacksMemcached, startMemcached } from '../test/support/memcached.js';
import type { Bench } from './bench.js';
import { type Finding, median, prose } from './report.js';
import { sumOfCpu } from './system-counters.js';

const LISTS = 32;
const FILMS = 20;
const WARM_UP_ROUNDS = 4;
const ROUNDS = 3;

export async function cachedLists({ size }: Bench): Promise<Finding | null> {
  // Importing this module downloads Cassandra.
  const { NO_CASSANDRA, runCassandra } = await import('../test/support/cassandra.js');
  if (lacksMemcached() || lacks('cassandra', NO_CASSANDRA)) return null;
  const cassandra = await runCassandra({ isLean: false });
  const servers = [await startMemcached(), await startMemcached(), await startMemcached()];
  const nodes = servers.map(({ address }, at) => `${'abc'[at]}=${address}`).join(' ');
  const cache = connectCache({ zone: 'a', nodes, timeoutMs: 1_000 });
  let isCached = false;
  const connection = connectCassandraStore({
    open: openCassandra,
    contactPoints: cassandra.contactPoints,
    datacenter: DATACENTER,
    rack: 'zone-a',
    keyspace: 'triptych',
    replicationFactor: 1,
    createsSchema: true,
    listCache: new ListCache(cache, () => isCached),
  });
  try {
    await whenReady(connection, 180_000);
    const { store } = connection;
    const pids = [process.pid, ...cassandra.pids(), ...servers.map(({ pid }) => pid)];
    const principal = { kind: 'service', name: 'bench' } as const;
    const context = (): CallContext => ({
      deadlineMs: performance.now() + 10_000,
      traceId: 'bench',
      priority: 'read',
      principal,
    });
    const add = Array.from({ length: FILMS }, (_, at) => ({ item: `some-film-${1_900 + at}`, value: Buffer.alloc(40, 'x') }));
    const rows = Array.from({ length: LISTS }, (_, at) => ({ table: 'favorites', row: `user-${at}`, level: 'SESSION' as const }));
    const written = await Promise.all(rows.map((row) => firstValueFrom(store.writeAll({ ...row, add }, context()))));

    /** A read with the token of a write always misses. */
    const cpuPerRead = async (kind: 'store' | 'hit' | 'miss'): Promise<number> => {
      isCached = kind !== 'store';
      const [beforeUs, endMs] = [sumOfCpu(pids), performance.now() + 500 * size.seconds];
      let count = 0;
      const readRepeatedly = async (row: (typeof rows)[number], at: number): Promise<void> => {
        for (let { seen } = written[at]!; performance.now() < endMs; count++) {
          const reply = await firstValueFrom(store.list({ ...row, seen, limit: FILMS }, context()));
          if (reply.items.length !== FILMS) throw new Error('a list is incomplete');
          if (kind === 'hit') ({ seen } = reply);
        }
      };
      await Promise.all(rows.map(readRepeatedly));
      return (sumOfCpu(pids) - beforeUs) / count;
    };
    const rounds: number[][] = [];
    while (rounds.length < WARM_UP_ROUNDS + ROUNDS)
      rounds.push([await cpuPerRead('store'), await cpuPerRead('hit'), await cpuPerRead('miss')]);
    const [read, hit, miss] = [0, 1, 2].map((at) => median(rounds.slice(WARM_UP_ROUNDS).map((round) => round[at]!)));
    return {
      name: 'Cached lists',
      summary: prose`A session read of ${FILMS} films from one Cassandra node costs ${read!} µs of CPU, without HTTP. With three
        memcached servers, a hit costs ${hit!} µs and a miss ${miss!} µs.`,
      how: `CPU of the client, one Cassandra node and three memcached for a session read of ${FILMS} films, without HTTP, with ${LISTS} in flight.`,
      goals: [{ what: 'CPU of a cached list against a read from Cassandra', value: hit! / read!, atMost: 0.5, unit: '' }],
      table: [
        ['Read', 'CPU, µs'],
        ['without the cache', Math.round(read!)],
        ['hit', Math.round(hit!)],
        ['miss and fill', Math.round(miss!)],
      ],
    };
  } finally {
    connection.close();
    cache.close();
    await Promise.all([cassandra.end(), ...servers.map((server) => server.kill())]);
  }
}
