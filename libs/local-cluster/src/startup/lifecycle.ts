import { readFileSync } from 'node:fs';
import { CommandError } from '@app/terminal';
import type { SupervisedProcess } from '../supervisor/supervised-process.js';

/** Tracks whether a cluster is starting, ready or stopping, and releases its resources when it stops. */
export class Lifecycle {
  #phase: 'starting' | 'ready' | 'stopping' = 'starting';
  #stopped: Promise<void> = Promise.resolve();
  readonly #interrupt = new AbortController();
  readonly #cleanups: (() => unknown)[] = [];
  readonly #exited = new Set<string>();
  #unreported: readonly string[] = [];
  /** Aborted when the cluster begins to stop, or when a process exits before the cluster is ready. */
  readonly signal: AbortSignal = this.#interrupt.signal;

  constructor(
    private readonly dataDirectory: string,
    private readonly print: (line: string) => void,
  ) {}

  /** Registers a cleanup step. The steps run in reverse order. */
  onStop(cleanup: () => unknown): void {
    this.#cleanups.unshift(cleanup);
  }

  /** Runs a startup step, and stops the cluster if the step fails. */
  async orStop<T>(step: () => Promise<T>): Promise<T> {
    try {
      return await step();
    } catch (error) {
      await this.stop();
      // A system error, such as a full disk, is not a bug and needs no stack trace.
      if (!(error instanceof Error && 'syscall' in error)) throw error;
      throw new CommandError(`the cluster in ${this.dataDirectory} cannot start: ${error.message}`, { cause: error });
    }
  }

  markReady(): void {
    this.signal.throwIfAborted();
    this.#phase = 'ready';
  }

  /** @throws CommandError unless the cluster is ready */
  requireReady(): void {
    if (this.#phase !== 'ready')
      throw new CommandError(`the cluster is ${this.#phase === 'starting' ? 'still starting' : 'stopping'}`);
  }

  /** Runs an operation without reporting the exits and restarts of the named processes. The caller reports the outcome. */
  async withoutReports<T>(names: readonly string[], operation: () => Promise<T>): Promise<T> {
    this.#unreported = names;
    for (const name of names) this.#exited.delete(name);
    return operation().finally(() => (this.#unreported = []));
  }

  /** Aborts startup if the process has exited. Once the cluster is ready, exits and restarts are only reported. */
  processChanged({ plan: { name }, state, exitReason, launch: { logFile } }: SupervisedProcess): void {
    if (this.#unreported.includes(name)) return;
    if (state === 'running' && this.#exited.delete(name)) this.print(`${name} is running again`);
    if (state !== 'exited' || this.#phase === 'stopping') return;
    this.#exited.add(name);
    if (this.#phase === 'ready') this.print(`${name} ${exitReason}`);
    else this.#interrupt.abort(new CommandError(`${name} ${exitReason} during the start${lastOutput(logFile)}; see ${logFile}`));
  }

  stop(): Promise<void> {
    if (this.#phase === 'stopping') return this.#stopped;
    this.#phase = 'stopping';
    this.#interrupt.abort(new CommandError('stopped before it was ready'));
    for (const cleanup of this.#cleanups)
      this.#stopped = this.#stopped.then(async () => {
        await cleanup();
      });
    return this.#stopped;
  }
}

/** Logging is buffered, so this many log entries may follow a process's final message. */
const LATE_ENTRIES = 5;

/**
 * Finds the last block of plain text in a process's log, and returns its first line in parentheses. Returns '' if the log ends
 * with only JSON entries.
 */
function lastOutput(logFile: string): string {
  const isEntry = (line: string): boolean => line.startsWith('{');
  const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n');
  const last = lines.findLastIndex((line) => !isEntry(line));
  if (last < 0 || last < lines.length - 1 - LATE_ENTRIES) return '';
  const first = lines.slice(0, last).findLastIndex(isEntry) + 1;
  return lines[first] ? ` (${lines[first]})` : '';
}
