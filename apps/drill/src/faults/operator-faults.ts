/** Operator faults: commands that the drill runs (`exec`), and faults that it only announces (`external`). */
import { CommandError } from '@app/terminal';
import type { DrillScript, FaultOf } from '../script/drill-script.js';
import { describeFault } from './fault-effects.js';
import { runCommand } from './run-command.js';
import type { UndoList } from './undo-list.js';
import type { Undo } from './undo.js';

/**
 * Starts a fault, and returns its undo. The undo is added to `undoList` first, and stays there if the command fails, because
 * the command may have applied part of the fault.
 * @throws CommandError if the command fails, or the abort reason if `signal` is aborted
 */
export async function beginOperatorFault(
  fault: FaultOf<'exec' | 'external'>,
  undoList: UndoList,
  signal: AbortSignal,
): Promise<Undo> {
  signal.throwIfAborted();
  const what = describeFault(fault);
  if (fault.kind === 'external') {
    const reminder: Undo = { kind: 'remind', what };
    undoList.add(reminder);
    undoList.warn(`>>> START THE FAULT NOW: ${what}`);
    return reminder;
  }
  const timeoutMs = 1_000 * fault.timeoutS;
  const undo: Undo = { kind: 'exec', what, command: fault.undo, timeoutMs };
  undoList.add(undo);
  const failure = await runCommand(fault.run, { timeoutMs, signal, stopsChildrenOnFailure: true, onStart: undoList.onCommand });
  if (failure === null) return undo;
  signal.throwIfAborted();
  undoList.warn(`run failed: ${failure.reason}${failure.output}`);
  throw new CommandError(`could not start the fault (${what}): ${failure.reason}`);
}

/**
 * Returns a line for each external fault that says when to start and end it.
 * @param startedAtMs start of the run, in ms since the Unix epoch
 */
export function timetableOf({ steps }: DrillScript, startedAtMs: number): string[] {
  const time = (s: number): string => `${new Date(startedAtMs + 1_000 * s).toISOString().slice(11, 19)} UTC (in ${s} s)`;
  return steps
    .filter(({ fault }) => fault.kind === 'external')
    .map(({ atS, forS, fault }) => `>>> ${describeFault(fault)}: start it at ${time(atS)}, and end it at ${time(atS + forS)}`);
}
