/** Compares the CPU of requests for young lists and for old ones, in alternating rounds on one cluster. */
import { Agent } from 'node:http';
import { firstValueFrom } from 'rxjs';
import { type CallContext, serviceContext, zoneId } from '@app/contracts';
import { type ListStore, pendingBatch } from '@app/list-store';
import { concurrently } from '@app/runtime';
import { encodeBatch, NOTHING_SEEN } from '@app/store';
import { connectListStore, whenReady } from '@app/store-client';
import { AGED_STARTS, writesOfStarts } from '../libs/store/src/testing/aged-rows.js';
import { encodeBatchState } from '../libs/store/store-client/batch-state.js';
import { type LoadRequest, runClosedLoop, send } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { measureLoad } from './measure-load.js';
import { pairedRounds, ratiosByRound } from './paired-rounds.js';
import { type Finding, median, prose } from './report.js';
import { SHORT_LIST, startTriptych } from './targets.js';

const AGES = ['young', 'aged'] as const;
type Age = (typeof AGES)[number];

const SETUP_TIMEOUT_MS = 30_000;
const SETUP_AT_ONCE = 4;
const RATIO_MAX = 1.3;
const FILMS = Array.from({ length: SHORT_LIST }, (_, at) => ({
  item: `film-${at}`,
  value: Buffer.from('\u0001{"zone":"zone-a"}'),
}));

const context = (): CallContext => serviceContext('bench', performance.now() + SETUP_TIMEOUT_MS, 'write');

export async function agedRows({ programs, directory, size }: Bench): Promise<Finding> {
  const { users, inFlight, rounds, seconds, warmSeconds, ownZones: zones } = size;
  const server = await startTriptych({ programs, directory, name: 'Aged rows', zones, nodesPerZone: 1 });
  const { cluster, urls } = server;
  const seeds = cluster.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'bench', zone: zoneId('zone-a') });
  const agent = new Agent({ keepAlive: true });
  const failures: string[] = [];
  const tokens = new Map<string, string>();
  const userOf = (age: Age, index: number): string => `${age}-${index % users}`;
  const urlOf = (age: Age, index: number): string => `${urls[index % urls.length]}/v1/users/${userOf(age, index)}/favorites`;
  const read = (age: Age, index: number): LoadRequest => ({ method: 'GET', url: `${urlOf(age, index)}?limit=${SHORT_LIST}` });
  const writeCounts = { young: 0, aged: 0 };
  /** The tokens are read before the writes. */
  const cases: Record<string, (age: Age, index: number) => LoadRequest> = {
    'Read at `quorum`': read,
    'Read at `session`, with a token': (age, index) => ({
      ...read(age, index),
      headers: { consistency: 'session', 'session-token': tokens.get(userOf(age, index))! },
    }),
    'Add or removal': (age) => {
      const count = writeCounts[age]++;
      return { method: Math.floor(count / users) % 2 === 0 ? 'PUT' : 'DELETE', url: `${urlOf(age, count)}/one-more` };
    },
  };
  const table: (string | number)[][] = [];
  try {
    await whenReady(connection, SETUP_TIMEOUT_MS);
    for (const age of AGES)
      await concurrently(Array(users).keys(), SETUP_AT_ONCE, async (index) => {
        if (age === 'aged') await addActors(connection.store, userOf(age, index));
        await firstValueFrom(
          connection.store.writeAll({ table: 'favorites', row: userOf(age, index), level: 'ALL', add: FILMS }, context()),
        );
        const { failure, headers } = await send(agent, read(age, index));
        if (failure !== null) throw new Error(`cannot read the list of ${userOf(age, index)}: ${failure}`);
        tokens.set(userOf(age, index), String(headers['session-token']));
      });
    for (const [name, next] of Object.entries(cases)) {
      await runClosedLoop({ inFlight, seconds: warmSeconds / 4, next: (index) => next(AGES[index % 2]!, index >> 1) });
      const cpuUs = await pairedRounds(AGES, 2 * rounds, async (age) => {
        const measured = await measureLoad({ server, next: (index) => next(age, index) }, inFlight, seconds / 4);
        failures.push(...measured.failures);
        return measured.cpuUsPerRequest;
      });
      table.push([name, ...cpuUs.map(median), median(ratiosByRound(cpuUs))]);
    }
  } finally {
    agent.destroy();
    connection.close();
    await server.stop();
  }
  const fullTable = [['CPU per request', 'Young, µs', 'Aged, µs', 'Ratio'], ...table];
  const summary = prose`Each aged list has the [actors](../limits.md#old-lists) of ${AGED_STARTS} starts of nodes. The CPU is that of all
    gateways and store nodes, for ${users} lists of ${SHORT_LIST} films.`;
  return {
    name: 'Aged lists',
    summary,
    summaryTable: fullTable,
    how: `${summary} Young and aged lists alternate for ${2 * rounds} rounds, with ${inFlight} requests in flight.`,
    goals: table.map(([name, , , ratio]) => ({
      what: `CPU on aged lists against young ones: ${String(name).toLowerCase()}`,
      value: Number(ratio),
      atMost: RATIO_MAX,
      unit: '',
    })),
    failures,
    table: fullTable,
  };
}

/** Commits one write for each earlier start of a node. Only a retry can bring its own deltas, so they pose as a batch's. */
async function addActors(store: ListStore, row: string): Promise<void> {
  const items = writesOfStarts(AGED_STARTS).map((delta) => ({ outcome: { result: 'absent' } as const, delta }));
  const request = { table: 'favorites', row, level: 'ALL', remove: items.map((_, at) => `gone-${at}`) } as const;
  const state = encodeBatchState({ basis: NOTHING_SEEN, readAtFallback: undefined, itemCount: 0, batch: encodeBatch(items) });
  await firstValueFrom(store.writeAll({ ...request, pending: pendingBatch(request, state) }, context()));
}
