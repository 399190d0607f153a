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
