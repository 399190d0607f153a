/** Measures what a second region costs: the bytes between the regions, the time until a write is visible, and local latency. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:http';
import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { build, type Histogram } from 'hdr-histogram-js';
import { injectFault } from '@app/cluster-admin';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';
import { startRegions } from '../libs/local-cluster/src/regions/local-regions.js';
import { entriesIn } from '../libs/local-cluster/src/supervisor/entries.js';
import type { ActorId } from '../libs/store/src/core/causality/dot.js';
import { readingAt } from '../libs/store/src/core/causality/hybrid-logical-clock.js';
import { encodeHint } from '../libs/store/src/core/hints/hint-record.js';
import { encodeDelta } from '../libs/store/src/core/row/delta.js';
import { lastPosition } from '../libs/store/src/core/row/position.js';
import { failuresText, type LoadRequest, type OpenLoopResult, runOpenLoop, send } from '../test/support/load/timed-load.js';
import type { Bench } from './bench.js';
import { pairedRounds } from './paired-rounds.js';
import { type Finding, median, prose } from './report.js';
import { startTriptych } from './targets.js';

const ROUND_TRIP_MS = 100;
const SLOW_DELAY_MS = 400;
/** One add in this interval is followed to the other region. */
const PROBE_EVERY_MS = 100;
const POLL_EVERY_MS = 10;
const VISIBLE_WITHIN_MS = 30_000;
/** Long enough for the last shipments to be acknowledged. */
const SETTLE_MS = 500;
/** Above this fraction of failed requests, the result would partly measure rejections. */
const FAILED_MAX = 0.01;

