/**
 * Writes log lines to standard output, and drops lines that cannot be written, so that a process keeps serving when its log disk
 * is full or its log reader is stuck. Pino's own destination would throw or block. Writing on the thread pool would take a thread
 * from the commit log, and a blocked thread would keep the process from exiting.
 */
import fs from 'node:fs';
import type { DestinationStream } from 'pino';

const STANDARD_OUTPUT = 1;
/** The most output to buffer for a slow reader. */
const WAITING_MAX_BYTES = 1024 * 1024;
const RETRY_MS = 50;
/** How long an exiting process waits for a slow reader. */
const EXIT_WAIT_MS = 1_000;

class LogOutput implements DestinationStream {
  /** The lines dropped since the process started. */
  droppedCount = 0;
  /** Each line is written separately, so that the lines of several processes do not mix in one pipe. */
  readonly #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #retry: NodeJS.Timeout | undefined;
  #flushesAtExit = false;

  write(line: string): void {
    if (this.#waitingBytes > WAITING_MAX_BYTES) {
      this.droppedCount++;
      return;
    }
    const bytes = Buffer.from(line);
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    if (this.#retry === undefined) this.#flush();
  }

  readonly #flush = (): void => {
    this.#retry = this.#writeWaiting() ? undefined : setTimeout(this.#flush, RETRY_MS).unref();
    if (this.#retry === undefined || this.#flushesAtExit) return;
    this.#flushesAtExit = true;
    process.once('exit', () => {
      const never = new Int32Array(new SharedArrayBuffer(4));
      for (let waitedMs = 0; !this.#writeWaiting() && waitedMs < EXIT_WAIT_MS; waitedMs++) Atomics.wait(never, 0, 0, 1);
    });
  };

  /** Returns false if the reader has no room for the rest. */
  #writeWaiting(): boolean {
    // The mode is shared with other processes, and starting any child process resets it. A file has no handle.
    (process.stdout as { _handle?: { setBlocking?(isBlocking: boolean): void } })._handle?.setBlocking?.(false);
    for (let line = this.#waiting[0]; line !== undefined; line = this.#waiting[0]) {
      let doneBytes = line.length;
      try {
        doneBytes = fs.writeSync(STANDARD_OUTPUT, line);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false;
        this.droppedCount++;
      }
      this.#waitingBytes -= doneBytes;
      if (doneBytes < line.length) this.#waiting[0] = line.subarray(doneBytes);
      else this.#waiting.shift();
    }
    return true;
  }
}

/** All loggers of a process share it, so that a partly written line is never interrupted. */
export const logOutput: DestinationStream & { readonly droppedCount: number } = new LogOutput();
