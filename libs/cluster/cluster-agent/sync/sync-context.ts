/** What the parts that replicate the cluster state share. */
import type { StartedProcess } from '@app/admin-api';
import { unlessAborted } from '@app/runtime';
import type { Clock } from '@app/time';
import type { AgentLog, AgentOptions } from '../agent-options.js';
import type { AdminCaller, AgentPorts } from '../agent-ports.js';
import type { ClusterState } from '../cluster-state.js';
import { storesIn } from '../principals.js';

export interface SyncContext extends Pick<AgentPorts, 'clock' | 'random'> {
  readonly options: AgentOptions;
  readonly state: ClusterState;
  readonly client: AdminCaller;
  readonly log: AgentLog;
}

export const SYNC_TIMEOUT_MS = 3_000;
/** With more store nodes, a process waits longer for each call, and has only a few pulls in flight. */
const SMALL_CLUSTER_NODES = 9;
const PATIENCE_MAX = 8;

/**
 * Returns the factor for timeouts, from 1 to 8. A call that times out wastes its handshake, and the processes of a large cluster keep
 * each other busy when they start.
 */
export function patienceIn({ options, state }: SyncContext): number {
  const nodes = Math.max(options.seeds.length, storesIn(state).length);
  return Math.min(PATIENCE_MAX, Math.max(1, nodes / SMALL_CLUSTER_NODES));
}

/** Resolves to null once `attempt` has succeeded for a majority of the store nodes, and otherwise to the names of those that failed. */
export function withMajority(state: ClusterState, attempt: (store: StartedProcess) => Promise<void>): Promise<string | null> {
  // The workers of a host fail together, so each host counts once.
  const stores = storesIn(state).filter(({ workerOf }) => workerOf === undefined);
  const failed: string[] = [];
  let succeeded = 0;
  return new Promise((resolve) => {
    for (const store of stores)
      attempt(store).then(
        () => 2 * ++succeeded > stores.length && resolve(null),
        () => 2 * failed.push(store.name) >= stores.length && resolve(failed.join(', ')),
      );
    if (stores.length === 0) resolve(null);
  });
}

/** Resolves once `work` has settled, or the timeout has aborted its signal. */
export async function waitAtMost(
  clock: Clock,
  timeoutMs: number,
  work: (signal: AbortSignal) => Promise<unknown>,
): Promise<void> {
  const timeout = new AbortController();
  const cancel = clock.after(timeoutMs, () => timeout.abort());
  await unlessAborted(work(timeout.signal), timeout.signal).catch(() => {});
  cancel();
}
