/**
 * Lets a starting process use only the CPU time that the serving processes leave. In production, a zone restarts on its own machines.
 * In a local cluster, its startup and warm-up would otherwise delay the requests of the surviving zones by hundreds of milliseconds.
 * Nobody waits for it meanwhile: a gateway opens its port only after its warm-up, and quorums form without a slow store node.
 *
 * This sets the priority of the process's session (autogroup in sched(7)), which needs no privilege to restore, unlike that of a
 * process. It has no effect on other systems, or inside a control group with its own CPU controller, as in a container.
 */
import { open } from 'node:fs/promises';
import { constants } from 'node:os';
import { retried, sleep } from '@app/runtime';

/** On a machine without spare CPU time, the process continues at normal priority after this long. */
const YIELD_MAX_MS = 20_000;
/** Linux accepts one change of an autogroup every 100 ms from unprivileged processes. */
const RETRYING = { intervalMs: 20, isTemporary: ({ code }: NodeJS.ErrnoException): boolean => code === 'EAGAIN' };

/**
 * Resolves when the process has its normal priority again. Never rejects.
 * @param pid the leader of a session
 * @param signal restores the priority
 */
export async function useSpareCpu(pid: number, signal: AbortSignal, maxMs: number = YIELD_MAX_MS): Promise<void> {
  // An open file cannot refer to a later process with the same pid.
  const autogroup = await open(`/proc/${pid}/autogroup`, 'r+').catch(() => null);
  if (autogroup === null) return;
  const setPriority = (priority: number): Promise<unknown> => retried(() => autogroup.write(String(priority)), RETRYING);
  try {
    await setPriority(constants.priority.PRIORITY_LOW);
    await sleep(maxMs, { signal }).catch(() => {});
    await setPriority(constants.priority.PRIORITY_NORMAL);
  } catch {
    // The process has exited.
  } finally {
    await autogroup.close();
  }
}
