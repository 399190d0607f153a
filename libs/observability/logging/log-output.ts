/**
 * Writes log lines to standard output, and drops lines that cannot be written, so that a process keeps serving when its log disk
 * is full. Pino's own destination would throw in that case, and then hang the process while flushing the last lines.
 */
import fs from 'node:fs';
import type { DestinationStream } from 'pino';

const STANDARD_OUTPUT = 1;
/** The most output to buffer for a slow reader. */
const WAITING_MAX_BYTES = 1024 * 1024;
const NOTHING = Buffer.alloc(0);

export class LogOutput implements DestinationStream {
  #waiting: Buffer = NOTHING;

  constructor() {
    process.once('exit', () => this.flushSync());
  }

  write(line: string): void {
    if (this.#waiting.length > WAITING_MAX_BYTES) return;
    this.#waiting = Buffer.concat([this.#waiting, Buffer.from(line)]);
    this.flushSync();
  }

  /** If the pipe is full, the remainder is written together with the next line. */
  flushSync(): void {
    try {
      while (this.#waiting.length > 0) this.#waiting = this.#waiting.subarray(fs.writeSync(STANDARD_OUTPUT, this.#waiting));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#waiting = NOTHING;
    }
  }
}
