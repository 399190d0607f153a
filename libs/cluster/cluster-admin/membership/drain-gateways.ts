import { ADMIN_API, callTo } from '@app/admin-api';
import { pollProcesses, runningProcesses } from '../poll-processes.js';
import { RESPONSE_TIMEOUT_MS, type StepPorts } from './change-steps.js';

/** A call waits up to 10 seconds. Without a limit, a compromised gateway could prevent its own revocation. */
const CALLS_MAX = 12;

/**
 * Waits until the named gateways and their workers have lost their clients, because a revoked gateway fails every request that it
 * still receives. Skips a gateway that does not respond or cannot drain.
 */
export async function drainGateways({ cluster, output }: StepPorts, names: readonly string[]): Promise<void> {
  const named = (await runningProcesses(cluster, 'gateway')).filter(({ name, workerOf = name }) =>
    [name, workerOf].some((one) => names.includes(one)),
  );
  const states = await pollProcesses(cluster, named, ADMIN_API.state);
  const responding = named.filter((_, at) => states[at] !== null);
  if (responding.length === 0) return;
  output.print(`draining ${responding.map(({ name }) => name).join(', ')}`);
  const call = callTo(ADMIN_API.drain, { timeoutMs: RESPONSE_TIMEOUT_MS });
  await Promise.all(
    responding.map(async (gateway) => {
      try {
        for (let calls = 0; calls < CALLS_MAX; calls++) if ((await cluster.admin(gateway, call)).isDrained) return;
        output.warn(`${gateway.name} has not finished its drain`);
      } catch (error) {
        output.warn(`could not drain ${gateway.name}: ${(error as Error).message}`);
      }
    }),
  );
}
