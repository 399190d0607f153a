/** Steps the wall clock of chosen processes with libfaketime. The machine's clock, and their monotonic clocks, are unaffected. */
import { globSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const [LIBRARY] = globSync('/usr/lib/*/faketime/libfaketimeMT.so.1');
export const NO_FAKETIME: string | null = LIBRARY === undefined ? 'libfaketime is not installed' : null;

export class SteppedClock {
  readonly #file = path.join(mkdtempSync(path.join(tmpdir(), 'triptych-clock-')), 'offset');
  /** A process with these variables follows this clock, within a second. */
  readonly environment: NodeJS.ProcessEnv = {
    LD_PRELOAD: LIBRARY,
    FAKETIME_TIMESTAMP_FILE: this.#file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    // Otherwise, Java's timed waits return at once.
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
  };

  constructor() {
    this.setAhead(0);
  }

  setAhead(aheadMs: number): void {
    writeFileSync(`${this.#file}.new`, `+${aheadMs / 1_000}\n`);
    renameSync(`${this.#file}.new`, this.#file);
  }

  remove(): void {
    rmSync(path.dirname(this.#file), { recursive: true });
  }
}
