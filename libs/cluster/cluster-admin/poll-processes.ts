import { type AdminEndpoint, callTo } from '@app/admin-api';
import type { AdminConnection } from './admin-call.js';
import type { ProcessRecord, ProcessRole } from './cluster-file.js';

/** Short, so that one hung process does not delay the responses of the others. */
export const POLL_TIMEOUT_MS = 2_000;

/** Returns the running processes that have one of the roles. */
export async function runningProcesses(cluster: AdminConnection, ...roles: readonly ProcessRole[]): Promise<ProcessRecord[]> {
  return (await cluster.status()).processes.filter(({ role, state }) => roles.includes(role) && state === 'running');
}

/** Reads from all the processes at once. Returns the responses in order, with null for each failed call. */
export function pollProcesses<T>(
  cluster: AdminConnection,
  processes: readonly ProcessRecord[],
  from: AdminEndpoint<T>,
  timeoutMs: number = POLL_TIMEOUT_MS,
): Promise<(T | null)[]> {
  return Promise.all(processes.map((process) => cluster.admin(process, callTo(from, { timeoutMs })).catch(() => null)));
}

/** Omits replicas, whose reports an application's code writes, unless there are no other gateways. */
export function trustedGateways(processes: readonly ProcessRecord[]): ProcessRecord[] {
  const gateways = processes.filter(({ role }) => role === 'gateway');
  const members = gateways.filter(({ replicaOf }) => replicaOf === undefined);
  return members.length > 0 ? members : gateways;
}
