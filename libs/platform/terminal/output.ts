/** Where a command reports: results on standard output, and warnings and progress on standard error. */
import type { Clock } from '@app/time';
import { progressBar, progressLine, type ProgressState, type Task } from './progress.js';

export interface Output {
  /** Writes one line of the result. */
  readonly print: (line: string) => void;
  /** Writes one line that is not part of the result. */
  readonly warn: (line: string) => void;
  /** Starts reporting the progress of a task. A task that ends quickly shows nothing. Call `end` in a `finally` block. */
  readonly progress: (task: Task) => Progress;
}

export interface Progress {
  /** Records the current state. This is cheap: the display is refreshed on a timer. Omitted fields keep their values. */
  readonly update: (state: Partial<ProgressState>) => void;
  readonly end: () => void;
}

/** The part of a `tty.WriteStream` that is used here. */
export interface TextStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

const BAR_INTERVAL_MS = 200;
const LINE_INTERVAL_MS = 5_000;
const ERASE_LINE = '\r\u001B[K';

/** Shows progress as a bar with an estimate if `stderr` is a terminal, and as a plain line every 5 seconds otherwise. */
export function streamOutput(stdout: TextStream, stderr: TextStream, clock: Clock): Output {
  const isTerminal = stderr.isTTY === true;
  let isBarShown = false;
  const eraseBar = (): void => {
    if (isBarShown) stderr.write(ERASE_LINE);
    isBarShown = false;
  };
  const lineWriter = (stream: TextStream) => (line: string) => {
    eraseBar();
    stream.write(`${line}\n`);
  };
  const progress = (task: Task): Progress => {
    const startedMs = clock.monotonicMs();
    const intervalMs = isTerminal ? BAR_INTERVAL_MS : LINE_INTERVAL_MS;
    let state: ProgressState = { done: 0, total: task.total };
    const show = (): void => {
      const elapsedMs = clock.monotonicMs() - startedMs;
      if (isTerminal) stderr.write(ERASE_LINE + progressBar(task, state, elapsedMs, stderr.columns || 80));
      else stderr.write(`${progressLine(task, state, elapsedMs)}\n`);
      isBarShown = isTerminal;
      cancel = clock.after(intervalMs, show);
    };
    let cancel = clock.after(intervalMs, show);
    return {
      update: (change) => void (state = { ...state, ...change }),
      end: () => {
        cancel();
        eraseBar();
      },
    };
  };
  return { print: lineWriter(stdout), warn: lineWriter(stderr), progress };
}

/** Passes every result and warning to `write`, and shows no progress. */
export function plainOutput(write: (line: string) => void): Output {
  return { print: write, warn: write, progress: () => ({ update: () => {}, end: () => {} }) };
}
