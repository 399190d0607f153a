/**
 * Measures an indexed list: the cost of an add, the cost of a page as the table grows, and other requests while the owners of a
 * popular item are read. This process runs the list's service, so the costs exclude HTTP, which would dilute the ratios.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { lastValueFrom, type Observable } from 'rxjs';
import { type CallContext, serviceContext, zoneId } from '@app/contracts';
import { concurrently, retried } from '@app/runtime';
import { defineList, indexedListOf, PAGE_MAX, storedList } from '@app/services';
import { connectListStore, whenReady } from '@app/store-client';
import { SeededRandom, systemClock } from '@app/time';
import { p99 } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { storeStates } from './cluster-state.js';
import { Workload } from './comparison/workload.js';
import { mean, ratioOf, untilQuiet } from './duet/lockstep.js';
import { SteadyLoad } from './housekeeping/steady-load.js';
import { pairedRounds } from './paired-rounds.js';
import { type Finding, prose } from './report.js';
import { withSharedCheckpoints, type WriteRound } from './shared-checkpoints.js';
import { sumOfCpu } from './system-counters.js';
import { startTriptych } from './targets.js';

const INDEXED = defineList('wishes', { kind: 'set', indexed: true });
const PLAIN = defineList('plains', { kind: 'set' });
const PATIENTLY = { intervalMs: 100, timeoutMs: 60_000 };
/** The default deadline of a call. */
const CALL_TIMEOUT_MS = 2_000;
/** The small table has this fraction of the owners. */
const SMALL_SHARE = 0.01;
const PAGE_READINGS = 5;
const ADDED_ITEMS = 10_000;
/** The rounds alternate between groups of users, so that no list gets more than about 20 items. */
const ADDER_GROUPS = 4;

const context = (): CallContext => serviceContext('bench', systemClock.monotonicMs() + CALL_TIMEOUT_MS, 'write');
const patiently = <T>(call: () => Observable<T>): Promise<T | null> =>
  retried(() => lastValueFrom(call(), { defaultValue: null }), PATIENTLY);

