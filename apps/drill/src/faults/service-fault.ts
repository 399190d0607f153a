/** The drill's side of a service fault. The gateways recognize the drill's requests by a trace id prefix. */
import { randomBytes } from 'node:crypto';
import { ADMIN_API, type ServiceFaultRequest } from '@app/admin-api';
import { type ClusterConnection, injectFault, type ProcessRecord } from '@app/cluster-admin';
import { assert } from '@app/contracts';
import { CommandError } from '@app/terminal';
import type { DrillScript, FaultOf } from '../script/drill-script.js';
import { tryAdmin } from '../target/cluster-processes.js';
import { affectedBy } from './fault-effects.js';

/** Returns a new prefix of 16 hex digits, or undefined if the script needs none. */
export const tracePrefixFor = ({ steps }: DrillScript): string | undefined =>
  steps.some(({ fault }) => fault.kind === 'service') ? randomBytes(8).toString('hex') : undefined;

/** Returns the body for `POST /admin/faults`, without a timeout. */
export function serviceFaultBody(
  { service, share, delayMs, fail, users }: FaultOf<'service'>,
  tracePrefix?: string,
): ServiceFaultRequest {
  assert(tracePrefix !== undefined, 'a service fault needs the trace prefix of the load');
  return { service, share, delayMs, fail, requests: users === 'all' ? 'all' : { tracePrefix } };
}

/**
 * Checks that the gateways accept each service fault before any load is sent, by injecting it with an unused trace id prefix.
 * @throws CommandError that names the step and the gateway
 */
export async function checkServiceFaults(
  script: DrillScript,
  { cluster, processes }: { readonly cluster: ClusterConnection | null; readonly processes: readonly ProcessRecord[] },
): Promise<void> {
  for (const [index, { fault }] of script.steps.entries()) {
    if (fault.kind !== 'service') continue;
    const body = { ...serviceFaultBody({ ...fault, users: 'drill' }, tracePrefixFor(script)), leaseMs: 1 };
    for (const gateway of affectedBy(fault, processes))
      await injectFault(cluster!, gateway, body).catch((error: Error) => {
        throw new CommandError(`steps.${index}: ${gateway.name} does not accept the service fault: ${error.message}`);
      });
  }
}

/** Returns how many calls the injected faults have affected so far. Gateways that do not respond are not counted. */
export async function callsHitBy(
  cluster: ClusterConnection,
  injected: readonly { readonly process: ProcessRecord; readonly id: string }[],
): Promise<number> {
  const counts = await Promise.all(
    injected.map(async ({ process, id }) => {
      const active = await tryAdmin(cluster, process, ADMIN_API.faults);
      return active?.faults.find((fault) => fault.id === id)?.callsHit ?? 0;
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}
