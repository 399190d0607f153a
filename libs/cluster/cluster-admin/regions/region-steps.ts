/** Steps shared by the region commands. */
import { setTimeout as delay } from 'node:timers/promises';
import type { UnreachedRegion } from '@app/cluster-agent';
import { CommandError, type Output, type Progress } from '@app/terminal';
import type { ClusterConnection } from '../cluster-connection.js';
import { callAnyMember, RETRYABLE } from '../membership/change-steps.js';
import { readRegions, type RegionsView } from './read-regions.js';

export type RegionConnection = Pick<ClusterConnection, 'dataDirectory' | 'status' | 'admin' | 'call'>;

export const CALL_TIMEOUT_MS = 30_000;
const POLL_MS = 500;
const RETRY_FOR_MS = 20_000;

/** Retries `attempt` for up to RETRY_FOR_MS while it fails with an error that `isTemporary` accepts. */
export async function retried<T>(attempt: () => Promise<T>, isTemporary: (error: Error) => boolean): Promise<T> {
  for (const deadlineMs = performance.now() + RETRY_FOR_MS; ; await delay(POLL_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTemporary(error as Error) || performance.now() > deadlineMs) throw error;
    }
  }
}

/**
 * Asks the members of a region to agree on a change to its links. The calls are idempotent.
 * @throws CommandError that names the region and the reason
 */
export function changeRegion(cluster: RegionConnection, { name }: RegionsView, change: string, body: object): Promise<void> {
  return retried(
    () => callAnyMember(cluster, null, { method: 'POST', path: `regions/${change}`, body }),
    ({ message }) => [...RETRYABLE, 'has not finished copying'].some((text) => message.includes(text)),
  ).catch((error: Error) => {
    throw new CommandError(`region ${name}: ${error.message}`, { cause: error });
  });
}

/** Makes the linked regions apply this region's keys, and returns those that did not. */
export async function announceKeys(cluster: Pick<RegionConnection, 'call'>): Promise<readonly UnreachedRegion[]> {
  const call = { method: 'POST', path: 'regions/announce', timeoutMs: 2 * CALL_TIMEOUT_MS } as const;
  return (await cluster.call<{ readonly unreached: UnreachedRegion[] }>(call)).unreached;
}

export interface WaitPorts {
  readonly output: Output;
  readonly signal?: AbortSignal | undefined;
}

/** Polls a region, without a timeout, until `isDone` returns true. */
export async function waitForRegion(
  cluster: RegionConnection,
  label: string,
  { output, signal }: WaitPorts,
  isDone: (view: RegionsView, progress: Progress) => boolean,
): Promise<RegionsView> {
  const progress = output.progress({ label });
  try {
    for (; ; await delay(POLL_MS, null, signal && { signal })) {
      const view = await readRegions(cluster).catch(() => null);
      if (view === null) progress.update({ detail: 'no store node responds' });
      else if (isDone(view, progress)) return view;
    }
  } finally {
    progress.end();
  }
}
