/** A production deployment of three hosts on loopback, without access control for devices. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { freePortBlock } from '@app/local-cluster';

export const ZONES = ['a', 'b', 'c'] as const;
export const POLL = { timeout: 120_000, interval: 100 };

export interface Started {
  readonly child: ChildProcess;
  /** Resolves to the exit code, or to null after a signal. */
  readonly ended: Promise<number | null>;
  readonly output: () => string;
}

export const programOf = (name: string, root = '.'): string => path.resolve(root, 'dist/apps', name, 'main.js');

export const untilReady = (port: number, { output }: Started): Promise<void> =>
  vi.waitFor(async () => {
    const response = await fetch(`http://127.0.0.1:${port}/health/ready`).catch(() => null);
    expect(response?.status, `${await response?.text()}\n${output()}`).toBe(200);
  }, POLL);

export class LoopbackHosts {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'triptych-rights-'));
  readonly #started: Started[] = [];
  readonly #environment: NodeJS.ProcessEnv = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('TRIPTYCH_'))),
    XDG_CONFIG_HOME: path.join(this.directory, 'operator'),
    TMPDIR: path.join(this.directory, 'tmp'),
    NODE_COMPILE_CACHE: path.join(this.directory, 'compiled'),
    TRIPTYCH_WARM_UP: 'off',
    TRIPTYCH_DRAIN_MS: '0',
  };
  #firstPort = 0;

  /** @param root this clone, or an installed package */
  constructor(private readonly root = '.') {}

  /** Returns the first of six ports. The hosts have the blocks 0 to 2, and the blocks 3 to 7 are free. */
  portOf(block: number): number {
    return this.#firstPort + 6 * block;
  }

  async create(): Promise<Started[]> {
    mkdirSync(this.#environment['TMPDIR']!);
    this.#firstPort = await freePortBlock('127.0.0.1', 48);
    const hosts: Started[] = [];
    for (const [block, zone] of ZONES.entries()) hosts.push(await this.add(zone, zone, block));
    await this.operate('status --wait 3m');
    return hosts;
  }

  /** @param data the name of the new host's directory */
  async add(data: string, zone: string, block: number): Promise<Started> {
    const how = block === 0 ? 'init --no-auth --cluster films' : `join ${await this.operate('invite')}`;
    await this.#triptych(`${how} --zone ${zone} --advertise 127.0.0.1 --port ${this.portOf(block)} --data ${data}`);
    return this.serve(data);
  }

  /** @param root another release to run */
  serve(data: string, root = this.root): Started {
    return this.start({}, process.execPath, programOf('server', root), '--data', data);
  }

  /** Runs a command on the first host, and returns its standard output. Rejects with all output if it fails. */
  operate(words: string): Promise<string> {
    return this.#triptych(`${words} --data a`);
  }

  start(variables: NodeJS.ProcessEnv, command: string, ...words: string[]): Started {
    const child = spawn(command, words, { cwd: this.directory, env: { ...this.#environment, ...variables } });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
    this.#started.push({ child, ended: once(child, 'close').then(([code]) => code as number | null), output: () => output });
    return this.#started.at(-1)!;
  }

  async remove(): Promise<void> {
    for (const { child } of this.#started) child.kill('SIGKILL');
    await Promise.all(this.#started.map(({ ended }) => ended));
    rmSync(this.directory, { recursive: true, force: true });
  }

  #triptych(words: string): Promise<string> {
    const options = { cwd: this.directory, env: this.#environment };
    return promisify(execFile)(process.execPath, [programOf('cli', this.root), ...words.split(' ')], options).then(
      ({ stdout }) => stdout.trim(),
      (error: Error & { stdout: string }) => Promise.reject(new Error(error.message + error.stdout)),
    );
  }
}
