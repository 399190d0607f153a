/** Connects a drain to the cluster of its region, if that cluster responds. */
import { ADMIN_API } from '@app/admin-api';
import { type AdminConnection, pollProcesses, readRegions, regionLines, runningProcesses, setDrained } from '@app/cluster-admin';
import { CommandError, type Output } from '@app/terminal';
import type { Clock } from '@app/time';
import type { RegionGateways } from './drain-region.js';

export interface ReachedRegion {
  /** Null if the cluster does not respond. */
  readonly gateways: RegionGateways | null;
  /** The region's watermarks, or why it was not reached. */
  readonly lines: readonly string[];
}

const REACH_TIMEOUT_MS = 8_000;

/** @throws CommandError if the cluster is another region, whose connections must not be closed */
export async function reachRegion(
  cluster: AdminConnection,
  region: string,
  clock: Clock,
  output: Output,
): Promise<ReachedRegion> {
  let cancel = (): void => {};
  const late = new Promise<null>((resolve) => (cancel = clock.after(REACH_TIMEOUT_MS, () => resolve(null))));
  const view = await Promise.race([readRegions(cluster).catch((error: Error) => error), late]).finally(cancel);
  if (view === null || view instanceof Error) {
    const reason = view?.message ?? 'no store node responds';
    return { gateways: null, lines: [`the cluster of ${region} was not reached, so only DNS changes: ${reason}`] };
  }
  if (view.name !== region)
    throw new CommandError(
      `the selected cluster is the region ${view.name}, not ${region}: select ${region} with --context or --data, or add --dns-only`,
    );
  const gateways: RegionGateways = {
    async setDrained(isDrained) {
      for (const line of (await setDrained(cluster, isDrained, 'region drain')).lines) output.print(line);
    },
    async requestCounts() {
      const processes = await runningProcesses(cluster, 'gateway').catch(() => []);
      const states = await pollProcesses(cluster, processes, ADMIN_API.gatewayState);
      return new Map(
        states.flatMap((state, at) => (state?.clientRequests === undefined ? [] : [[processes[at]!.name, state.clientRequests]])),
      );
    },
  };
  return { gateways, lines: regionLines(view) };
}
