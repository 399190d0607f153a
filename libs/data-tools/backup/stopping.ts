/**
 * Signal handling for the backup commands. On Ctrl-C, SIGTERM or SIGHUP, a command exits promptly, removes its scratch files, and
 * reports an error if its work is unfinished.
 */
import { constants } from 'node:os';
import { STOP_SIGNALS } from '@app/runtime';
import { CommandError } from '@app/terminal';

/** The timeout for a graceful stop. The command does not wait for a node or bucket that hangs. */
const GRACE_MS = 1_000;

/** Runs `cleanUp` when `work` ends, or on process exit if that happens first. */
export async function withCleanUp<T>(cleanUp: () => void, work: () => Promise<T>): Promise<T> {
  // Prepend the listener, so that nested cleanups run innermost first, as they do when `work` ends normally.
  process.prependListener('exit', cleanUp);
  try {
    return await work();
  } finally {
    process.off('exit', cleanUp);
    cleanUp();
  }
}

/** If a signal arrives while `work` runs, calls `cleanUp` before the signal has its usual effect. */
export async function whenStopped<T>(cleanUp: () => void, work: () => Promise<T>): Promise<T> {
  const forget = onStop((signal) => {
    forget();
    cleanUp();
    // If other listeners remain, the last of them ends the process.
    if (process.listenerCount(signal) > 0) return;
    process.stderr.write(`triptych: stopped by ${signal} before the command was complete; run it again\n`);
    process.kill(process.pid, signal);
    // PID 1 in a container is not terminated by a signal that it sends to itself.
    process.exit(128 + constants.signals[signal]);
  });
  try {
    return await work();
  } finally {
    forget();
  }
}

/**
 * Runs work that a signal can abort. If the work has not ended one second after the signal, the process exits.
 * @param shortfall describes what would be left undone if the work ended now; returns null if the work is complete
 * @param work receives an AbortSignal, whose abort reason is a CommandError that names the process signal
 */
export async function untilStopped<T>(shortfall: () => string | null, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const forget = onStop((signal) => {
    if (controller.signal.aborted) return;
    const reason = (): string => `stopped by ${signal}: ${shortfall() ?? 'the backup is up to date'}`;
    controller.abort(new CommandError(reason()));
    setTimeout(() => {
      if (process.exitCode === undefined && shortfall() !== null) process.stderr.write(`triptych: ${reason()}\n`);
      process.exit(process.exitCode ?? (shortfall() === null ? 0 : 1));
    }, GRACE_MS).unref();
  });
  try {
    return await work(controller.signal);
  } catch (error) {
    throw controller.signal.aborted ? controller.signal.reason : error;
  } finally {
    // Keep listening after a signal. A terminal and npm may both forward the same Ctrl-C, and the second signal must not change
    // the exit code.
    if (!controller.signal.aborted) forget();
  }
}

/** Returns a function that removes the listener. */
function onStop(listener: (signal: NodeJS.Signals) => void): () => void {
  for (const signal of STOP_SIGNALS) process.on(signal, listener);
  return () => {
    for (const signal of STOP_SIGNALS) process.off(signal, listener);
  };
}
