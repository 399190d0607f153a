/**
 * Overload with real processes: the whole cluster on one core, the devices on another. The peak is the best throughput of several
 * closed loops. Then requests come at two and three times that rate, whether or not they are answered, and devices hang up after a
 * second. Goodput is what was answered with 2xx within that second.
 *
 * On a busy machine the cluster never gets the same share of its core. So the test compares goodput per second of CPU time that the
 * cluster received, at its peak and under overload. The peak is measured before and after each flood, and the mean counts.
 *
 * Half of the requests are adds, but a gateway sheds reads first, and an add costs more. The peak is therefore converted to the mix
 * that the flood was served.
 */
import { execFile, execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { adminToken, type GatewayState } from '@app/admin-api';
import type { GatewayAdmissionState } from '@app/nest/http/admission';
import { sumOfCpu } from '../../../bench/system-counters.js';
import { concurrently, eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import type { Orders, Phase, PhaseReport } from './generator.js';

const [CLUSTER_CORE, LOAD_CORE] = ['0', '1'];
const ZONES = ['a', 'b', 'c'];
const USERS = 200;
const FILMS = 10;
/** Until about then, the peak keeps rising: V8 compiles on the cluster's core, and the lists outgrow their single records. */
const WARM_UP_REQUESTS = 20_000;
const FLOOD_SECONDS = 8;
/** Normal load, relative to the peak. */
const NORMAL_LOAD = 0.5;
const RECOVERY_SECONDS = 8;
const IS_NORMAL = 0.99;
const GENERATOR_LATE_MS = 500;
const TRIES = 2;

/** The result of a load, and the CPU time that the cluster used for it. */
interface Served {
  readonly report: PhaseReport;
  readonly cpuSeconds: number;
  readonly perSecond: number;
  readonly perCpuSecond: number;
}

interface Peak extends Served {
  readonly addsPerCpuSecond: number;
}

/** Interpolates the cost of a request between half adds and only adds. */
function perCpuSecondAt(addShare: number, { perCpuSecond, addsPerCpuSecond }: Peak): number {
  const weight = 2 * addShare - 1;
  return 1 / ((1 - weight) / perCpuSecond + weight / addsPerCpuSecond);
}

const missing = missingPrerequisite();
if (missing !== null) console.log(`skipped: overload with real processes: ${missing}`);

describe.skipIf(missing !== null)('a cluster on one core, flooded from another', () => {
  let cluster: LocalCluster;
  let peak: Peak;

  beforeAll(async () => {
    cluster = await localCluster({ environment: { ...process.env, TRIPTYCH_LOG_LEVEL: 'warn' } });
    for (const { pid } of cluster.processes)
      if (pid !== null) execFileSync('taskset', ['-a', '-c', '-p', CLUSTER_CORE, String(pid)]);
    const lists = Array.from(
      { length: USERS * FILMS },
      (_, index) => `/v1/users/flood-${index % USERS}/favorites/film-${Math.floor(index / USERS)}`,
    );
    await concurrently(lists, 24, async (list) => {
      // A gateway that has just started is slow and refuses requests, so retry.
      await eventually(
        async () => (await fetch(cluster.gateway(ZONES[list.length % 3]!) + list, { method: 'PUT' })).status === 200,
        10_000,
        `${list} is added`,
      );
    });
    for (let served = 0; served < WARM_UP_REQUESTS;)
      served += (await load({ kind: 'closed', devices: 48, seconds: 5 })).report.good;
    peak = await measurePeak();
  });
  afterAll(() => cluster.end());

  it.each([
    [2, 0.8],
    [3, 0.6],
  ])('at %i times its capacity serves at least %f of it, and recovers within 5 s', async (times, share) => {
    const normal: Phase = { kind: 'open', ratePerSecond: NORMAL_LOAD * peak.perSecond, seconds: 2 };
    const before = await load(normal);
    const countsBefore = await gatewayCounts();
    const during = await floodOf(times * peak.perSecond);
    const countsAfter = await gatewayCounts();
    const increaseOf = (name: string): number => countsAfter[name]! - countsBefore[name]!;
    const addShare = increaseOf('admitted adds') / increaseOf('admitted');
    const counts = Object.entries(countsAfter).map(
      ([name, count]) => `${name} ${name.startsWith('limit') ? count : increaseOf(name)}`,
    );
    const after = await load({ ...normal, seconds: RECOVERY_SECONDS });
    const [peakBefore, peakNow] = [peak, (peak = await measurePeak())];
    const goodput = during.perCpuSecond / ((perCpuSecondAt(addShare, peakBefore) + perCpuSecondAt(addShare, peakNow)) / 2);
    const recoverySeconds = recoveryOf(after.report);
    for (const [what, served] of Object.entries({ before, during, after })) say(`${times} times: ${what}`, served);
    console.log(`${times} times: gateways during the flood: ${counts.join(', ')}`);
    console.log(
      `${times} times: goodput ${percent(goodput)} of the peak per second of CPU, ${percent(during.perSecond / peakBefore.perSecond)} by the clock; normal service after ${recoverySeconds} s`,
    );
    expect(during.report.sent / during.report.seconds, 'the flood was as large as it should be').toBeGreaterThan(
      0.95 * times * peakBefore.perSecond,
    );
    expect(goodput).toBeGreaterThanOrEqual(share);
    expect(recoverySeconds).toBeLessThanOrEqual(5);
  });

  /** Repeats the flood once if the generator, which has its own core, was delayed: it then sent nothing for a while and too much at once. */
  async function floodOf(ratePerSecond: number): Promise<Served> {
    for (let turn = 1; ; turn++) {
      const during = await load({ kind: 'open', ratePerSecond, seconds: FLOOD_SECONDS });
      if (during.report.latestMs < GENERATOR_LATE_MS) return during;
      say('not counted, the generator was late', during);
      expect(turn, 'inconclusive: the generator was late twice').toBeLessThan(TRIES);
    }
  }

  async function measurePeak(): Promise<Peak> {
    return { ...(await bestClosedLoop(false)), addsPerCpuSecond: (await bestClosedLoop(true)).perCpuSecond };
  }

  async function bestClosedLoop(onlyAdds: boolean): Promise<Served> {
    const levels: Served[] = [];
    for (const devices of [24, 48, 96]) levels.push(await load({ kind: 'closed', devices, seconds: 3 }, onlyAdds));
    levels.forEach((level, index) => say(`closed loop of ${[24, 48, 96][index]}${onlyAdds ? ' adds' : ''}`, level));
    return levels.reduce((best, level) => (level.perSecond > best.perSecond ? level : best));
  }

  async function load(phase: Phase, onlyAdds = false): Promise<Served> {
    const gateways = ZONES.map((zone) => new URL(cluster.gateway(zone)).host);
    const orders: Orders = { gateways, prefix: 'flood', users: USERS, phase, onlyAdds };
    const generator = path.resolve('test/system/overload/generator.ts');
    const cpu = (): number => sumOfCpu(cluster.processes.flatMap(({ pid }) => pid ?? []));
    const before = cpu();
    const { stdout } = await promisify(execFile)(
      'taskset',
      ['-c', LOAD_CORE, process.execPath, generator, JSON.stringify(orders)],
      { maxBuffer: 1 << 26 },
    );
    const cpuSeconds = (cpu() - before) / 1e6;
    const report = JSON.parse(stdout) as PhaseReport;
    return { report, cpuSeconds, perSecond: report.good / report.seconds, perCpuSecond: report.good / cpuSeconds };
  }

  /** Totals of all gateways so far: requests admitted, refused by reason, and abandoned by devices. */
  async function gatewayCounts(): Promise<Record<string, number>> {
    const authorization = `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}`;
    const counts: Record<string, number> = {};
    const add = (name: string, count: number): void => void (counts[name] = (counts[name] ?? 0) + count);
    for (const { role, zone, adminPort } of cluster.processes) {
      if (role !== 'gateway') continue;
      const response = await fetch(`http://127.0.0.1:${adminPort}/admin/state`, { headers: { authorization } });
      const { admission, requests } = (await response.json()) as GatewayState & { admission: GatewayAdmissionState };
      add('abandoned', requests.abandoned);
      add('admitted adds', admission.lines.write.admitted);
      add(`limit of ${zone}`, admission.limit);
      for (const { admitted, refused } of Object.values(admission.lines)) {
        add('admitted', admitted);
        for (const [why, count] of Object.entries(refused)) add(why, count);
      }
      add(
        'late',
        Object.values(admission.refusedLate).reduce((sum, count) => sum + count),
      );
    }
    return counts;
  }
});

/** Time from the end of the flood until all further requests were served, s. */
function recoveryOf({ quarters }: PhaseReport): number {
  const last = quarters.findLastIndex(({ good, sent }) => good < IS_NORMAL * sent);
  return (last + 1) / 4;
}

function say(
  what: string,
  {
    report: { sent, seconds, byStatus, p50Ms, p99Ms, refusedP50Ms, connections, latestMs },
    cpuSeconds,
    perSecond,
    perCpuSecond,
  }: Served,
): void {
  const answers = Object.entries(byStatus).map(([status, count]) => `${status}: ${count}`);
  const good = `${perSecond.toFixed(0)}/s good (p50 ${p50Ms} ms, p99 ${p99Ms} ms), ${perCpuSecond.toFixed(0)} per CPU second (${percent(cpuSeconds / seconds)} of a core)`;
  console.log(
    `${what}: ${(sent / seconds).toFixed(0)}/s sent, ${good}; refused after ${refusedP50Ms} ms; ${answers.join(', ')}; ${connections} connections, generator late by ${latestMs} ms`,
  );
}

const percent = (share: number): string => `${(100 * share).toFixed(0)}%`;

function missingPrerequisite(): string | null {
  if (availableParallelism() < 2) return 'it needs one core for the cluster and one for the load';
  try {
    execFileSync('taskset', ['-c', LOAD_CORE, 'true'], { stdio: 'ignore' });
    return null;
  } catch {
    return 'taskset cannot assign cores here';
  }
}
