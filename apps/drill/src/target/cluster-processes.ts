/** Selects and queries the processes of the cluster under test. */
import { isIPv6 } from 'node:net';
import { type AdminEndpoint, callTo } from '@app/admin-api';
import type { ClusterConnection, ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { homeOf } from './regions.js';

export const ADMIN_TIMEOUT_MS = 5_000;

/** Reads from an admin port. Returns null if the call fails for any reason. */
export function tryAdmin<T>(
  cluster: Pick<ClusterConnection, 'admin'>,
  process: ProcessRecord,
  from: AdminEndpoint<T>,
): Promise<T | null> {
  return cluster.admin(process, callTo(from, { timeoutMs: ADMIN_TIMEOUT_MS })).catch(() => null);
}

/** Whether an admin call failed without a response. `fetch` reports network failures as TypeErrors. */
export const isUnreachable = (error: Error): boolean => error instanceof TypeError || error.name === 'TimeoutError';

/** Returns the processes of a zone, a role, a region, a name or 'all'. Excludes the round robin, which stands in for a load balancer. */
export function processesNamed(target: string, processes: readonly ProcessRecord[]): ProcessRecord[] {
  const candidates = processes.filter(({ role }) => role !== 'round-robin');
  const namesOf = (process: ProcessRecord): (string | null)[] => [
    ...(homeOf(process) ? [process.region] : []),
    process.zone,
    process.role,
    process.name,
  ];
  const found = candidates.filter((process) => target === 'all' || namesOf(process).includes(target));
  if (found.length > 0) return found;
  const known = new Set(candidates.flatMap(namesOf));
  throw new CommandError(`unknown target ${JSON.stringify(target)}: expected one of ${[...known].join(', ')}`);
}

/** Returns the name that gateways use for a node. They identify Cassandra nodes by address. */
export const nodeNameOf = ({ role, name, host }: ProcessRecord): string => (role === 'cassandra' ? host : name);
export const isNode = ({ role }: ProcessRecord): boolean => role === 'store' || role === 'cassandra';
export const urlOf = ({ host, port }: ProcessRecord): string => `http://${isIPv6(host) ? `[${host}]` : host}:${port}`;
