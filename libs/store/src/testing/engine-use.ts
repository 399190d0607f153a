/** The fixture of the storage engine contract tests: an engine on a directory that can be stopped, damaged and reopened. */
import { expect } from 'vitest';
import type { EngineSettings, OpenedEngine } from '../node/storage/log-engine.js';
import type { Mutation, StorageEngine } from '../ports/storage-engine.js';

/** Controls one data directory and the machine that it is on. */
export interface EngineBench {
  /** Opens the directory as a new process. The previous process must have been closed or killed. */
  open(settings?: Partial<EngineSettings>, owner?: { clusterId?: string; nodeId?: string }): OpenedEngine;
  /** Waits until the condition holds, or fails after a timeout. */
  until(condition: () => boolean): Promise<void>;
  /** Kills the process that has the directory open. Its log remains readable, but its table cannot be reused. */
  kill(): void;
  /** Kills the process, and leaves the page cache intact. */
  crash(): Promise<void>;
  /** Replaces the closed directory with a copy of itself. */
  copy(): void;
  /** Blocks all disk operations until `release`. */
  hold(): void;
  release(): void;
  failSyncs(): void;
  /** Flips a bit of a record's stored value while the engine is open. */
  rot(key: Uint8Array, value: Uint8Array): void;
  /** Lists the directory's files, so that tests can inspect and damage them while the engine is closed. */
  list(): string[];
  read(name: string): Uint8Array;
  /** Replaces a file's content, or deletes the file if `bytes` is null. */
  overwrite(name: string, bytes: Uint8Array | null): void;
  dispose(): Promise<void>;
}

export const START = Buffer.alloc(0);
export const END = Buffer.alloc(600, 0xff);

export const bytesOf = (text: string) => Buffer.from(text, 'latin1');
export const textOf = (bytes: Uint8Array | undefined | null) => (bytes ? Buffer.from(bytes).toString('latin1') : bytes);
export const put = (key: string, value: string): Mutation => ({ key: bytesOf(key), value: bytesOf(value) });
export const drop = (key: string): Mutation => ({ key: bytesOf(key), value: null });

interface Write {
  settled: boolean;
  error?: Error;
}

export class EngineUse {
  /** The most recently opened engine. */
  engine: StorageEngine;

  constructor(readonly bench: EngineBench) {
    this.engine = bench.open().engine;
  }

  begin(...batch: Mutation[]): Write {
    const write: Write = { settled: false };
    this.engine.write(batch, (error) => Object.assign(write, { settled: true, error }));
    expect(write.settled, 'a write must not settle synchronously').toBe(false);
    return write;
  }

  async write(...batch: Mutation[]): Promise<void> {
    const pending = this.begin(...batch);
    await this.bench.until(() => pending.settled);
    if (pending.error) throw pending.error;
  }

  read(key: string) {
    return textOf(this.engine.get(bytesOf(key)));
  }

  scan(start: string | Buffer = START, end: string | Buffer = END, reverse = false): string[] {
    const found: string[] = [];
    this.engine.scan(
      { start: Buffer.from(start as string, 'latin1'), end: Buffer.from(end as string, 'latin1'), reverse },
      (key, value) => {
        found.push(`${textOf(key)}=${value === null ? 'DAMAGED' : textOf(value)}`);
      },
    );
    return found;
  }

  async close(): Promise<void> {
    let closed = false;
    this.engine.close((error) => {
      expect(error).toBeUndefined();
      closed = true;
    });
    await this.bench.until(() => closed);
  }

  reopen(settings?: Partial<EngineSettings>) {
    const opened = this.bench.open(settings);
    this.engine = opened.engine;
    return opened.recovery;
  }

  logFiles(): string[] {
    return this.bench
      .list()
      .filter((file) => file.startsWith('log-'))
      .sort();
  }

  checkpointFiles(): string[] {
    return this.bench
      .list()
      .filter((file) => file.startsWith('checkpoint-'))
      .sort();
  }

  /** Writes new keys until the engine has taken `count` checkpoints. Returns the expected content. */
  async untilCheckpoints(count: number): Promise<string[]> {
    const expected: string[] = [];
    for (let i = 0; i < 2000 && this.engine.stats().checkpoints < count; i++) {
      const key = `row${String(i).padStart(5, '0')}`;
      await this.write(put(key, 'x'.repeat(100)));
      expected.push(`${key}=${'x'.repeat(100)}`);
    }
    expect(this.engine.stats().checkpoints).toBeGreaterThanOrEqual(count);
    return expected;
  }
}
