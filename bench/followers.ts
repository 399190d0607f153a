/**
 * Measures a follower's first pass, its delay and its throughput. Direct writes have the highest rate, but a busy follower slows them
 * down, because they share its event loop. The peak is therefore also measured through the gateways.
 */
import { Agent } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { EMPTY, lastValueFrom } from 'rxjs';
import { type CallContext, FOLLOWER_PRINCIPAL, type Item, type RowKey, serviceContext, zoneId } from '@app/contracts';
import { Follower } from '@app/followers';
import { type ListStore, readList, type TableScan } from '@app/list-store';
import { concurrently, retried } from '@app/runtime';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { type OpenLoopResult, p99, runOpenLoop, send } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { type Finding, prose } from './report.js';
import { startTriptych } from './targets.js';

const LIST = { table: 'favorites', suffix: '' };
const PATIENTLY = { intervalMs: 100, timeoutMs: 1_800_000 };
const CALL_TIMEOUT_MS = 30_000;

const keyOf = (owner: string): RowKey => ({ table: LIST.table, row: owner + LIST.suffix });
const context = (priority?: CallContext['priority']): CallContext =>
  serviceContext('bench', systemClock.monotonicMs() + CALL_TIMEOUT_MS, priority);

/** Adds items, and times each from the start of its add to its first delivery. */
class TimedList {
  readonly follower: Follower<Item[]>;
  readonly undelivered = new Map<string, number>();
  #delaysMs: number[] = [];
  #count = 0;

  constructor(
    private readonly store: ListStore & TableScan,
    private readonly owners: number,
  ) {
    this.follower = new Follower({
      name: 'bench',
      application: null,
      list: LIST,
      source: () => ({ store, feed: store.changes! }),
      read: (owner) => readList(store, keyOf(owner), () => serviceContext(FOLLOWER_PRINCIPAL, context().deadlineMs)),
      handle: (_, items) => {
        for (const { item } of items) {
          if (this.undelivered.has(item)) this.#delaysMs.push(performance.now() - this.undelivered.get(item)!);
          this.undelivered.delete(item);
        }
        return EMPTY;
      },
      knownOwners: () => EMPTY,
      onFailure() {},
      clock: systemClock,
      random: systemRandom,
    });
  }

  #beginAdd(): { readonly key: RowKey; readonly item: string } {
    const [key, item] = [keyOf(`owner-${this.#count % this.owners}`), `timed-${this.#count++}`];
    this.undelivered.set(item, performance.now());
    return { key, item };
  }

  readonly add = async (): Promise<void> => {
    const { key, item } = this.#beginAdd();
    const write$ = () =>
      this.store.write({ ...key, item, operation: { kind: 'add', value: new Uint8Array(0) } }, context('write'));
    await retried(() => lastValueFrom(write$()), { ...PATIENTLY, timeoutMs: CALL_TIMEOUT_MS });
  };

  readonly addThrough = async (url: string, agent: Agent): Promise<void> => {
    const { key, item } = this.#beginAdd();
    const put = async (): Promise<void> => {
      const { failure } = await send(agent, { method: 'PUT', url: `${url}/v1/users/${key.row}/favorites/${item}` });
      if (failure !== null) throw new Error(failure);
    };
    await retried(put, { ...PATIENTLY, timeoutMs: CALL_TIMEOUT_MS });
  };

  /** Waits for all deliveries, and returns the p99 of their delays since the last call. */
  async delayMs(): Promise<number> {
    await retried(async () => {
      if (this.undelivered.size > 0) throw new Error(`${this.undelivered.size} adds were not delivered`);
    }, PATIENTLY);
    const sorted = this.#delaysMs.splice(0).sort((a, b) => a - b);
    return sorted[Math.floor(0.99 * sorted.length)]!;
  }
}

function* during(seconds: number): Generator<null> {
  for (const untilMs = performance.now() + 1_000 * seconds; performance.now() < untilMs;) yield null;
}

export async function followers({ programs, directory, size }: Bench): Promise<Finding> {
  const {
    followedOwners: owners,
    housekeepingSeconds: seconds,
    housekeepingPerSecond: perSecond,
    inFlight,
    ownZones: zones,
  } = size;
  const server = await startTriptych({ programs, directory, name: 'Followers', zones, nodesPerZone: 1 });
  const { cluster, urls } = server;
  const seeds = cluster.processes.filter(({ role }) => role === 'store');
  const connection = connectListStore({ seeds, clusterId: cluster.clusterId, nodeName: 'bench', zone: zoneId('zone-a') });
  const agent = new Agent({ keepAlive: true });
  const list = new TimedList(connection.store, owners);
  const requests = (forSeconds: number): Promise<OpenLoopResult> =>
    runOpenLoop({
      perSecond,
      seconds: forSeconds,
      next: (at) => {
        const url = `${urls[at % urls.length]}/v1/users/user-${at % 499}/favorites`;
        return at % 5 === 0 ? { method: 'PUT', url: `${url}/film-${Date.now()}` } : { method: 'GET', url };
      },
    });
  try {
    await whenReady(connection, CALL_TIMEOUT_MS);
    await concurrently(Array(owners).keys(), inFlight, list.add);
    await requests(size.warmSeconds);
    const calm = await requests(seconds);
    const beganMs = performance.now();
    list.follower.start();
    const [disturbed, passSeconds] = await Promise.all([
      requests(seconds),
      list.delayMs().then(() => (performance.now() - beganMs) / 1_000),
    ]);
    await concurrently(during(seconds), 1, () => Promise.all([list.add(), delay(1_000 / perSecond)]));
    const steadyMs = await list.delayMs();
    const peakPerSecond = (await concurrently(during(seconds), inFlight, list.add)).length / seconds;
    const peakMs = await list.delayMs();
    let sent = 0;
    await concurrently(during(seconds), inFlight, () => list.addThrough(urls[sent++ % urls.length]!, agent));
    const gatewaysMs = await list.delayMs();
    const slowdown = p99(disturbed) / p99(calm);
    return {
      name: 'Followers',
      summary: prose`A follower's first pass over ${owners} owners takes ${passSeconds} s, during which requests have ${slowdown} times
        their usual p99. A change reaches the handler within ${steadyMs} ms at the p99, or ${peakMs} ms at the peak of
        ${peakPerSecond} adds per second.`,
      how: `One process follows a list in ${zones} zones, with an empty handler. The gateways serve ${perSecond} requests/s before and during the first pass. The same process then adds items for ${seconds} s at up to that rate, and for ${seconds} s with ${inFlight} adds in flight, first directly and then through the gateways.`,
      goals: [
        { what: 'p99 of the time from a change to its delivery', value: steadyMs, atMost: 1_000, unit: 'ms' },
        { what: 'the same at the highest write rate', value: Math.max(peakMs, gatewaysMs), atMost: 1_000, unit: 'ms' },
        { what: "p99 during a follower's first pass, relative to a calm cluster", value: slowdown, atMost: 2, unit: '' },
      ],
      failures: [...calm.failures, ...disturbed.failures],
      table: [
        ['measurement', 'result'],
        ['p99 of requests when calm, ms', p99(calm)],
        ['p99 of requests during the first pass, ms', p99(disturbed)],
        ['first pass, s', passSeconds],
        ['direct adds/s', peakPerSecond],
        ['p99 of their delay, ms', peakMs],
        ['adds/s through the gateways', sent / seconds],
        ['p99 of their delay, ms', gatewaysMs],
      ],
    };
  } finally {
    await lastValueFrom(list.follower.stop(), { defaultValue: null });
    agent.destroy();
    connection.close();
    await server.stop();
  }
}
