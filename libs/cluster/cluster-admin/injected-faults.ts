/** Injects and removes a fault in one process, through its admin port. The drill and the console decide which faults. */
import type { AdminConnection } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';

type Admin = Pick<AdminConnection, 'admin'>;

const TIMEOUT_MS = 5_000;

/** Sends `body` to `POST /admin/faults`, and returns the id of the new fault. */
export async function injectFault(cluster: Admin, process: ProcessRecord, body: object): Promise<string> {
  return (await cluster.admin<{ id: string }>(process, { method: 'POST', path: 'faults', body, timeoutMs: TIMEOUT_MS })).id;
}

/** Removes a fault. Succeeds if the fault no longer exists, because its lease expired or another client removed it. */
export async function removeFault(cluster: Admin, process: ProcessRecord, id: string): Promise<void> {
  await cluster.admin(process, { method: 'DELETE', path: `faults/${id}`, timeoutMs: TIMEOUT_MS }).catch((error: Error) => {
    if ((error.cause as { status?: number } | undefined)?.status !== 404) throw error;
  });
}
