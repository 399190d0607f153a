/** Steps shared by the region commands. */
import { ADMIN_API, type AdminCall, callTo, type UnreachedRegion } from '@app/admin-api';
import { retried } from '@app/runtime';
import { CommandError, type Output, type Progress } from '@app/terminal';
import type { ClusterConnection } from '../cluster-connection.js';
import { callAnyMember, isTemporaryRejection } from '../membership/change-steps.js';
import { NO_RESPONSE, type NoResponse, waitForChange } from '../wait-for-change.js';
import { readRegions, type RegionsView } from './read-regions.js';

export type RegionConnection = Pick<ClusterConnection, 'status' | 'admin' | 'call' | 'needsTlsBetweenRegions'>;

export const CALL_TIMEOUT_MS = 30_000;
const POLL_MS = 500;
export const RETRY_POLICY = { intervalMs: POLL_MS, timeoutMs: 20_000 };

/**
 * Asks the members of a region to agree on a change to its links. The calls are idempotent.
 * @throws CommandError that names the region and the reason
 */
export function changeRegion(cluster: RegionConnection, { name }: RegionsView, call: AdminCall): Promise<void> {
  return retried(() => callAnyMember(cluster, null, call), { ...RETRY_POLICY, isTemporary: isTemporaryRejection }).catch(
    (error: Error) => {
      throw new CommandError(`region ${name}: ${error.message}`, { cause: error });
    },
  );
}

/** Makes the linked regions apply this region's keys, and returns those that did not. */
export async function announceKeys(cluster: Pick<RegionConnection, 'call'>): Promise<readonly UnreachedRegion[]> {
  const call = callTo(ADMIN_API.announceKeys, { timeoutMs: 2 * CALL_TIMEOUT_MS });
  return (await cluster.call(call)).unreached;
}

export interface WaitPorts {
  readonly output: Output;
  readonly signal?: AbortSignal | undefined;
}

/** Polls a region until `isDone` returns true. It times out only if no store node responds. */
export function waitForRegion(
  cluster: RegionConnection,
  label: string,
  { output, signal }: WaitPorts,
  isDone: (view: RegionsView, progress: Progress) => boolean,
): Promise<RegionsView> {
  const progress = output.progress({ label });
  const check = async (): Promise<RegionsView | NoResponse | false> => {
    const view = await readRegions(cluster).catch(() => null);
    return view === null ? NO_RESPONSE : isDone(view, progress) && view;
  };
  return waitForChange(check, { intervalMs: POLL_MS, progress, signal });
}
