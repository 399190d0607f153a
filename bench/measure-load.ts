/** Measures the CPU time and the throughput of a saturated server. */
import { runClosedLoop } from '../test/support/load/timed-load.js';
import { sumOfCpu } from './system-counters.js';
import type { Load } from './targets.js';

export interface Measurement {
  readonly cpuUsPerRequest: number;
  readonly requestsPerSecond: number;
  readonly slowestMs: number;
  readonly failures: readonly string[];
}

export async function measureLoad({ server, next }: Load, inFlight: number, forSeconds: number): Promise<Measurement> {
  const cpuUs = (): number => sumOfCpu(Object.values(server.pids()).flat());
  const beforeUs = cpuUs();
  const { requests, failures, seconds, latencies } = await runClosedLoop({ inFlight, seconds: forSeconds, next });
  const slowestMs = latencies.maxValue / 1_000;
  return { cpuUsPerRequest: (cpuUs() - beforeUs) / requests, requestsPerSecond: requests / seconds, slowestMs, failures };
}
