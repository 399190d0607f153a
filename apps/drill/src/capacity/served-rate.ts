import { ADMIN_API } from '@app/admin-api';
import { sleep } from '@app/runtime';
import { machineClock as clock } from '../load/machine-clock.js';
import { tryAdmin } from '../target/cluster-processes.js';
import type { TestedCluster } from '../target/tested-cluster.js';

/** The counters include health checks, which can amount to this many requests per second for each gateway. */
const IDLE_PER_S = 2;

/**
 * Returns the requests per second that the gateways serve, from their own counters. Returns null if a gateway does not report
 * them, or if the cluster is idle.
 */
export async function servedRateOf(
  { cluster, processes }: Pick<TestedCluster, 'cluster' | 'processes'>,
  forMs: number,
  signal: AbortSignal,
): Promise<number | null> {
  const gateways = processes.filter(({ role }) => role === 'gateway');
  if (cluster === null || gateways.length === 0) return null;
  const rates = await Promise.all(
    gateways.map(async (gateway) => {
      const read = async (): Promise<{ count: number; atMs: number }> => {
        const answered = (await tryAdmin(cluster, gateway, ADMIN_API.gatewayState))?.requests?.answered;
        return {
          count: answered ? Object.values(answered).reduce((sum, count) => sum + count, 0) : NaN,
          atMs: clock.monotonicMs(),
        };
      };
      const before = await read();
      await sleep(forMs, { signal });
      const after = await read();
      return (1_000 * (after.count - before.count)) / (after.atMs - before.atMs);
    }),
  );
  const total = rates.reduce((sum, rate) => sum + rate, 0);
  // A restarted gateway counts from zero.
  return rates.every((rate) => rate >= 0) && total > IDLE_PER_S * gateways.length ? Math.round(total) : null;
}
