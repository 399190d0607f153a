/** Describes how to undo a fault as data, so that either the drill or its guard can do it. Every undo is idempotent. */
import { type Action, connectCluster, type ProcessRecord, removeFault, supervisorOf } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { isUnreachable } from '../target/cluster-processes.js';

export type Undo = { readonly directory: string } & (
  | { readonly kind: 'act'; readonly action: Action; readonly target: string }
  | { readonly kind: 'lift'; readonly process: ProcessRecord; readonly id: string }
  | { readonly kind: 'end'; readonly pid: number }
);

/** Asks the supervisor to act on the processes of `target`. Throws a CommandError unless all of them reach the requested state. */
export async function act(directory: string, action: Action, target: string): Promise<void> {
  const failed = (await supervisorOf(connectCluster(directory, {})).act(action, target)).filter(({ done }) => !done);
  if (failed.length === 0) return;
  throw new CommandError(`${action} ${target}: ${failed.map(({ name, text }) => `${name} ${text}`).join(', ')}`);
}

export async function carryOut(undo: Undo): Promise<void> {
  if (undo.kind === 'end') return void sendSignal(undo.pid, 'SIGTERM');
  if (undo.kind === 'act') return act(undo.directory, undo.action, undo.target);
  await removeFault(connectCluster(undo.directory, {}), undo.process, undo.id).catch((error: Error) => {
    // An unreachable process needs no undo: its faults end when it restarts, or when their leases expire.
    if (!isUnreachable(error)) throw new CommandError(`${undo.process.name}: ${error.message}`);
  });
}

/** Returns false if the process has already exited. */
export function sendSignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Carries out the undos in reverse order, and continues after a failure. Returns the error message of each failed undo. */
export async function carryOutAll(undos: readonly Undo[]): Promise<Map<Undo, string>> {
  const failures = new Map<Undo, string>();
  for (const undo of undos.toReversed()) await carryOut(undo).catch((error: Error) => failures.set(undo, error.message));
  return failures;
}
