/** Measures the CPU time and the latency of a server under load. */
import { failuresText, type LoadResult, runClosedLoop, runOpenLoop } from '../test/support/load/timed-load.js';
import type { Measurement } from './report.js';
import { cpuByRole, eachOf } from './system-counters.js';
import type { Load } from './targets.js';

/** A saturated server may reject a few requests. Above this fraction, the results would mostly measure rejections. */
const FAILED_MAX = 0.01;

/** Saturates the server. */
export const measureLoad = ({ server, next }: Load, inFlight: number, seconds: number): Promise<Measurement> =>
  measured(server, () => runClosedLoop({ inFlight, seconds, next }));

export const measureAtRate = ({ server, next }: Load, perSecond: number, seconds: number): Promise<Measurement> =>
  measured(server, async () => ({ ...(await runOpenLoop({ perSecond, seconds, next })), seconds }));

async function measured(server: Load['server'], run: () => Promise<LoadResult>): Promise<Measurement> {
  const cpuBefore = cpuByRole(server.pids());
  const { requests, failures, seconds, latencies } = await run();
  const cpuUsByRole = eachOf(cpuByRole(server.pids()), (cpuUs, role) => (cpuUs - cpuBefore[role]!) / requests);
  const ms = (percentile: number): number => latencies.getValueAtPercentile(percentile) / 1_000;
  return {
    cpuUsPerRequest: Object.values(cpuUsByRole).reduce((sum, each) => sum + each, 0),
    cpuUsByRole,
    requestsPerSecond: requests / seconds,
    p50Ms: ms(50),
    p99Ms: ms(99),
    requests,
    failures,
  };
}

/** @throws Error if so many requests failed that the measurements are meaningless */
export function requireFewFailures(name: string, measurements: readonly Measurement[]): void {
  const failures = measurements.flatMap((one) => one.failures);
  const requests = measurements.reduce((sum, one) => sum + one.requests, 0);
  if (failures.length > FAILED_MAX * requests)
    throw new Error(`${name}: too many of ${requests} requests failed: ${failuresText(failures)}`);
}
