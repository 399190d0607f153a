import type { Environment } from '@app/environment';
import type { Output } from '@app/terminal';
import type { UndoList } from './faults/undo-list.js';

export interface DrillPorts {
  /** The directory of the running build. */
  readonly build: string;
  readonly environment: Environment;
  readonly output: Output;
  readonly undoList: UndoList;
  /** Aborted when the user interrupts the drill. */
  readonly signal: AbortSignal;
}

/** Shows `label` as the current phase until `work` settles. */
export function inPhase<T>(output: Output, label: string, work: Promise<T>): Promise<T> {
  return work.finally(output.progress({ label }).end);
}