export async function owners(bench: Bench): Promise<Finding> {
  const { programs, directory, size, log } = bench;
  const { indexedOwners: many, inFlight, ownZones: zones, housekeepingSeconds: seconds } = size;
  const few = Math.ceil(SMALL_SHARE * many);
  const server = await startTriptych({ programs, directory, name: 'Owners', zones, nodesPerZone: 1 });
  const { clusterId, processes } = server.cluster;
  const seeds = processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId, nodeName: 'bench', zone: zoneId('zone-a') });
  const [plain, indexed] = [storedList(PLAIN, connection.store, systemClock), storedList(INDEXED, connection.store, systemClock)];
  const cpuUs = (): number => sumOfCpu([process.pid, ...server.pids()['stores']!]);

  /** Includes the work that is left behind, such as writing the table. */
  const cpuOf = async (work: () => Promise<unknown>): Promise<number> => {
    const beforeUs = cpuUs();
    await work();
    await untilQuiet(() => [cpuUs()]);
    return cpuUs() - beforeUs;
  };
  const engineTotals = async (): Promise<{ checkpoints: number; logBytes: number }> => {
    const states = await storeStates(server.cluster);
    const total = (name: 'checkpoints' | 'logBytes'): number => states.reduce((sum, { store }) => sum + store.engine[name], 0);
    return { checkpoints: total('checkpoints'), logBytes: total('logBytes') };
  };
  const fill = (item: string, count: number): Promise<unknown> =>
    concurrently(Array(count).keys(), inFlight, (at) => patiently(() => indexed.add({ user: `owner-${at}`, item }, context())));
  let slowestPageMs = 0;
  const readAll = async (item: string, expected: number): Promise<void> => {
    const found = new Set<string>();
    for (let after: string | null | undefined; after !== null;) {
      const beganMs = performance.now();
      const page = await lastValueFrom(indexed.owners({ item, limit: PAGE_MAX, after }, context()));
      slowestPageMs = Math.max(slowestPageMs, performance.now() - beganMs);
      for (const owner of page.owners) found.add(owner);
      after = page.next;
    }
    if (found.size !== expected) throw new Error(`${item} has ${expected} owners, but the pages had ${found.size}`);
  };
  const usPerOwner = async (): Promise<number> => {
    const read = (): Promise<unknown> => concurrently(Array(PAGE_READINGS).keys(), 1, () => readAll('rare', few));
    await cpuOf(read);
    return (await cpuOf(read)) / PAGE_READINGS / few;
  };
  const roundOfAdds = async (list: typeof plain, round: number): Promise<WriteRound> => {
    const [random, count] = [new SeededRandom(round + 1), few];
    const add = (at: number) =>
      patiently(() =>
        list.add({ user: `adder-${round % ADDER_GROUPS}-${at}`, item: `book-${random.below(ADDED_ITEMS)}` }, context()),
      );
    const before = await engineTotals();
    const us = (await cpuOf(() => concurrently(Array(count).keys(), inFlight, add))) / count;
    const after = await engineTotals();
    return { us, loggedBytes: after.checkpoints === before.checkpoints ? after.logBytes - before.logBytes : null };
  };

  try {
    await whenReady(connection, PATIENTLY.timeoutMs);
    await fill('rare', few);
    await patiently(() => connection.store.ownerIndex!.declare(indexedListOf(INDEXED), context()));
    await patiently(() => indexed.owners({ item: 'rare', limit: PAGE_MAX }, context()));
    await retried(() => readAll('rare', few), PATIENTLY);
    await usPerOwner();
    const smallUs = await usPerOwner();
    await cpuOf(() => fill('popular', many));
    const largeUs = await usPerOwner();
    log(prose`an owner costs ${smallUs} µs in the small table, and ${largeUs} µs in the large one`);

    await pairedRounds([plain, indexed], 1, (list) => roundOfAdds(list, 0));
    const [plainUs, indexedUs] = withSharedCheckpoints(await pairedRounds([plain, indexed], 4 * size.duetRounds, roundOfAdds));
    const { ratio, error } = ratioOf({ rounds: indexedUs }, { rounds: plainUs });
    log(prose`an indexed add costs ${ratio} ± ${error} times a plain one`);

    const load = new SteadyLoad(bench, server, new Workload(size.users), () => {});
    await load.sendDuring(delay(1_000 * seconds));
    await load.measure('calm', delay(1_000 * seconds));
    slowestPageMs = 0;
    const beganMs = performance.now();
    await load.measure('paging', readAll('popular', many), {}, Infinity);
    const pagingSeconds = (performance.now() - beganMs) / 1_000;
    const [calm, paging] = load.periods;
    const slowdown = p99(paging!) / p99(calm!);
    return {
      name: 'Owners of an item',
      summary: prose`Without HTTP, an add to an indexed list costs ${ratio} ± ${error} times the CPU of a plain one. Reading ${many} owners
        takes ${pagingSeconds} s, during which requests have ${slowdown} times their usual p99. A page costs ${smallUs} µs per owner in a
        table of ${few} lists, and ${largeUs} µs in one of ${many}.`,
      how: `One process runs the service of a list in ${zones} zones. The costs are the CPU time of that process and of the store nodes. Checkpoints are charged by the bytes that each kind of add logs. The gateways serve ${size.housekeepingPerSecond} mixed requests/s before and while it reads pages of ${PAGE_MAX} owners without a pause.`,
      goals: [
        { what: 'CPU of an indexed add, relative to a plain one', value: ratio, atMost: 1.15, unit: '' },
        { what: 'p99 while reading the owners of an item, relative to a calm cluster', value: slowdown, atMost: 2, unit: '' },
        {
          what: 'CPU of a page of owners in a large table, relative to a small one',
          value: largeUs / smallUs,
          atMost: 1.25,
          unit: '',
        },
      ],
      failures: load.periods.flatMap(({ failures }) => failures),
      table: [
        ['measurement', 'result'],
        ['CPU of a plain add, µs', mean(plainUs)],
        ['CPU of an indexed add, µs', mean(indexedUs)],
        ['p99 of requests when calm, ms', p99(calm!)],
        ['p99 of requests while paging, ms', p99(paging!)],
        ['slowest page, ms', slowestPageMs],
      ],
    };
  } finally {
    connection.close();
    await server.stop();
  }
}
