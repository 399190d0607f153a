/**
 * Measures latency at half of peak throughput, the intended operating point. A closed loop finds the peak, and open loops then
 * send half that rate. The same load is sent to processes that only exchange messages, to show how much latency the machine
 * itself causes.
 */
import type { LoopDelay } from '@app/admin-api';
import type { Bench } from './bench.js';
import { ask } from './cluster-state.js';
import { failuresText, runLoad } from './load.js';
import { runOpenLoop } from './open-loop.js';
import { type Finding, median, prose } from './report.js';
import { add, fillShort, halfAndHalf, list, startMessagesAlone, type Load, type TriptychServer } from './targets.js';

const PEAK_ROUNDS = 3;
/** Open loops run longer than closed ones by this factor, because p99.9 needs thousands of requests. */
const LONGER = 5;

export async function halfPeak(bench: Bench): Promise<Finding> {
  const { seconds, rounds, warmSeconds, inFlight, users } = bench.size;
  const { server, filled } = await bench.triptych();
  const next = halfAndHalf(add(server, users), list(server, users, filled));
  await runLoad({ inFlight, seconds: warmSeconds, next });
  const peaks: number[] = [];
  for (let round = 0; round < Math.min(rounds, PEAK_ROUNDS); round++) {
    const { requests, failures, seconds: took } = await runLoad({ inFlight, seconds, next });
    peaks.push((requests - failures.length) / took);
  }
  const peak = median(peaks);
  const perSecond = peak / 2;
  bench.log(`half of peak: the peak is ${peak.toFixed(0)} requests per second`);

  const openLoop = async (serverName: string, nextOf: Load['next']): Promise<Latency> => {
    const { latencies, failures } = await runOpenLoop({ perSecond, seconds: seconds * LONGER, next: nextOf });
    const ms = (percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
    bench.log(`half of peak, ${serverName}: p99 ${ms(99).toFixed(1)} ms, p99.9 ${ms(99.9).toFixed(1)} ms`);
    return { p50: ms(50), p99: ms(99), p999: ms(99.9), failures };
  };
  const found: (Latency & { readonly delays: Record<string, LoopDelay> })[] = [];
  const alone: Latency[] = [];
  for (let round = 0; round < Math.min(rounds, PEAK_ROUNDS); round++) {
    await loopDelays(server);
    const latency = await openLoop(server.name, next);
    found.push({ ...latency, delays: await loopDelays(server) });
  }
  const messages = await startMessagesAlone(bench.programs, bench.directory, bench.size.nodesPerZone);
  try {
    const nextAlone = halfAndHalf(add(messages, users), list(messages, users, await fillShort(messages, users)));
    await runLoad({ inFlight, seconds: warmSeconds / 2, next: nextAlone });
    for (let round = 0; round < found.length; round++) alone.push(await openLoop(messages.name, nextAlone));
  } finally {
    await messages.stop();
  }
  const medianOf = (figure: (of: (typeof found)[number]) => number): number => median(found.map(figure));
  const ofAlone = (figure: (of: Latency) => number): number => median(alone.map(figure));
  const processes = Object.keys(found[0]!.delays).map((name) => ({
    name,
    p99: medianOf(({ delays }) => delays[name]!.p99Ms),
    most: Math.max(...found.map(({ delays }) => delays[name]!.maxMs)),
  }));
  return {
    name: 'Latency at half of peak',
    summary: prose`The mixed workload peaks at ${peak} requests per second. At half that rate, latency is
      ${medianOf(({ p50 }) => p50)} ms at p50, ${medianOf(({ p99 }) => p99)} ms at p99 and
      ${medianOf(({ p999 }) => p999)} ms at p99.9 (medians of ${found.length} runs of ${seconds * LONGER} s). Messages
      and syncs alone have a p99 of ${ofAlone(({ p99 }) => p99)} ms.`,
    how: [
      `With lists of 20, the mixed workload peaks at ${peak.toFixed(0)} requests per second (the median of ${peaks.length} closed loops of ${seconds} s with ${inFlight} requests in flight).`,
      `The table shows the medians of ${found.length} open loops of ${seconds * LONGER} s at half that rate.`,
      `Failed requests: ${failuresText(found.flatMap(({ failures }) => failures))}.`,
    ].join('\n'),
    goals: [
      { what: 'p99 latency at half of peak', value: medianOf(({ p99 }) => p99), atMost: 15, unit: 'ms' },
      { what: 'p99.9 latency at half of peak', value: medianOf(({ p999 }) => p999), atMost: 40, unit: 'ms' },
      {
        what: 'p99 event loop delay at half of peak, in the worst process',
        value: Math.max(...processes.map(({ p99 }) => p99)),
        atMost: 10,
        unit: 'ms',
      },
    ],
    table: [
      ['measurement', 'p50 ms', 'p99 ms', 'p99.9 ms', 'max ms'],
      ['requests', medianOf(({ p50 }) => p50), medianOf(({ p99 }) => p99), medianOf(({ p999 }) => p999), ''],
      ['messages and syncs only', ofAlone(({ p50 }) => p50), ofAlone(({ p99 }) => p99), ofAlone(({ p999 }) => p999), ''],
      ...processes.map(({ name, p99, most }) => [`event loop delay of ${name}`, '', p99, '', most]),
    ],
  };
}

interface Latency {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly failures: readonly string[];
}

/** Returns each process's event loop delay since the last call, excluding the round robin. */
async function loopDelays({ cluster }: TriptychServer): Promise<Record<string, LoopDelay>> {
  const asked = cluster.processes.filter(({ adminPort }) => adminPort !== null);
  const answers = await Promise.all(
    asked.map(async (process) => [process.name, await ask<LoopDelay>(cluster, process, 'loop-delay', 'POST')]),
  );
  return Object.fromEntries(answers) as Record<string, LoopDelay>;
}
