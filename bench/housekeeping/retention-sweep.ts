/**
 * Measures requests while the gateways sweep a limited list whose table is larger than the hosts' memory. It has a cluster of its own,
 * with the sizes of the soak. Every list has one item too many, so the sweep reads each from the disk, and evicts an item.
 */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { lastValueFrom } from 'rxjs';
import { openCluster } from '@app/cluster-admin';
import { type CallContext, DECLARED_LIST_TABLES, type RowKey, serviceContext, SYSTEM_TABLE } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { withConnection } from '@app/migration-control';
import { listIdOf, recordLimits } from '@app/retention';
import { retried } from '@app/runtime';
import { systemClock } from '@app/time';
import type { Bench } from '../bench.js';
import { Workload } from '../comparison/workload.js';
import { FILLED_LIST_LENGTH, fillHosts, formCluster, type LimitedHost, limitedHosts } from '../limited-host.js';
import { prose } from '../report.js';
import { CHECKPOINT_LENGTHS } from './kinds-of-work.js';
import { type Period, SteadyLoad, until } from './steady-load.js';

const LIST = { table: DECLARED_LIST_TABLES.set, suffix: ':history' };
const PROGRESS: RowKey = { table: SYSTEM_TABLE, row: 'limit-sweep' };
const SAMPLED_LISTS = 1_000;
const PATIENTLY = { timeoutMs: 60_000, intervalMs: 500 };

export interface MeasuredSweep {
  readonly calm: Period;
  readonly sweep: Period;
  /** The memory limit of a host, relative to its table. */
  readonly memoryShare: number;
  readonly summary: string;
}

const keyOf = (user: number): RowKey => ({ table: LIST.table, row: `user-${user}${LIST.suffix}` });
const context = (): CallContext => serviceContext('bench', systemClock.monotonicMs() + 10_000);

/** Needs root. */
export async function measureSweep(bench: Bench): Promise<MeasuredSweep> {
  const { size } = bench;
  const owners = Math.ceil(size.soakFavorites / FILLED_LIST_LENGTH);
  const hosts = await limitedHosts(bench, 'sweep');
  try {
    await formCluster(hosts);
    // The first write activates the table.
    const first = { ...keyOf(owners), item: 'first', operation: { kind: 'add', value: new Uint8Array(0) } } as const;
    await withStore(bench, hosts, (store) => retried(() => lastValueFrom(store.write(first, context())), PATIENTLY));
    const tableMb = await fillHosts(bench, hosts, owners, LIST);
    const { periods, trimmedShare } = await withStore(bench, hosts, async (store) => ({
      periods: await measure(bench, hosts, store),
      trimmedShare: await trimmedShareOf(store, owners),
    }));
    if (trimmedShare === 0) throw new Error('the sweep has trimmed no list');
    if (hosts.some(({ crashes }) => crashes > 0)) throw new Error('a host has crashed during the sweep');
    const summary = prose`Three hosts have ${size.soakMemoryMb} MB of memory and a ${tableMb} MB table each, in which every list is over its
      limit. They serve ${size.housekeepingPerSecond} mixed requests per second for ${size.users} other lists. The sweep trimmed about ${Math.round(100 * trimmedShare)}% of ${owners} lists.`;
    return { calm: periods[0]!, sweep: periods[1]!, memoryShare: size.soakMemoryMb / tableMb, summary };
  } finally {
    await Promise.all(hosts.map((host) => host.stop('SIGKILL')));
  }
}

async function measure(bench: Bench, hosts: readonly LimitedHost[], store: ListStore): Promise<readonly Period[]> {
  const { size } = bench;
  const load = new SteadyLoad(bench, { urls: hosts.map(({ url }) => url) }, new Workload(size.users), () => {});
  const period = (name: string): Promise<void> =>
    load.measure(name, delay(1_000 * CHECKPOINT_LENGTHS * size.housekeepingSeconds), {}, CHECKPOINT_LENGTHS);
  // The summary scan reads the whole table, so it would disturb the calm period.
  await until(async () => (await Promise.all(hosts.map((host) => host.state()))).every((state) => state.store.summary.scans > 0));
  await load.sendDuring(delay(1_000 * size.warmSeconds));
  await period('Calm');
  await lastValueFrom(recordLimits(store, listIdOf(keyOf(0))!, [{ keepNewest: FILLED_LIST_LENGTH - 1 }], context));
  await load.sendDuring(until(async () => (await lastValueFrom(readList(store, PROGRESS, context))).length > 0));
  await period('Retention sweep');
  return load.periods;
}

async function trimmedShareOf(store: ListStore, owners: number): Promise<number> {
  const sampled = Math.min(owners, SAMPLED_LISTS);
  let trimmed = 0;
  for (let user = 0; user < sampled; user++)
    if ((await lastValueFrom(readList(store, keyOf(user), context))).length < FILLED_LIST_LENGTH) trimmed++;
  return trimmed / sampled;
}

/** Connects like a command on the first host. */
async function withStore<T>(bench: Bench, hosts: readonly LimitedHost[], use: (store: ListStore) => Promise<T>): Promise<T> {
  const directory = path.dirname(hosts[0]!.storeDirectory);
  const cluster = await openCluster({ data: directory, wire: true }, {});
  const options = { cluster, directory, build: bench.programs, reportsAs: null, signal: new AbortController().signal };
  return withConnection(options, ({ engine }) => use(engine.store));
}
