/** How background work shares the event loop with client requests. node/background/background-scheduler.ts has the policy. */
import type { Cancel } from '@app/time';

export type WorkKind =
  | 'checkpoint'
  | 'purge'
  | 'scrub'
  | 'summary'
  | 'anti-entropy'
  | 'hints'
  | 'rebuild'
  | 'copy'
  | 'release'
  | 'index'
  | 'scan'
  | 'sweep'
  | 'regions'
  | 'backup'
  | 'import';

export interface Scheduler {
  /** Whether clients are using the node. If so, a slice should take about a millisecond. Otherwise, it may take several. */
  readonly isServing: boolean;
  /** Runs a slice of work once its kind may run, which can be before this call returns. Slices of one kind run in order. */
  run(kind: WorkKind, slice: () => void): Cancel;
  /** Like `run`, but waits for `delayMs` first, and is never synchronous. */
  after(kind: WorkKind, delayMs: number, slice: () => void): Cancel;
  /**
   * Gives a kind more time while it is behind, until the result is called.
   * @param lag returns the fraction of its allowance that the work has used. Its share grows from 0.5, and is unlimited from 1.
   */
  watchLag(kind: WorkKind, lag: () => number): Cancel;
}
