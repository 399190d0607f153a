/** How to undo a fault, as data, so that the drill or its guard can do it. An undo may run twice, and may find nothing to undo. */
import { CommandError } from '@app/terminal';
import { ClusterTarget, type ClusterProcess, type SupervisorAction } from '../target/cluster-target.js';

export type Undo =
  | { readonly kind: 'act'; readonly directory: string; readonly action: SupervisorAction; readonly target: string }
  | {
      readonly kind: 'lift';
      readonly directory: string;
      readonly process: Pick<ClusterProcess, 'name' | 'adminPort'>;
      readonly id: string;
    }
  | { readonly kind: 'end'; readonly pid: number; readonly directory: string };

/** @throws when it cannot be undone */
export async function carryOut(undo: Undo): Promise<void> {
  if (undo.kind === 'end') return endCluster(undo.pid);
  const cluster = new ClusterTarget(undo.directory);
  if (undo.kind === 'act') return cluster.act(undo.action, undo.target);
  try {
    await cluster.admin('DELETE', undo.process, `faults/${undo.id}`);
  } catch (error) {
    // An unreachable process needs nothing: a restarted one has no faults, and a hanging one drops them when it resumes, by their leases.
    if (error instanceof CommandError && !error.message.includes('no such fault')) throw error;
  }
}

function endCluster(pid: number): void {
  try {
    process.kill(pid, 'SIGTERM');
  } catch {
    // It has already exited.
  }
}

export interface NotUndone {
  readonly undo: Undo;
  readonly why: string;
}

/** Undoes all, the latest fault first, and tries each even if others fail. @returns those that failed */
export async function carryOutAll(undos: readonly Undo[]): Promise<NotUndone[]> {
  const failures: NotUndone[] = [];
  for (const undo of undos.toReversed()) {
    try {
      await carryOut(undo);
    } catch (error) {
      failures.push({ undo, why: (error as Error).message });
    }
  }
  return failures;
}