export async function regions({ programs, directory, log, size }: Bench): Promise<Finding> {
  const { seconds, rounds, warmSeconds, addsPerSecond, ownZones: zones, users } = size;
  const [healthySeconds, turnSeconds] = [5 * seconds, 0.75 * seconds];
  // Both regions write each add, on the same cores. Half the usual rate would saturate a slow machine.
  const [highRate, lowRate, localRate] = [addsPerSecond / 4, addsPerSecond / 10, addsPerSecond / 5];
  const clusters: Pick<ClusterHandle, 'stop'>[] = [];
  try {
    log('starting two linked regions');
    const linked = await startRegions({
      regions: 2,
      regionDelayMs: ROUND_TRIP_MS,
      zones,
      nodesPerZone: 1,
      port: 0,
      dataDirectory: path.join(directory, 'regions'),
      entries: entriesIn(programs),
      environment: { ...process.env, TRIPTYCH_LOG_LEVEL: 'warn', TRIPTYCH_FAULTS: 'on' },
    });
    clusters.push(...linked);
    const [home, other] = linked as [ClusterHandle, ClusterHandle];
    const adds = new Adds(home, users);
    await adds.warmUp(highRate, warmSeconds / 2);
    await measureHealthy(adds, home, other, lowRate, warmSeconds / 20);
    const high = await measureHealthy(adds, home, other, highRate, healthySeconds);
    const low = await measureHealthy(adds, home, other, lowRate, healthySeconds);

    log('starting a cluster with one region');
    const { cluster } = await startTriptych({ programs, directory, name: 'One region', zones, nodesPerZone: 1 });
    clusters.push(cluster);
    const loneAdds = new Adds(cluster, users);
    // Give both clusters the same number of adds, so that their code is equally warm and their lists are equally long.
    await loneAdds.warmUp(addsPerSecond, adds.count / addsPerSecond);
    const compare = async (): Promise<number[]> => {
      const sides = await pairedRounds([loneAdds, adds], rounds, (side) => side.run(localRate, turnSeconds));
      // One stall of the machine would decide the p99 of the pooled rounds.
      return sides.map((turns) => median(turns.map(({ latencies }) => msAt(99, latencies))));
    };
    const fault = { peer: other.clusterId, fault: { delayMs: SLOW_DELAY_MS } };
    for (const store of storesOf(home)) await injectFault(home.connection, store, fault);
    for (const { pid } of other.status().processes) yieldCores(pid!);
    const slow = await compare();
    await home.kill(other.plan.region);
    const gone = await compare();

    const rows = (what: string, [one, two]: number[]) => [
      [`p99 of local adds, other region ${what}, ms`, two!],
      [`p99 of adds with one region in the same rounds (${what}), ms`, one!],
    ];
    return {
      name: 'Regions',
      summary: prose`Two regions of ${zones} store nodes have a round-trip time of ${ROUND_TRIP_MS} ms. At ${high.perSecond} adds per
        second, a quorum read in the other region sees an add after ${msAt(50, high.visible)} ms at p50 and
        ${msAt(99, high.visible)} ms at p99. Each add sends ${high.bytesPerAdd} bytes between the regions, or
        ${low.bytesPerAdd} at ${low.perSecond} adds per second. Compared with a single region, the p99 of local adds is
        ${slow[1]! / slow[0]!} times as high when the other region is slow, and ${gone[1]! / gone[0]!} times when it is
        down.`,
      failures: [...adds.failures, ...loneAdds.failures],
      how: [
        `Two regions of ${zones} store nodes each have a round-trip time of ${ROUND_TRIP_MS} ms. One region receives single adds at QUORUM in an open loop, for ${healthySeconds} s at each rate.`,
        `The byte counts are the TCP payload of all connections between the regions, in both directions, including repair and heartbeats. One copy is the`,
        `table, row and delta of an add (${Math.round(adds.bytes / adds.count)} bytes). Visibility is the time from an add's response until a QUORUM read in the other region, repeated every ${POLL_EVERY_MS} ms, returns the film.`,
        `Visibility is sampled for one add every ${PROBE_EVERY_MS} ms, and the first read is sent ${ROUND_TRIP_MS / 2} ms after the response.`,
        `Local latency is measured at ${localRate} adds per second, as the median of ${rounds} rounds of ${turnSeconds} s, interleaved with rounds on a single-region cluster. In the slow case, requests to the`,
        `other region are delayed by an additional ${SLOW_DELAY_MS} ms, and that region runs at the lowest CPU priority but shares the disk. In the gone case, its processes have been killed.`,
      ].join('\n'),
      goals: [
        {
          what: 'p99 of local writes with the other region slow, relative to one region',
          value: slow[1]! / slow[0]!,
          atMost: 1.1,
          unit: '',
        },
        {
          what: 'p99 of local writes with the other region gone, relative to one region',
          value: gone[1]! / gone[0]!,
          atMost: 1.1,
          unit: '',
        },
        {
          what: 'p99 of the time until a write is visible in the other region',
          value: Math.max(msAt(99, high.visible), msAt(99, low.visible)),
          atMost: 250,
          unit: 'ms',
        },
        {
          what: `bytes between regions, in copies of each write, at ${high.perSecond} adds per second`,
          value: high.copies,
          atMost: 1.3,
          unit: '',
        },
        {
          what: `bytes between regions, in copies of each write, at ${low.perSecond} adds per second`,
          value: low.copies,
          atMost: 1.3,
          unit: '',
        },
      ],
      table: [
        ['measurement', 'value'],
        ...[high, low].flatMap(({ perSecond, visible, bytesPerAdd }) => [
          [`bytes between regions per add, at ${perSecond} adds per second`, bytesPerAdd],
          [`visible after, p50 at ${perSecond} adds per second, ms`, msAt(50, visible)],
          [`visible after, p99 at ${perSecond} adds per second, ms`, msAt(99, visible)],
        ]),
        ...rows('slow', slow),
        ...rows('gone', gone),
      ],
    };
  } finally {
    for (const cluster of clusters.reverse()) await cluster.stop();
  }
}

/** Generates adds of new films, and counts the size of one copy of each. */
class Adds {
  /** The failures of all measured adds. */
  readonly failures: string[] = [];
  count = 0;
  bytes = 0;
  readonly #gateways: readonly string[];

  constructor(
    cluster: ClusterHandle,
    private readonly users: number,
  ) {
    this.#gateways = gatewaysOf(cluster);
  }

  next(): LoadRequest {
    const index = this.count++;
    const [row, item] = [`user-${index % this.users}`, `some-film-${1_900 + Math.floor(index / this.users)}`];
    const [dot, hlc] = [{ actor: '0'.repeat(16) as ActorId, counter: 1 }, readingAt(Date.now())];
    const version = { facet: 'cell', position: lastPosition(hlc, dot), value: Buffer.from('\u0001{"zone":"zone-a"}') } as const;
    const delta = encodeDelta({ item, dot, hlc, supersedes: [], version });
    this.bytes += encodeHint({ key: { table: 'favorites', row }, delta }).length;
    return { method: 'PUT', url: `${this.#gateways[index % this.#gateways.length]}/v1/users/${row}/favorites/${item}` };
  }

