import { closeSync, openSync, readSync, statSync } from 'node:fs';
import path from 'node:path';
import { readableLines } from './readable-lines.js';

const POLL_MS = 100;
/** If a gateway logs more than this between two polls, its earlier lines are skipped. They remain in its log file. */
const MAX_READ_BYTES = 256 * 1024;

/** Prints the lines that gateways append to their log files from now on. */
export class GatewayLogs {
  /** The position in each gateway's file up to which lines have been printed or skipped. */
  readonly #offsets = new Map<string, number>();
  readonly #timer = setInterval(() => this.#printNew(), POLL_MS);
  #shown: readonly string[];

  constructor(
    private readonly dataDirectory: string,
    private readonly names: readonly string[],
    private readonly print: (line: string) => void,
  ) {
    this.#shown = names;
    for (const name of names) this.#offsets.set(name, statSync(this.#fileOf(name)).size);
  }

  /** Runs a restart. All gateways log the same lines when they start, so only those of the first gateway are printed. */
  async showingOnlyFirst<T>(restart: () => Promise<T>): Promise<T> {
    this.#printNew();
    this.#shown = this.names.slice(0, 1);
    try {
      return await restart();
    } finally {
      this.#printNew();
      this.#shown = this.names;
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #printNew(): void {
    for (const name of this.names) {
      const lines = this.#newLinesOf(name);
      if (this.#shown.includes(name)) for (const line of lines.flatMap(readableLines)) this.print(`${name}  ${line}`);
    }
  }

  #newLinesOf(name: string): string[] {
    const size = statSync(this.#fileOf(name), { throwIfNoEntry: false })?.size ?? 0;
    const offset = this.#offsets.get(name)!;
    // A file that has shrunk was rotated.
    const start = Math.max(size < offset ? 0 : offset, size - MAX_READ_BYTES);
    const bytes = Buffer.alloc(size - start);
    if (bytes.length > 0) {
      const file = openSync(this.#fileOf(name), 'r');
      readSync(file, bytes, { position: start });
      closeSync(file);
    }
    const complete = bytes.lastIndexOf('\n') + 1;
    this.#offsets.set(name, start + complete);
    return bytes.toString('utf8', 0, complete).split('\n').slice(0, -1);
  }

  #fileOf(name: string): string {
    return path.join(this.dataDirectory, name, 'log');
  }
}
