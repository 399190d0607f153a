/** Builds and runs writer.ts. */
import { spawn, type ChildProcess } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Stats } from '@rspack/core';
import type { Recovery } from '../../../../libs/store/src/ports/storage-engine.js';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));

interface Line {
  readonly opened?: Recovery;
  readonly wrong?: string;
  readonly acknowledged?: number;
  readonly failed?: string;
  readonly intact?: boolean;
}

/** A writer process and its output. */
export class Writer {
  acknowledged = 0;
  readonly lines: Line[] = [];
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  #errorText = '';

  constructor(program: string, directory: string, honesty: 'honest' | 'lying' = 'honest') {
    this.#process = spawn(process.execPath, [program, directory, honesty], { stdio: ['ignore', 'pipe', 'pipe'] });
    createInterface({ input: this.#process.stdout! }).on('line', (text) => {
      if (!text.endsWith('}')) return; // cut off by the kill
      const line = JSON.parse(text) as Line;
      if (line.acknowledged === undefined) this.lines.push(line);
      else this.acknowledged = Math.max(this.acknowledged, line.acknowledged);
    });
    this.#process.stderr!.on('data', (chunk: Buffer) => (this.#errorText += chunk.toString()));
    this.#ended = new Promise((resolve) => this.#process.once('close', resolve));
  }

  get recovery(): Recovery | undefined {
    return this.lines.find(({ opened }) => opened !== undefined)?.opened;
  }

  async until(condition: (writer: Writer) => boolean): Promise<void> {
    const deadlineMs = performance.now() + 120_000;
    while (!condition(this)) {
      if (this.#process.exitCode !== null) throw new Error(`the writer exited: ${this.#errorText}`);
      if (performance.now() > deadlineMs)
        throw new Error(`the writer took too long: ${JSON.stringify(this.lines)} ${this.#errorText}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  kill(signal: NodeJS.Signals = 'SIGKILL'): void {
    this.#process.kill(signal);
  }

  /** Resolves when the process is gone and all its output was read. */
  async ended(): Promise<void> {
    await this.#ended;
  }
}

/** Bundles the writer into `folder`, because Node cannot run our sources directly. */
export async function buildWriter(folder: string): Promise<string> {
  const bundler = (await import(path.join(ROOT, 'rspack.config.mjs'))) as {
    configurationOf(entry: Record<string, string>): Record<string, unknown> & { output: object };
  };
  const { rspack } = await import('@rspack/core');
  const configuration = bundler.configurationOf({ writer: path.join(ROOT, 'test/system/faults/power-loss/writer.ts') });
  const stats = await new Promise<Stats | undefined>((resolve, reject) => {
    rspack({ ...configuration, output: { ...configuration.output, path: folder } }, (error, result) =>
      error ? reject(error) : resolve(result),
    );
  });
  if (stats === undefined || stats.hasErrors()) throw new Error(`the writer does not build: ${stats?.toString()}`);
  fs.symlinkSync(path.join(ROOT, 'node_modules'), path.join(folder, 'node_modules'));
  fs.writeFileSync(path.join(folder, 'package.json'), '{"type":"module"}');
  return path.join(folder, 'writer.js');
}
