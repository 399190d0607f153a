/**
 * Writes log lines to standard output. Lines that cannot be written are lost: a process has to go on serving when the disk with its log is
 * full. Refused: pino's own output, which throws then, and hangs the process while it tries to write the last lines.
 */
import fs from 'node:fs';
import type { DestinationStream } from 'pino';

const STANDARD_OUTPUT = 1;
/** Lines that may wait for a reader that is slow, bytes. */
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

  /** A full pipe takes the rest with the next line. */
  flushSync(): void {
    try {
      while (this.#waiting.length > 0) this.#waiting = this.#waiting.subarray(fs.writeSync(STANDARD_OUTPUT, this.#waiting));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') this.#waiting = NOTHING;
    }
  }
}
