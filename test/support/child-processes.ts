import type { ChildProcess } from 'node:child_process';

/** Sends a signal to the child when this process exits. Use this for children that do not exit when standard input closes. */
export function endWithParent(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): void {
  const end = (): void => void child.kill(signal);
  // This listener must run first. Removing a temporary directory can throw while the child is writing to it, which would skip later
  // listeners.
  process.prependOnceListener('exit', end);
  child.once('exit', () => process.off('exit', end));
}

/** Calls `end` unless the child has already exited, and resolves once it has exited. */
export function ended(child: ChildProcess, end: () => unknown): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve();
  return new Promise((resolve) => {
    child.once('exit', () => resolve());
    end();
  });
}

/**
 * Returns the arguments of `spawn` or `execFile` that run a program in its own session, with the pid of the child.
 *
 * Linux divides the CPU between sessions first, and each process of a local cluster has its own. Processes in the session of the
 * tests would together get only one such share, so that another file's cluster could starve them. The terminal's signals do not
 * reach another session, so the program is killed when this process ends.
 */
export const inOwnSession = (program: string, args: readonly string[]): [string, readonly string[]] =>
  process.platform === 'linux' ? ['setpriv', ['--pdeathsig', 'KILL', 'setsid', program, ...args]] : [program, args];
