/**
 * Runs the built command line as a process, so that tests can signal it. The cluster's processes are stubs. The temporary build
 * has no film data, so the catalog is not loaded.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { requireCurrentBuild } from '../../../../test/support/current-build.js';
import { eventually } from './condition.js';

await requireCurrentBuild('cluster');

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));

export interface BuiltPrograms {
  /** Contains the build, and the data directories of tests. */
  readonly directory: string;
  remove(): void;
}

export function buildPrograms(): BuiltPrograms {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-programs-'));
  cpSync(path.join(ROOT, 'dist/apps/cli/main.js'), path.join(directory, 'apps/cli/main.js'));
  cpSync(path.join(ROOT, 'dist/apps/cluster/round-robin.js'), path.join(directory, 'apps/cluster/real-proxy.js'));
  const proxy = "await import(process.env.STUB_REAL_PROXY ? './real-proxy.js' : '../gateway/main.js');";
  writeFileSync(path.join(directory, 'apps/cluster/round-robin.js'), proxy);
  for (const program of ['gateway', 'favorites-service']) {
    mkdirSync(path.join(directory, 'apps', program));
    copyFileSync(path.join(import.meta.dirname, 'stub-child.mjs'), path.join(directory, 'apps', program, 'main.js'));
  }
  for (const page of ['console', 'tv']) {
    mkdirSync(path.join(directory, 'apps', page));
    writeFileSync(path.join(directory, 'apps', page, 'index.html'), '<!doctype html><title>the page</title>');
  }
  writeFileSync(path.join(directory, 'package.json'), '{ "type": "module" }');
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(directory, 'node_modules'));
  return { directory, remove: () => rmSync(directory, { recursive: true, force: true }) };
}

export interface RunningProgram {
  readonly child: ChildProcess;
  readonly pid: number;
  /** The lines of standard output so far. `err` returns those of standard error. */
  readonly out: () => string[];
  readonly err: () => string[];
  /** Waits for a line of standard output. Fails with all output if the program exits first. */
  readonly says: (line: string) => Promise<void>;
  readonly ended: Promise<{ code: number | null; signal: string | null }>;
}

/** @param settings TRIPTYCH_* and STUB_* variables */
export function runProgram(
  { directory }: BuiltPrograms,
  args: readonly string[],
  settings: NodeJS.ProcessEnv = {},
): RunningProgram {
  const child = spawn(process.execPath, [path.join(directory, 'apps/cli/main.js'), ...args], {
    cwd: directory,
    env: { PATH: process.env.PATH, NODE_COMPILE_CACHE: path.join(directory, 'compiled'), ...settings },
    stdio: ['ignore', 'pipe', 'pipe'],
    // A separate process group lets a test signal the whole group, as a terminal does.
    detached: true,
  });
  const text = { out: '', err: '' };
  child.stdout.on('data', (chunk: Buffer) => (text.out += String(chunk)));
  child.stderr.on('data', (chunk: Buffer) => (text.err += String(chunk)));
  const linesOf = (all: string) => (all === '' ? [] : all.replace(/\n$/, '').split('\n'));
  const out = () => linesOf(text.out);
  let over = false;
  // Wait for `exit`, not `close`, because the children of a killed program may keep its output open briefly.
  const ended = once(child, 'exit').then(([code, signal]) => {
    over = true;
    return { code: code as number | null, signal: signal as string | null };
  });
  return {
    child,
    pid: child.pid ?? 0,
    out,
    err: () => linesOf(text.err),
    ended,
    says: async (line) => {
      await eventually(
        `a line ${JSON.stringify(line)}`,
        () => {
          if (out().includes(line)) return true;
          if (over) throw new Error(`ended without printing ${JSON.stringify(line)}:\n${text.out}${text.err}`);
          return false;
        },
        30_000,
      );
    },
  };
}