  /** Ignores failures, because a cold gateway sheds load. */
  async warmUp(perSecond: number, seconds: number): Promise<void> {
    await runOpenLoop({ perSecond, seconds, next: () => this.next() });
    await delay(SETTLE_MS);
  }

  async run(perSecond: number, seconds: number): Promise<OpenLoopResult> {
    const result = await runOpenLoop({ perSecond, seconds, next: () => this.next() });
    this.failures.push(...result.failures);
    if (result.failures.length > FAILED_MAX * result.requests)
      throw new Error(`too many of ${result.requests} adds failed: ${failuresText(result.failures)}`);
    return result;
  }
}

async function measureHealthy(adds: Adds, home: ClusterHandle, other: ClusterHandle, perSecond: number, seconds: number) {
  const before = { wire: bytesBetween(home, other), copies: adds.bytes, count: adds.count };
  const visible = build({ highestTrackableValue: 60_000_000 });
  const agent = new Agent({ keepAlive: true });
  const readers = gatewaysOf(other);
  const probe = async (index: number): Promise<void> => {
    await delay(index * PROBE_EVERY_MS);
    const add = adds.next();
    const { failure } = await send(agent, add);
    if (failure !== null) return void adds.failures.push(failure);
    const addedMs = performance.now();
    const read = { method: 'GET', url: readers[index % readers.length] + new URL(add.url).pathname } as const;
    // No write can be visible before it has crossed.
    await delay(ROUND_TRIP_MS / 2);
    while ((await send(agent, read)).failure !== null) {
      if (performance.now() - addedMs > VISIBLE_WITHIN_MS) throw new Error(`${read.url} did not appear in the other region`);
      await delay(POLL_EVERY_MS);
    }
    visible.recordValue(Math.round((performance.now() - addedMs) * 1_000));
  };
  const probes = Array.from({ length: Math.ceil((seconds * 1_000) / PROBE_EVERY_MS) }, (_, index) => probe(index));
  await Promise.all([adds.run(Math.max(1, perSecond - 1_000 / PROBE_EVERY_MS), seconds), ...probes]).finally(() =>
    agent.destroy(),
  );
  await delay(SETTLE_MS);
  const wire = bytesBetween(home, other) - before.wire;
  return { perSecond, visible, copies: wire / (adds.bytes - before.copies), bytesPerAdd: wire / (adds.count - before.count) };
}

/** Sums the kernel's counters of the open connections that a store node of either region has made to the other region. */
function bytesBetween(one: ClusterHandle, other: ClusterHandle): number {
  const sockets = execFileSync('ss', ['-tinpOH', 'state', 'established'], { encoding: 'utf8' }).split('\n');
  const between = (from: ClusterHandle, to: ClusterHandle): string[] =>
    sockets.filter((line) => {
      const peer = line.trim().split(/\s+/)[3];
      const isTo = storesOf(to).some(({ host, port }) => peer === `${host}:${port}`);
      return isTo && storesOf(from).some(({ pid }) => line.includes(`pid=${pid},`));
    });
  const counters = [...between(one, other), ...between(other, one)].flatMap((line) => [
    ...line.matchAll(/bytes_(?:sent|received):(\d+)/g),
  ]);
  if (counters.length === 0) throw new Error('ss shows no connection between the regions');
  return counters.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

/**
 * Gives a process the lowest CPU priority. In production, each region has its own machines and does not compete for another's cores.
 * Linux schedules by session if autogroups are enabled, and by thread otherwise, so this sets both priorities.
 */
function yieldCores(pid: number): void {
  const { PRIORITY_LOW } = constants.priority;
  for (const thread of readdirSync(`/proc/${pid}/task`)) setPriority(Number(thread), PRIORITY_LOW);
  if (existsSync(`/proc/${pid}/autogroup`)) writeFileSync(`/proc/${pid}/autogroup`, String(PRIORITY_LOW));
}

const storesOf = (cluster: ClusterHandle) => cluster.status().processes.filter(({ role }) => role === 'store');

const gatewaysOf = ({ processes }: ClusterHandle): string[] =>
  processes.filter(({ role }) => role === 'gateway').map(({ host, port }) => `http://${host}:${port}`);

const msAt = (percentile: number, latencies: Histogram): number => latencies.getValueAtPercentile(percentile) / 1_000;
