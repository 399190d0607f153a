/** Describes how to undo a fault as data, so that either the drill or its guard can do it. Every undo is idempotent. */
import { type Action, type ClusterConnection, connectCluster, type ProcessRecord, removeFault } from '@app/cluster-admin';
import { retried } from '@app/runtime';
import { CommandError } from '@app/terminal';
import type { Command } from '../script/drill-script.js';
import { isUnreachable } from '../target/cluster-processes.js';
import { clearTestUsers, type TestUsers } from '../target/test-users.js';
import { commandLineOf, type CommandOptions, runCommand, stopCommand } from './run-command.js';
import { sendSignal } from './send-signal.js';

export type Undo =
  | { readonly kind: 'act'; readonly directory: string; readonly action: Action; readonly target: string }
  | {
      readonly kind: 'lift';
      readonly directory: string | null;
      /** Not sent to the guard. The guard connects through `directory`, or lets the fault's timeout expire if that is null. */
      readonly admin?: ClusterConnection['admin'];
      readonly process: ProcessRecord;
      readonly id: string;
    }
  | { readonly kind: 'end'; readonly directory: string; readonly pid: number }
  | { readonly kind: 'exec'; readonly what: string; readonly command: Command; readonly timeoutMs: number }
  /** Terminates a command that is still running, so that it cannot apply a fault after the undo. */
  | { readonly kind: 'stop-command'; readonly pid: number }
  | { readonly kind: 'remind'; readonly what: string }
  | ({ readonly kind: 'clear' } & TestUsers);

export interface UndoPorts {
  /** Writes to the operator's terminal, and never into a report. */
  readonly warn: (text: string) => void;
  readonly onCommand?: CommandOptions['onStart'];
}

const UNDO_ATTEMPTS = 3;
const UNDO_PAUSE_MS = 1_000;

/** Asks the supervisor to act on the processes of `target`. Throws a CommandError unless all of them reach the requested state. */
export async function act(directory: string, action: Action, target: string): Promise<void> {
  const failed = (await connectCluster(directory, {}).supervisor().act(action, target)).filter(({ done }) => !done);
  if (failed.length === 0) return;
  throw new CommandError(`${action} ${target}: ${failed.map(({ name, text }) => `${name} ${text}`).join(', ')}`);
}

/** @throws CommandError whose message contains neither the arguments nor the output of a command */
export async function carryOut(undo: Undo, ports: UndoPorts): Promise<void> {
  switch (undo.kind) {
    case 'end':
      return void sendSignal(undo.pid, 'SIGTERM');
    case 'act':
      return act(undo.directory, undo.action, undo.target);
    case 'lift':
      return lift(undo);
    case 'exec':
      return runUndoCommand(undo, ports);
    case 'stop-command':
      return stopCommand(undo.pid);
    case 'clear':
      return clearTestUsers(undo);
    case 'remind':
      return ports.warn(`>>> END THE FAULT NOW: ${undo.what}`);
  }
}

/** With a context, requests are relayed by a store node, and any error other than a CommandError means no response. */
export const isNoResponse = (error: Error, directory: string | null): boolean =>
  directory === null ? !(error instanceof CommandError) : isUnreachable(error);

async function lift({ directory, admin, process, id }: Extract<Undo, { kind: 'lift' }>): Promise<void> {
  admin ??= directory === null ? undefined : connectCluster(directory, {}).admin;
  if (admin === undefined) return;
  await removeFault({ admin }, process, id).catch((error: Error) => {
    // An unreachable process needs no undo: its faults end when it restarts, or when their timeouts expire.
    if (!isNoResponse(error, directory)) throw new CommandError(`${process.name}: ${error.message}`);
  });
}

function runUndoCommand({ what, command, timeoutMs }: Extract<Undo, { kind: 'exec' }>, ports: UndoPorts): Promise<void> {
  const run = async (attempt: number): Promise<void> => {
    const failure = await runCommand(command, { timeoutMs, onStart: ports.onCommand });
    if (failure === null) return;
    ports.warn(`undo failed (attempt ${attempt} of ${UNDO_ATTEMPTS}): ${failure.reason}${failure.output}`);
    if (attempt === UNDO_ATTEMPTS) {
      ports.warn(
        `>>> THE FAULT MAY STILL BE ACTIVE: ${what}\n>>> To undo it, run this in ${process.cwd()}:\n    ${commandLineOf(command)}`,
      );
    }
    throw new CommandError(`the undo command failed: ${failure.reason}`);
  };
  return retried(run, { intervalMs: UNDO_PAUSE_MS, attemptsMax: UNDO_ATTEMPTS });
}

/** Carries out the undos in reverse order, and continues after a failure. Returns the error message of each failed undo. */
export async function carryOutAll(undos: readonly Undo[], ports: UndoPorts): Promise<Map<Undo, string>> {
  const failures = new Map<Undo, string>();
  for (const undo of undos.toReversed()) await carryOut(undo, ports).catch((error: Error) => failures.set(undo, error.message));
  return failures;
}
