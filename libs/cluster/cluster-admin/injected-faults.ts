/** Injects and removes a fault in one process, through its admin port. The drill and the console decide which faults. */
import { ADMIN_API, callTo, type FaultRequest } from '@app/admin-api';
import type { AdminConnection } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';

type Admin = Pick<AdminConnection, 'admin'>;

const TIMEOUT_MS = 5_000;

/** Returns the id of the new fault. */
export async function injectFault(cluster: Admin, process: ProcessRecord, body: FaultRequest): Promise<string> {
  return (await cluster.admin(process, callTo(ADMIN_API.injectFault, { body, timeoutMs: TIMEOUT_MS }))).id;
}

/** Removes a fault. Succeeds if the fault no longer exists, because its timeout expired or another client removed it. */
export async function removeFault(cluster: Admin, process: ProcessRecord, id: string): Promise<void> {
  const call = callTo(ADMIN_API.removeFault, { parameters: { id }, timeoutMs: TIMEOUT_MS });
  await cluster.admin(process, call).catch((error: Error) => {
    if ((error.cause as { status?: number } | undefined)?.status !== 404) throw error;
  });
}
