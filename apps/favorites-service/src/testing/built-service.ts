/** The favorites-service built like `npm run build` does, and run in processes that tests may kill. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { rspack, type RspackOptions } from '@rspack/core';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));

export interface BuiltService {
  /** For files that tests write. Deleted by `remove`. */
  readonly directory: string;
  /** @param output the file for its log; default: `logged` has it   @param limit an option of prlimit, such as `--as=1000000` */
  readonly run: (environment: NodeJS.ProcessEnv, output?: number, limit?: string) => RunningService;
  readonly remove: () => void;
}

export interface RunningService {
  readonly child: ChildProcess;
  /** Settles with the ports that the process reports. @throws Error with its output if it ends first */
  readonly listening: Promise<{ wire: number; admin: number }>;
  /** Settles when the process has ended and its output was read. */
  readonly ended: Promise<{ code: number | null; signal: string | null; err: string }>;
  /** Its log so far, parsed line by line. */
  readonly logged: () => Record<string, unknown>[];
}

export async function buildService(): Promise<BuiltService> {
  const directory = mkdtempSync(path.join(tmpdir(), 'favorites-service-'));
  const configurationFile = path.join(ROOT, 'rspack.config.mjs');
  const { configurationOf } = (await import(configurationFile)) as {
    configurationOf: (entry: Record<string, string>) => RspackOptions;
  };
  const configuration = configurationOf({ main: path.join(ROOT, 'apps/favorites-service/src/main.ts') });
  await new Promise<void>((resolve, reject) => {
    rspack({ ...configuration, output: { ...configuration.output, path: directory } }, (error, stats) => {
      if (error) reject(error);
      else if (stats?.hasErrors()) reject(new Error(stats.toString({ preset: 'errors-only' })));
      else resolve();
    });
  });
  writeFileSync(path.join(directory, 'package.json'), '{ "type": "module" }');
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(directory, 'node_modules'));
  return {
    directory,
    run: (environment, output, limit) => running(path.join(directory, 'main.js'), environment, output, limit),
    remove: () => rmSync(directory, { recursive: true, force: true }),
  };
}

function running(
  program: string,
  environment: NodeJS.ProcessEnv,
  output: number | 'pipe' = 'pipe',
  limit?: string,
): RunningService {
  const limited = limit !== undefined && { execPath: 'prlimit', execArgv: [limit, process.execPath] };
  const child = fork(program, [], {
    ...limited,
    env: { PATH: process.env['PATH'], ...environment },
    stdio: ['ignore', output, 'pipe', 'ipc'],
  });
  const said = { out: '', err: '' };
  child.stdout?.on('data', (chunk: Buffer) => (said.out += String(chunk)));
  child.stderr!.on('data', (chunk: Buffer) => (said.err += String(chunk)));
  // A parent that has disconnected never gets the event `close`.
  const ended = Promise.all([once(child, 'exit'), child.stdout && once(child.stdout, 'end'), once(child.stderr!, 'end')]).then(
    ([[code, signal]]) => ({ code: code as number | null, signal: signal as string | null, err: said.err }),
  );
  const listening = new Promise<{ wire: number; admin: number }>((resolve, reject) => {
    child.on('message', (message) => resolve((message as { ports: { wire: number; admin: number } }).ports));
    void ended.then(() => reject(new Error(`ended before it listened: ${said.out}${said.err}`)));
  });
  // Tests of a failed start mostly use `ended` only.
  listening.catch(() => {});
  const logged = () =>
    said.out
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  return { child, listening, ended, logged };
}
